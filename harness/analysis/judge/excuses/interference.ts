/** Reads from a ledger what Drillbook itself did to a run, or measured about it. outcome.ts decides what that excuses. */
import { peerUrlsOnSite, wasAlwaysAlone } from "../../changes/index.ts";
import { memoize } from "../../../core/index.ts";
import type { CheckId, EntryOf, StepEntry, WaitingPod } from "../../../ledger/index.ts";
import { backupsOf, backupStartOf, replayPreFaultProbes, type Span } from "../../measure/index.ts";
import { stopOf, type Evidence } from "../evidence.ts";
import { confirmFault } from "../fault-proof.ts";
import { cpuWaitLimitMs, findOverload, findPoorWarmUp, type Noise } from "./noise.ts";
import { describeRefusedCall, findCallRefusedAt, findRequestBlockedAt } from "./refused-attempts.ts";
import { describeBlockedRequest } from "./describe-blocked-request.ts";
import { findPodAwaitedByCheck, findPodAwaitedByStep, WAITING_FOR_MEMBER } from "./waiting-pods.ts";

export interface Interference {
  /** `unmeasured-load`: samples are missing, so an overload cannot be ruled out. `early-end`: see early-end.ts. */
  readonly kind: "invalid-setup" | "refusal" | "overload" | "unmeasured-load" | "early-end";
  /** What happened and what to do about it, in full sentences. */
  readonly text: string;
}

/** Finds what had made the set-up invalid by that time. */
export function findInvalidSetup(evidence: Evidence, atMs: number): Interference | undefined {
  const problem = setupProblemsOf(evidence).find(({ sinceMs }) => sinceMs <= atMs);
  return problem && { kind: "invalid-setup", text: `This does not count against the runbook: ${problem.text}.` };
}

interface SetupProblem {
  readonly sinceMs: number;
  readonly text: string;
}

const setupProblemsOf = memoize((evidence: Evidence): readonly SetupProblem[] => {
  const { all, ledger, timeline } = evidence;
  const problems: SetupProblem[] = [];

  if (ledgerProblems(evidence).length > 0) problems.push({ sinceMs: 0, text: "its ledger is inconsistent" });

  for (const error of all("run-error").filter(({ outcome }) => outcome === "broken")) {
    problems.push({ sinceMs: earliestTimeOf(error, evidence), text: "Drillbook or its host failed during the run" });
  }

  const stop = stopOf(evidence);
  if (stop?.isOwn) problems.push({ sinceMs: stop.atMs, text: "the command that failed is Drillbook's own" });
  if (stop?.repeated) {
    const text = "the backup steps worked once, and failed only when `earlierBackup` repeated them";
    problems.push({ sinceMs: stop.atMs, text });
  }

  const sinceMs = timeline.injectedAtMs;
  if (sinceMs === null) return problems;

  const { sawFailedProbe, steady } = replayPreFaultProbes(ledger).status;
  if (!steady && sawFailedProbe) {
    problems.push({ sinceMs, text: "the cluster was not healthy when the fault was injected" });
  }

  const { hasEarlySymptom, proof } = confirmFault(evidence);
  if (proof === "mismatch") {
    const text = hasEarlySymptom
      ? "the cluster already showed a symptom before the fault"
      : "the fault's symptoms did not appear";
    problems.push({ sinceMs, text });
  }
  if (hasMissedAlert(evidence)) problems.push({ sinceMs, text: "no alert fired, so it never started" });

  return problems;
});

/** Whether Drillbook gave up waiting for its simulated alert, and went on to the checks without running the runbook. */
export function hasMissedAlert({ all, ledger, spec }: Evidence): boolean {
  const waitsForAlert =
    ledger.header.runbook !== null && spec.control.kind === "none" && spec.detection.kind !== "none";

  // The ledger of a second cluster has the run's phases, but neither its alert nor its steps.
  const phases = new Set(all("phase").map(({ phase }) => phase));
  const hasSkippedRunbook = phases.has("convergence") && !phases.has("runbook");
  const wasRunLater = all("runbook").some(({ part }) => part === "recovery");

  return waitsForAlert && hasSkippedRunbook && !wasRunLater && all("detection").length === 0;
}

