/** Decides whether the runbook is responsible for a failure, or whether the harness or the host may have caused it. */
import { awaitsRestore, peerUrlsOnSite, wasAlwaysAlone } from "../changes/index.ts";
import { listOf } from "../core/index.ts";
import type { StepEntry } from "../ledger/index.ts";
import { backupsOf, backupStartOf, replayPreFaultProbes, type Span } from "../measure/index.ts";
import { isStoppedByBlock } from "./blocked-requests.ts";
import type { CheckResult } from "./check.ts";
import { isFailedStep, passedOverSteps, spanOfStep, type Evidence } from "./evidence.ts";
import { faultProof } from "./fault-proof.ts";
import { cpuWaitLimitMs, describeDisturbance, findOverload, findPoorWarmUp, type Noise } from "./noise.ts";
import { hasRefusedStart } from "./refused-start.ts";

/** An overload this long before the fault can still show at the injection. */
const BEFORE_FAULT_MS = 5000;

/** Makes a failed check inconclusive if, for example, the cluster was already unhealthy or the host overloaded. */
export function applyExcuses(evidence: Evidence, checked: CheckResult): CheckResult {
  const { period, isProven, ...result } = checked;
  if (result.outcome === "inconclusive") {
    const noise = period && (describeDisturbance(evidence, period) ?? findPoorWarmUp(evidence));
    return noise === undefined ? result : { ...result, reason: "host-overloaded" };
  }

  const hasFailed = result.outcome === "failed";
  const excuse = (reason: string): CheckResult => ({
    ...result,
    ...(hasFailed && { isExcused: true }),
    outcome: "inconclusive",
    summary: `${result.summary} ${reason}.`,
    excuse: `${reason}.`,
  });

  // Until the restore, an empty cluster proves only the disaster.
  const isExcusable = hasFailed && (!isProven || awaitsRestore(evidence.ledger));
  const precondition = isExcusable ? describeFailedPrecondition(evidence) : null;
  if (precondition !== null) return excuse(`This does not count against the runbook: ${precondition}`);

  const noise = findExplainingNoise(evidence, checked);
  if (noise === undefined) return result;

  const excused = excuse(`That proves nothing: ${noise.text}`);
  return noise.isMeasured ? { ...excused, reason: "host-overloaded" } : excused;
}

function findExplainingNoise(evidence: Evidence, { isProven, outcome, period }: CheckResult): Noise | undefined {
  const overloadIn = (span?: Span): Noise | undefined => span && findOverload(evidence, span, cpuWaitLimitMs(evidence));
  const slownessIn = (span?: Span): Noise | undefined => span && (overloadIn(span) ?? findPoorWarmUp(evidence));
  if (outcome !== "failed") return overloadIn(period);

  const inPeriod = isProven ? overloadIn(period) : slownessIn(period);
  if (inPeriod) return inPeriod;

  // Many checks see the writes that a backup lacks.
  const atBackup = overloadIn(spanOfBackupLag(evidence));
  if (atBackup) return { ...atBackup, text: `the backup fell behind while ${atBackup.text}` };

  // What a runbook leaves undone proves no more than the steps that failed.
  const stop = evidence.all("step").find(isFailedStep);
  const failedSteps = isProven ? [] : [...passedOverSteps(evidence), ...(stop ? [stop] : [])];
  const [atStep] = failedSteps.flatMap((step) => slownessIn(excusableSpanOfStep(evidence, step)) ?? []);
  return atStep && { ...atStep, text: `a step failed, and ${atStep.text}` };
}

/** The span in which slowness can explain that the cluster is down. Undefined if a member has refused to start. */
export function excusableSpan(evidence: Evidence, span: Span): Span | undefined {
  return hasRefusedStart(evidence, span.untilMs) ? undefined : span;
}

