/** Decides whether a step failed because the drill's network is closed, or because it may not change the host. */
import { stepsAtStop } from "../../changes/index.ts";
import { unique } from "../../../core/index.ts";
import type { EntryOf, StepEntry } from "../../../ledger/index.ts";
import type { Evidence } from "../evidence.ts";

type BlockedRequest = EntryOf<"blocked-request">;
type RefusedCall = EntryOf<"refused-call">;
type Attempt = BlockedRequest | RefusedCall;

/**
 * An attempt is refused at once, so it cannot explain a step that fails more than this much later. This is also
 * etcdctl's default timeout.
 */
const MAX_FAILURE_DELAY_MS = 5000;
/** Ansible's `apt` module sleeps up to 13 s after its last attempt to update the package lists. */
const MAX_DELAY_AFTER_DOWNLOAD_MS = 15_000;

const CHANGE_BY_RESOURCE: Readonly<Record<RefusedCall["resource"], string>> = {
  clock: "set the clock",
  swap: "change the swap",
  modules: "change the kernel modules",
  disks: "reach the disks",
};

/** The request that was blocked in the last moments of the line at which the runbook stopped. */
export function findRequestBlockedAt(evidence: Evidence, stop: StepEntry): BlockedRequest | undefined {
  return findAtStop(evidence, stop, requestsOfSteps(evidence));
}

/** The system call that was refused in the last moments of the line at which the runbook stopped. */
export function findCallRefusedAt(evidence: Evidence, stop: StepEntry): RefusedCall | undefined {
  return findAtStop(evidence, stop, callsOfSteps(evidence));
}

/** Lists what steps tried to reach, also if the runbook went on. */
export function blockedDestinationsOf(evidence: Evidence): readonly string[] {
  return unique(requestsOfSteps(evidence).map(({ destination }) => destination));
}

/** Says which commands of the steps were refused, also if the runbook went on. */
export function refusedCommandsOf(evidence: Evidence): readonly string[] {
  return unique(callsOfSteps(evidence).map(describeRefusedCall));
}

/** Says why a call was refused, and what the user can do. */
export function describeRefusedCall({ command, resource }: RefusedCall): string {
  const change = CHANGE_BY_RESOURCE[resource];
  const reason = `Drillbook refused \`${command}\`, because it would ${change} of the computer that runs the drill.`;
  const fix =
    resource === "modules"
      ? "If it loads a module, run it on that computer first. Otherwise, skip it."
      : "Skip it in the drill.";
  return `${reason} ${fix}`;
}

function findAtStop<T extends Attempt>(evidence: Evidence, stop: StepEntry, attempts: readonly T[]): T | undefined {
  if (stop.exitCode === 0) return undefined;

  const steps = stepsAtStop(evidence.all("step"), stop);
  return attempts.findLast((attempt) =>
    steps.some((step) => isDuring(step, attempt) && endOf(step) - attempt.atMs <= maxDelayAfter(attempt)),
  );
}

function maxDelayAfter(attempt: Attempt): number {
  if (attempt.kind !== "blocked-request" || attempt.download === undefined) return MAX_FAILURE_DELAY_MS;

  // If one package cannot be fetched, apt still fetches all others before it fails.
  return attempt.download.reason === "unreachable" ? Infinity : MAX_DELAY_AFTER_DOWNLOAD_MS;
}

function requestsOfSteps(evidence: Evidence): readonly BlockedRequest[] {
  const { all } = evidence;

  // A node pulls images on its own. waiting-pods.ts decides what a failed pull excuses.
  const images = all("missing-images").flatMap((entry) => entry.images);
  const requests = all("blocked-request").filter((request) => !images.some((image) => isToRegistryOf(image, request)));
  return withoutBackground(evidence, requests, ({ destinationId }) => destinationId);
}

function callsOfSteps(evidence: Evidence): readonly RefusedCall[] {
  return withoutBackground(evidence, evidence.all("refused-call"), ({ commandId }) => commandId);
}

/** Leaves out the attempts that are also made while no step runs. Those come from a service, a pod or a job. */
function withoutBackground<T extends Attempt>(
  { all }: Evidence,
  attempts: readonly T[],
  idOf: (attempt: T) => number,
): readonly T[] {
  const steps = all("step");
  const backgroundAttempts = attempts.filter((attempt) => !steps.some((step) => isDuring(step, attempt)));

  const backgroundIds = new Set(backgroundAttempts.map(idOf));
  return attempts.filter((attempt) => !backgroundIds.has(idOf(attempt)));
}

function isToRegistryOf(image: string, { destination }: BlockedRequest): boolean {
  // An image's name begins with its registry only if that has a dot or a port.
  const registry = /^([^/]*[.:][^/]*)\//.exec(image)?.[1] ?? "docker.io";
  const [host] = registry.split(":");
  const [requestedHost] = destination.split(":");

  return `.${requestedHost}`.endsWith(`.${host}`);
}

function isDuring(step: StepEntry, { atMs }: Attempt): boolean {
  return step.startMs !== null && step.startMs <= atMs && atMs <= endOf(step);
}

function endOf({ atMs, endMs }: StepEntry): number {
  return endMs ?? atMs;
}