/**
 * The earliest time at which a run error can have happened. Errors are recorded only after the teardown, so this is the
 * start of the phase that the error names or has ended.
 */
function earliestTimeOf(error: EntryOf<"run-error">, { all }: Evidence): number {
  // An error of the whole run, such as a ledger that somebody else wrote to, has no known beginning.
  if (error.phase === "run") return 0;

  const phases = all("phase").filter(({ atMs }) => atMs <= error.atMs);
  const ownPhase =
    phases.find(({ phase }) => phase === error.phase) ?? phases.findLast(({ phase }) => phase !== "teardown");
  return ownPhase?.atMs ?? 0;
}

/** Finds what the sandbox refused the step at which the runbook stopped: a request, a system call, a machine or a dependency. */
export function findRefusalAtStop(evidence: Evidence, stop: StepEntry): Interference | undefined {
  if (stop.neverHad !== undefined) return refusal(describeGap(stop.neverHad));

  const request = findRequestBlockedAt(evidence, stop);
  if (request !== undefined) return refusal(describeBlockedRequest(request));

  const call = findCallRefusedAt(evidence, stop);
  if (call !== undefined) return refusal(describeRefusedCall(call));

  const unbound = findUnboundRole(evidence, stop);
  if (unbound === undefined) return undefined;

  return refusal(
    `Drillbook could not tell which machine is "${unbound.role}" (${unbound.reason}).`,
    "Name the machine in the fault's targets and in the plan, or set the drill's roles.",
  );
}

function describeGap({ name, need }: NonNullable<StepEntry["neverHad"]>): string {
  if (need === "repository") return `The step needs a repository for ${name}, which the drill's machines cannot reach.`;
  if (need === "host" || need === "url") return `The step needs ${name}, which the drill's machines cannot reach.`;

  return `The step needs the ${need} ${name}, which none of the drill's machines ever had.`;
}

function findUnboundRole({ all, ledger }: Evidence, stop: StepEntry): EntryOf<"role"> | undefined {
  const unboundRoles = all("role").filter(({ node }) => node === null);

  // A function asks for a machine between two commands, so its step does not name the role.
  if (ledger.header.runbook?.form === "function" && stop.command === undefined) return unboundRoles[0];

  return unboundRoles.find(({ role }) => stop.node === null && role === stop.role);
}

/** Finds an image or an address that the sandbox cannot supply, and without which this check cannot pass. */
export function findRefusalAwaitedByCheck(evidence: Evidence, checkId: CheckId): Interference | undefined {
  const pod = findPodAwaitedByCheck(evidence, checkId);
  if (pod !== undefined) return refusedImage(pod);

  return WAITING_FOR_MEMBER.includes(checkId) ? findRefusedAddress(evidence) : undefined;
}

/** Finds an image or an address that the sandbox cannot supply, and for which this step has waited. */
export function findRefusalAwaitedByStep(evidence: Evidence, step: StepEntry): Interference | undefined {
  const pod = findPodAwaitedByStep(evidence, step);
  return pod === undefined ? findRefusedAddress(evidence) : refusedImage(pod);
}

function refusedImage({ image, name }: WaitingPod): Interference {
  return refusal(
    `The pod ${name} waited for ${image}, which the drill's nodes cannot pull.`,
    "Check the name, and list it in kind({ images }).",
  );
}

function findRefusedAddress(evidence: Evidence): Interference | undefined {
  const siteUrl = findUnreachableSiteUrl(evidence);
  if (siteUrl === undefined) return undefined;

  return refusal(`A member looks for a peer at ${siteUrl}, but the drill's nodes do not have your site's addresses.`);
}

