/** Decides whether a step failed because the drill's network is closed. */
import { unique } from "../core/index.ts";
import type { EntryOf, StepEntry } from "../ledger/index.ts";
import { isFailedStep, passedOverSteps, type Evidence } from "./evidence.ts";

type BlockedRequest = EntryOf<"blocked-request">;

/** A request is refused at once, so a step that goes on for longer has got over it. etcdctl gives up after this time. */
const MAX_FAILURE_DELAY_MS = 5000;

/** Whether a blocked request may have stopped the runbook, or made a step fail that the drill has passed over. */
export function isStoppedByBlock(evidence: Evidence): boolean {
  if (passedOverSteps(evidence).some((step) => endsAtBlock(step, evidence))) return true;

  const stoppingStep = evidence.all("step").find(isFailedStep);
  if (stoppingStep === undefined || stoppingStep.exitCode === 0) return false;

  if (endsAtBlock(stoppingStep, evidence)) return true;

  // Code can keep a failure for its end, as with `|| status=1`. Then its exit code alone proves nothing.
  const isCode = stoppingStep.number !== undefined;
  const startMs = evidence.timeline.runbookStartedAtMs ?? Infinity;
  return isCode && requestsOfSteps(evidence).some(({ atMs }) => atMs >= startMs) && areMembersBack(evidence);
}

function endsAtBlock(step: StepEntry, evidence: Evidence): boolean {
  const ownRequest = requestsOfSteps(evidence).findLast((request) => isDuring(step, request));
  return ownRequest !== undefined && endOf(step) - ownRequest.atMs <= MAX_FAILURE_DELAY_MS;
}

/** Lists what steps tried to reach, also if the runbook went on. */
export function blockedDestinationsOf(evidence: Evidence): readonly string[] {
  return unique(requestsOfSteps(evidence).map(({ destination }) => destination));
}

function areMembersBack({ inRecovery, startingNodes }: Evidence): boolean {
  const statuses = inRecovery("cluster-probe").at(-1)?.statuses ?? [];
  return statuses.filter(({ answered }) => answered).length >= startingNodes.length;
}

function requestsOfSteps({ all }: Evidence): readonly BlockedRequest[] {
  const steps = all("step");
  const requests = all("blocked-request");

  // What is also requested while no step runs comes from a service, a pod or a background job.
  const backgroundRequests = requests.filter((request) => !steps.some((step) => isDuring(step, request)));
  const backgroundIds = new Set(backgroundRequests.map(({ destinationId }) => destinationId));
  return requests.filter(({ destinationId }) => !backgroundIds.has(destinationId));
}

function isDuring(step: StepEntry, { atMs }: BlockedRequest): boolean {
  return step.startMs !== null && step.startMs <= atMs && atMs <= endOf(step);
}

function endOf({ atMs, endMs }: StepEntry): number {
  return endMs ?? atMs;
}
