/** Decides whether a step failed because the drill's network is closed. */
import { unique } from "../core/index.ts";
import type { EntryOf, StepEntry } from "../ledger/index.ts";
import { isFailedStep, type Evidence } from "./evidence.ts";

type BlockedRequest = EntryOf<"blocked-request">;

/** A request is refused at once, so a step that goes on for longer has got over it. etcdctl gives up after this time. */
const MAX_FAILURE_DELAY_MS = 5000;

/** Whether a blocked request stopped the runbook. */
export function isStoppedByBlock(evidence: Evidence): boolean {
  const stoppingStep = evidence.all("step").find(isFailedStep);
  return stoppingStep !== undefined && blockedSteps(evidence).has(stoppingStep);
}

/** Lists the destinations over which steps failed, also if the runbook went on. */
export function blockedDestinationsOf(evidence: Evidence): readonly string[] {
  const requests = [...blockedSteps(evidence).values()];
  return unique(requests.map(({ destination }) => destination));
}

function blockedSteps({ all }: Evidence): ReadonlyMap<StepEntry, BlockedRequest> {
  const steps = all("step");
  const requests = all("blocked-request");

  // What is also requested while no step runs comes from a service, a pod or a background job.
  const backgroundRequests = requests.filter((request) => !steps.some((step) => isDuring(step, request)));
  const backgroundIds = new Set(backgroundRequests.map(({ destinationId }) => destinationId));
  const stepRequests = requests.filter(({ destinationId }) => !backgroundIds.has(destinationId));

  const requestByStep = new Map<StepEntry, BlockedRequest>();
  for (const step of steps.filter(({ exitCode }) => exitCode !== 0)) {
    const lastRequest = stepRequests.findLast((request) => isDuring(step, request));
    if (lastRequest !== undefined && endOf(step) - lastRequest.atMs <= MAX_FAILURE_DELAY_MS) {
      requestByStep.set(step, lastRequest);
    }
  }
  return requestByStep;
}

function isDuring(step: StepEntry, { atMs }: BlockedRequest): boolean {
  return step.startMs !== null && step.startMs <= atMs && atMs <= endOf(step);
}

function endOf({ atMs, endMs }: StepEntry): number {
  return endMs ?? atMs;
}