/** A script on kind can restore with the site's addresses. Only a single member works then. */
function findUnreachableSiteUrl(evidence: Evidence): string | undefined {
  if (wasAlwaysAlone(evidence)) return undefined;

  const listedUrls = new Set(evidence.all("member-state").flatMap(({ data }) => data?.peerUrls ?? []));
  return peerUrlsOnSite(evidence).find((url) => listedUrls.has(url));
}

function refusal(...sentences: readonly string[]): Interference {
  return { kind: "refusal", text: sentences.join(" ") };
}

/** Finds that the members waited too long for a CPU in this span. */
export function findOverloadIn(evidence: Evidence, span: Span | undefined): Interference | undefined {
  const noise = span && findOverload(evidence, span, cpuWaitLimitMs(evidence));
  return noise && toInterference(noise);
}

/** Like `findOverloadIn`, but a cluster that was too slow even before the fault counts, too. */
export function findSlownessIn(evidence: Evidence, span: Span | undefined): Interference | undefined {
  const poorWarmUp = span && findPoorWarmUp(evidence);
  return findOverloadIn(evidence, span) ?? (poorWarmUp && toInterference(poorWarmUp));
}

/** Finds a measured overload at the time of the writes that the backup lacks. */
export function findBackupLag(evidence: Evidence, provenLag: Span | undefined): Interference | undefined {
  const span = provenLag ?? spanOfBackupLag(evidence);
  const noise = span && findOverload(evidence, span, cpuWaitLimitMs(evidence));
  if (!noise?.isMeasured) return undefined;

  return toInterference({ ...noise, text: `the backup fell behind while ${noise.text}` });
}

/**
 * On an overloaded host, a sound member can lag by more than an election timeout, and so can its snapshot.
 * @returns when the lost writes were made, if all are older than the backup and no backup holds any.
 */
function spanOfBackupLag({ audit, ledger }: Evidence): Span | undefined {
  const [newest] = backupsOf(ledger).usable;
  const untilMs = backupStartOf(ledger);
  const writes = audit.lost.filter(({ afterRecoveryPoint }) => !afterRecoveryPoint).map(({ write }) => write);
  if (newest === undefined || untilMs === null || writes.length === 0) return undefined;

  const isLag = writes.every(({ atMs, revision }) => atMs <= untilMs && Number(revision) > Number(newest.revision));
  const fromMs = writes.reduce((first, { atMs }) => Math.min(first, atMs), untilMs);
  return isLag ? { fromMs, untilMs } : undefined;
}

function toInterference({ isMeasured, text }: Noise): Interference {
  return { kind: isMeasured ? "overload" : "unmeasured-load", text: `This result is unreliable: ${text}.` };
}

/** Detects an edited or concatenated ledger: repeated one-time events, or runbook machines mapped to unknown nodes. */
export function ledgerProblems({ all }: Evidence): readonly string[] {
  const oneTimeEvents = [
    ...all("fault").flatMap(({ event }) =>
      event === "lifting" || event === "lifted" ? [] : `"${event}" of the fault`,
    ),
    ...all("detection").map(() => "the alert"),
    ...all("role").map(({ role }) => `the binding of the role ${role}`),
    ...all("runbook").map(({ event, part }) => `that the ${part === "recovery" ? "runbook" : part} ${event}`),
  ];
  const repeatedEvents = [...Map.groupBy(oneTimeEvents, (event) => event)].filter(([, copies]) => copies.length > 1);

  const nodes = [...all("node"), ...all("second-cluster").flatMap(({ entry }) => (entry.kind === "node" ? entry : []))];
  const rolesOnUnknownNodes = all("role").filter(
    ({ node }) => node !== null && nodes.length > 0 && nodes.every((nodeEntry) => nodeEntry.node !== node),
  );

  return [
    ...repeatedEvents.map(([event, copies]) => `${event} is recorded ${copies.length} times`),
    ...rolesOnUnknownNodes.map(({ node, role }) => `the role ${role} is bound to ${node}, a node that is not recorded`),
  ];
}
