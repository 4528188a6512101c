/** A failure counts against the runbook only if nothing else explains it (law 6). */
import { formatMs } from "../core/index.ts";
import type { LedgerEntry, WitnessEntry } from "../ledger/index.ts";
import { nodeNames, processorWaitMs, steadyBeforeFault, type Span } from "../measure/index.ts";
import type { Judged } from "./check.ts";
import type { Evidence } from "./evidence.ts";
import type { FaultProof } from "./result.ts";

/**
 * Limit for the mean run-queue wait in any second. Measured on two cores: up to 3 ms under load that did not slow the
 * drill; 8 to 35 ms when only one write in 25 was answered in time.
 */
export const MAX_CPU_WAIT_MS = 5;

/** Downgrades a failure to inconclusive if a precondition failed or the host was overloaded. */
export function applyBlameRules(evidence: Evidence, { during, isProven, ...found }: Judged): Judged {
  const excused = (why: string): Judged => ({ ...found, outcome: "inconclusive", summary: `${found.summary} ${why}.` });
  const ground = found.outcome === "failed" && isProven !== true ? failedPrecondition(evidence) : null;
  if (ground !== null) return excused(`That is no proof against the runbook: ${ground}`);
  const why = during === undefined ? null : overload(evidence, during);
  return why === null ? found : excused(`That proves nothing: ${why}`);
}

export function justBeforeFault({ plan, timeline }: Evidence): Span {
  const untilMs = timeline.injectedAtMs ?? 0;
  return { fromMs: untilMs - plan.workload.adequacy.windowMs, untilMs };
}

/** Describes the CPU starvation in this span, or returns null. */
export function overload({ all }: Evidence, span: Span): string | null {
  const waitMs = processorWaitMs(all("processor-wait"), span);
  if (waitMs === null) return "nobody measured how long the members waited for a processor";
  return waitMs <= MAX_CPU_WAIT_MS
    ? null
    : `the machine was overloaded, and its members had to wait for a processor, ${formatMs(waitMs)} each time. Run the drill with fewer jobs beside it, or on a bigger machine`;
}

export function waitAfterFault({ recovery, timeline }: Evidence): Span {
  const fromMs = timeline.injectedAtMs ?? 0;
  return { fromMs, untilMs: fromMs + (recovery.watchedForMs ?? 0) };
}

/** Returns the failed precondition that clears the runbook, or null. */
function failedPrecondition(evidence: Evidence): string | null {
  if (recordFlaws(evidence.ledger.entries).length > 0) return "its record is not that of one drill";
  if (evidence.all("trouble").some(({ outcome }) => outcome === "broken"))
    return "the harness or its machine was in trouble meanwhile";
  const before = steadyBeforeFault(evidence.ledger).status;
  if (evidence.timeline.injectedAtMs !== null && !before.steady && before.sawBad)
    return "the cluster was not steady when the fault was injected";
  return faultProof(evidence) === "mismatch" ? "the witness contradicts the injector" : null;
}

export interface ProvenFault {
  readonly proof: FaultProof;
  /** Symptoms that are contradicted or unknown. */
  readonly open: readonly string[];
}

export function faultProof(evidence: Evidence): FaultProof {
  return proveFault(
    evidence,
    evidence.plan.checks.flatMap((plan) => (plan.id === "fault-confirmed" ? plan.symptoms : [])),
  ).proof;
}

/**
 * An "after" observation must end before the runbook starts and before the fault heals, since both change the symptoms.
 * The last usable observation counts.
 */
export function proveFault(evidence: Evidence, symptoms: readonly string[]): ProvenFault {
  const { injectedAtMs, runbookStartedAtMs } = evidence.timeline;
  if (injectedAtMs === null) return { proof: "inconclusive", open: ["nothing was injected"] };
  if (symptoms.length === 0) return { proof: "inconclusive", open: ["the fault has no symptom"] };
  const stepsMs = evidence
    .all("step")
    .flatMap((step) => (step.startMs === null || step.part === "preparation" ? [] : [step.startMs]));
  const controlActsMs = evidence.all("process").find((entry) => entry.actor === "control")?.atMs ?? Infinity;
  const endsMs = evidence.all("fault").find((entry) => entry.event === "lifting")?.atMs ?? Infinity;
  const runbookActsMs = Math.min(
    ...stepsMs,
    controlActsMs,
    endsMs,
    runbookStartedAtMs !== null && stepsMs.length === 0 ? runbookStartedAtMs : Infinity,
  );
  const contradicted: string[] = [];
  const unknown: string[] = [];
  for (const symptom of symptoms) {
    const all = evidence.all("witness").filter((entry) => entry.symptom === symptom);
    const before = lastSeen(all.filter((entry) => entry.when === "before" && entry.atMs <= injectedAtMs));
    const after = lastSeen(
      all.filter((entry) => entry.when === "after" && entry.sentAtMs >= injectedAtMs && entry.atMs <= runbookActsMs),
    );
    if (before === true) contradicted.push(`${symptom}: seen before the injection`);
    if (after === false) contradicted.push(`${symptom}: not there after the injection`);
    if (before === null) unknown.push(`${symptom}: not looked for, or not to be seen, before the injection`);
    if (after === null)
      unknown.push(
        `${symptom}: not looked for, or not to be seen, between the injection and the runbook or the fault's end`,
      );
  }
  if (contradicted.length > 0) return { proof: "mismatch", open: [...contradicted, ...unknown] };
  return unknown.length > 0 ? { proof: "inconclusive", open: unknown } : { proof: "confirmed", open: [] };
}

function lastSeen(observations: readonly WitnessEntry[]): boolean | null {
  return observations.findLast((entry) => entry.seen !== null)?.seen ?? null;
}

/** Detects an edited or concatenated ledger: repeated one-time events, or roles bound to unknown nodes. */
export function recordFlaws(entries: readonly LedgerEntry[]): readonly string[] {
  const times = new Map<string, number>();
  for (const entry of entries) {
    const once = oneTimeEvent(entry);
    if (once !== null) times.set(once, (times.get(once) ?? 0) + 1);
  }
  const doubled = [...times].flatMap(([what, count]) => (count > 1 ? [`${what} is on record ${count} times`] : []));
  const beside = entries.flatMap((entry) => (entry.kind === "second-cluster" ? [entry.entry] : []));
  const nodes = new Set([...nodeNames(entries), ...nodeNames(beside)]);
  const strange = entries.flatMap((entry) =>
    entry.kind === "role" && entry.node !== null && nodes.size > 0 && !nodes.has(entry.node)
      ? [`the role ${entry.role} is bound to ${entry.node}, a node that is not on record`]
      : [],
  );
  return [...doubled, ...strange];
}

/** Names the event if it can happen only once in a drill. */
function oneTimeEvent(entry: LedgerEntry): string | null {
  switch (entry.kind) {
    case "fault":
      return entry.event === "lifting" || entry.event === "lifted" ? null : `"${entry.event}" of the fault`;
    case "runbook":
      return `that the ${entry.part === "recovery" ? "runbook" : "preparation"} ${entry.event}`;
    case "detection":
      return "the alert";
    case "role":
      return `the binding of the role ${entry.role}`;
    default:
      return null;
  }
}