/** The span in which slowness can explain that this step has failed, if it can at all. */
export function excusableSpanOfStep(evidence: Evidence, step: StepEntry): Span | undefined {
  // bash exits with 126 if a command is not executable, and with 127 if it is not found.
  const lacksCommand = step.exitCode === 126 || step.exitCode === 127;
  return lacksCommand ? undefined : excusableSpan(evidence, spanOfStep(step));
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

export function spanBeforeFault({ timeline }: Evidence): Span {
  const untilMs = timeline.injectedAtMs ?? 0;
  return { fromMs: untilMs - BEFORE_FAULT_MS, untilMs };
}

export function spanAfterFault({ recovery, timeline }: Evidence): Span {
  const fromMs = timeline.injectedAtMs ?? 0;
  return { fromMs, untilMs: fromMs + (recovery.waitDurationMs ?? 0) };
}

/** Describes why the runbook cannot be blamed, e.g. the cluster was unhealthy before the fault. Null if it can be. */
function describeFailedPrecondition(evidence: Evidence): string | null {
  if (ledgerProblems(evidence).length > 0) return "its ledger is inconsistent";
  if (evidence.all("run-error").some(({ outcome }) => outcome === "broken")) {
    return "the harness or its host failed during the run";
  }
  if (isStoppedByBlock(evidence)) return "a request to the outside was blocked";

  const [lack] = evidence.all("lack");
  if (lack !== undefined) {
    return `line ${lack.line} has missed the ${lack.need} "${lack.name}", which the machines never had`;
  }

  const images = evidence.all("missing-images").flatMap((entry) => entry.images);
  if (images.length > 0) {
    const fix = "Check the name, list it in kind({ images }), and do not let the pod pull it at every start";
    return `a pod waited for ${listOf(images)}, which the drill's nodes cannot pull. ${fix}`;
  }

  const siteUrl = findUnreachableSiteUrl(evidence);
  if (siteUrl !== undefined) {
    return `a member looks for a peer at ${siteUrl}, but the drill's nodes do not have your site's addresses`;
  }

  const stop = describeStopByDrill(evidence);
  if (stop !== undefined) return stop;

  const preFaultStatus = replayPreFaultProbes(evidence.ledger).status;
  if (evidence.timeline.injectedAtMs !== null && !preFaultStatus.steady && preFaultStatus.sawFailedProbe) {
    return "the cluster was not steady when the fault was injected";
  }
  return faultProof(evidence) === "mismatch" ? "the fault's symptoms did not appear" : null;
}

/** Says why the drill or its plan has stopped the runbook. Undefined if it has not. */
function describeStopByDrill({ all, ledger }: Evidence): string | undefined {
  const stop = all("step").find(isFailedStep);
  if (stop === undefined) return undefined;

  if (stop.repeated) return "the backup steps worked once, and failed only when `earlierBackup` repeated them";
  if (stop.planLine !== undefined && stop.node !== null) {
    return `the plan's own command failed (${ledger.header.runbook?.plan?.file}:${stop.planLine})`;
  }

  const [download] = all("stub-download");
  if (download !== undefined) {
    const fix = "If the runbook needs that file, put it on the site's hosts and leave the download out";
    return `the stub of ${download.name} answered a download with nothing. ${fix}`;
  }

  const unbound = all("role").find(({ node, role }) => node === null && role === stop.role);
  if (unbound === undefined || stop.node !== null) return undefined;

  const fix = "Name the machine in the fault's targets and in the plan, or set the drill's roles";
  return `Drillbook could not tell which machine is "${unbound.role}" (${unbound.reason}). ${fix}`;
}

/** A script on kind can restore with the site's addresses. Only a single member works then. */
function findUnreachableSiteUrl(evidence: Evidence): string | undefined {
  if (wasAlwaysAlone(evidence)) return undefined;

  const listedUrls = new Set(evidence.all("member-state").flatMap(({ data }) => data?.peerUrls ?? []));
  return peerUrlsOnSite(evidence).find((url) => listedUrls.has(url));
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
