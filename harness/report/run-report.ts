/** Builds the content that all report formats share. Does no I/O. */
import type { Outcome } from "../core/index.ts";
import {
  entriesOf,
  hasSucceeded,
  MISTAKES,
  type ControlKind,
  type Ledger,
  type LedgerEntry,
  type StepEntry,
} from "../ledger/index.ts";
import {
  CHECKS,
  type DrillResult,
  type Finding,
  type LoadPhase,
  type ObjectiveResult,
  type RecoveryPart,
} from "../judge/index.ts";
import {
  count,
  describeData,
  UNKNOWN_TEXT,
  sinceFault,
  OUTCOME_MEANING,
  formatLimit,
  formatRecoveryTime,
  seconds,
  toSentence,
} from "./format.ts";
import { limitsOfPass } from "./limits.ts";
import { objectivesOf, type Objective } from "./objectives.ts";
import { keepLastChars, escapeOutput } from "./escape.ts";

/** The content of one run's report. All text is untrusted, so each output format must escape it. */
export interface RunReport {
  readonly result: DrillResult;
  /** The outcome, and whether it was expected. */
  readonly verdict: string;
  /** The reason for the outcome, the recovery time and the lost writes. */
  readonly summary: string;
  /** If the cause is known: the runbook's line with what it does, and the fix. */
  readonly advice: readonly string[];
  readonly objectives: readonly Objective[];
  /** Caveats, e.g. that this run omitted the fault or the runbook on purpose (`--controls`). */
  readonly remarks: readonly string[];
  /** What the reader could do next. */
  readonly tips: readonly string[];
  /** The step at which the runbook stopped, or null. */
  readonly failedStep: FailedStep | null;
  /** A runbook excerpt with line numbers: the failed step, or the line that a failed check points to. */
  readonly source: Excerpt | null;
  /** Each member's last error, unless the member accepted a write afterwards. Empty if the run passed. */
  readonly logs: readonly string[];
  readonly facts: readonly (readonly [label: string, value: string])[];
  /** The checks that decided the outcome. Checks that failed only as a result of these are in `consequences`. */
  readonly problems: readonly Finding[];
  /** The checks that failed as a result of another failed check. */
  readonly consequences: readonly Finding[];
  /** The inconclusive or interrupted checks, unless they are already listed in `problems`. */
  readonly undecided: readonly Finding[];
  readonly skipped: readonly Finding[];
}

interface Excerpt {
  readonly at: string;
  readonly lines: readonly string[];
  /** The surrounding lines, if the ledger has the file. */
  readonly before?: readonly string[];
  readonly after?: readonly string[];
}

const CONTEXT_LINES = 3;

/** A failed step and the tail of its output. */
export interface FailedStep {
  readonly step: StepEntry;
  /** The step's location in the runbook, as `file:line`. */
  readonly at: string;
  readonly output: string;
}

/** How many characters of the failed step's output a summary shows. */
const MAX_OUTPUT_CHARS = 1000;
const MAX_SLOWEST_STEPS_SHOWN = 3;

/** Builds the report content of a judged run. */
export function runReport(ledger: Ledger, result: DrillResult): RunReport {
  const findingsWithOutcome = (...outcomes: readonly Finding["outcome"][]): readonly Finding[] =>
    result.findings.filter(({ outcome }) => outcomes.includes(outcome));
  const failedChecks = findingsWithOutcome("failed", "broken");
  const undecidedChecks = findingsWithOutcome("inconclusive", "interrupted");
  const consequenceIds = new Set(findingsWithOutcome("failed").flatMap(({ checkId }) => CHECKS[checkId].causes ?? []));
  const consequences = findingsWithOutcome("failed").filter(({ checkId }) => consequenceIds.has(checkId));
  const rootCauses = failedChecks.filter((finding) => !consequences.includes(finding));
  const problems = failedChecks.length === 0 && result.outcome === "inconclusive" ? undecidedChecks : rootCauses;
  const failedStep = result.outcome === "passed" ? null : failedStepOf(ledger);
  const { reasons, notes } = explainOutcome(ledger, result, failedStep, problems);
  const { cause } = result;
  const allowedHarm = result.findings.flatMap(({ allowed }) => allowed ?? []);
  return {
    result,
    verdict: result.expected?.asExpected === true ? `${result.outcome} as expected` : result.outcome,
    summary: [
      describeOutside(result),
      cause?.summary ?? "",
      ...reasons,
      ...allowedHarm,
      ...limitsOfPass(ledger, result),
      ...(result.outcome === "interrupted" ? [] : describeStepCoverage(ledger)),
    ]
      .filter((text) => text !== "")
      .join(" "),
    advice:
      cause === undefined
        ? []
        : [`${cause.file ?? result.runbook?.file}:${cause.line} ${cause.action}`, `Fix: ${cause.fix}`],
    remarks: [
      controlNote(result),
      expectedFailureNote(result),
      ...notes,
      harmfulStepNote(ledger, result),
      laterOutagesNote(ledger, result),
    ].filter((note) => note !== null),
    tips: [
      etcdStartTimeoutHint(failedStep),
      revisionBumpHint(ledger, result, failedChecks),
      skippedUpgradeNote(result),
    ].filter((tip) => tip !== null),
    objectives: objectivesOf(result),
    failedStep,
    source: excerptOf(ledger, failedStep, problems, cause),
    logs: result.outcome === "passed" ? [] : lastMemberErrors(ledger, result),
    facts: factsOf(result),
    problems,
    consequences,
    undecided: problems === undecidedChecks ? [] : undecidedChecks,
    skipped: findingsWithOutcome("skipped"),
  };
}

/** Returns the outcome for JUnit and Allure. An expected failure shows as skipped, so that it does not fail the CI job. */
export function ciOutcome({ expected }: DrillResult, finding: Pick<Finding, "outcome">): Outcome | "skipped" {
  return expected?.asExpected === true && finding.outcome !== "passed" ? "skipped" : finding.outcome;
}

/** Describes how a step ended, e.g. "exit 1" or "timed out", and whether that counts as success. */
export function stepOutcome(step: Pick<StepEntry, "exitCode" | "expect" | "status">): {
  readonly text: string;
  readonly ok: boolean;
} {
  const [{ exitCode, expect, status }, ok] = [step, hasSucceeded(step)];
  const note =
    expect === "failure" ? (ok ? ", as expected" : ", but it must fail") : ok && exitCode !== 0 ? ", tolerated" : "";
  if (status === "ran") return { text: `exit ${exitCode ?? `code ${UNKNOWN_TEXT}`}${note}`, ok };
  const text = {
    "timed-out": "timed out",
    "not-chosen": "not chosen",
    "session-ended": "the shell ended",
    skipped: "skipped",
  };
  return { text: text[status], ok: status === "not-chosen" };
}

/** Duration of a step; null when it did not run or did not end. */
export function stepDurationMs({ endMs, startMs }: Pick<StepEntry, "endMs" | "startMs">): number | null {
  return startMs === null || endMs === null ? null : endMs - startMs;
}

function failedStepOf({ entries, header }: Ledger): FailedStep | null {
  const step = entries.find(
    // When the drill lacks something, the step that is cut off has not failed.
    (entry): entry is StepEntry => entry.kind === "step" && entry.expect !== "handled" && !stepOutcome(entry).ok,
  );
  if (step === undefined) return null;
  const output = keepLastChars(escapeOutput(step.outputTail), MAX_OUTPUT_CHARS).replaceAll("\t", "  ").trimEnd();
  const at =
    step.planLine === undefined
      ? `${step.file ?? header.runbook?.file}:${step.line}`
      : `${header.runbook?.plan?.file}:${step.planLine}`;
  return { step, at, output };
}

function excerptOf(
  { header }: Ledger,
  failure: FailedStep | null,
  problems: readonly Finding[],
  cause: DrillResult["cause"],
): RunReport["source"] {
  if (header.runbook === null) return null;
  const { file, text } = header.runbook;
  const citedLine = problems
    .map(({ summary }) => parseInt(summary.split(`(${file}:`)[1] ?? ""))
    .find((line) => line > 0);
  const firstLine = failure?.step.line ?? cause?.line ?? citedLine;
  if (failure !== null && (failure.step.planLine ?? failure.step.file) !== undefined)
    return { at: failure.at, lines: failure.step.command?.split("\n") ?? [] };
  if (firstLine === undefined || (failure === null && cause?.file !== undefined)) return null;
  const allLines = text.trimEnd().split(/\r?\n/);
  const remainingLines = allLines.slice(firstLine - 1);
  // The command of a task or a function is put together from its parts, and is not what the line says.
  const isExpanded = failure?.step.number !== undefined && header.runbook.form !== "script";
  const fenceEndIndex = remainingLines.findIndex((line, index) => index > 0 && /^\s*(`{3,}|~{3,})\s*$/.test(line));
  const lines =
    (isExpanded ? remainingLines.slice(0, 1) : failure?.step.command?.split("\n")) ??
    remainingLines.slice(0, failure === null ? 1 : Math.max(1, fenceEndIndex));
  const [start, end] = [Math.max(0, firstLine - 1 - CONTEXT_LINES), firstLine - 1 + lines.length];
  const numbered = (from: number, texts: readonly string[]): readonly string[] =>
    texts.map((line, index) => `${from + index} | ${line}`);
  return {
    at: `${file}:${firstLine}`,
    lines: numbered(firstLine, lines),
    before: numbered(start + 1, allLines.slice(start, firstLine - 1)),
    after: numbered(end + 1, allLines.slice(end, end + CONTEXT_LINES)),
  };
}

/** Counts where the run departed from the runbook, because those parts were not tested. */
function describeStepCoverage({ entries, header }: Ledger): readonly string[] {
  const plan = header.runbook?.plan;
  const recorded = entries.filter((entry) => entry.kind === "step");
  const steps = recorded.filter(({ status }) => status !== "not-chosen");
  if (plan === undefined || steps.length === 0) return [];
  // A run that ends early has no entries for its remaining steps.
  const { preparationSteps = 0, steps: recoverySteps = 0 } =
    entries.findLast((entry) => entry.kind === "runbook") ?? {};
  const total = steps.length + Math.max(0, preparationSteps + recoverySteps - recorded.length);
  const started = steps.filter(({ status }) => status !== "skipped");
  const skipped = plan.exceptions.filter(({ how }) => how === "skipped").length;
  const asWritten = started.filter(({ replaced }) => replaced === undefined).length;
  const departures = Object.entries({
    "from the plan": started.length - asWritten,
    skipped,
    "never reached": total - started.length,
    "failed and tolerated": started.filter((step) => hasSucceeded(step) && step.exitCode !== 0).length,
    "in parallel": started.filter(({ parallel }) => parallel !== undefined).length,
    [plan.skippedSections.length === 1 ? "section skipped" : "sections skipped"]: plan.skippedSections.length,
  }).flatMap(([what, number]) => (number === 0 ? [] : `${number} ${what}`));
  const note = departures.length === 0 ? "" : ` (${departures.join(", ")})`;
  return [`${asWritten} of ${total + skipped} steps ran as written${note}.`];
}

function etcdStartTimeoutHint(failedStep: FailedStep | null): string | null {
  const isTimedOutEtcdStart =
    failedStep?.step.status === "timed-out" && /systemctl (?:re)?start etcd/.test(failedStep.step.command ?? "");
  return isTimedOutEtcdStart
    ? "`systemctl start etcd` returns only with a quorum (Type=notify). Start the members at the same time (`parallel: machines` in the plan), or with --no-block."
    : null;
}

function revisionBumpHint(
  { header }: Ledger,
  { cause, system }: DrillResult,
  failedChecks: readonly Finding[],
): string | null {
  if (!failedChecks.some(({ checkId }) => checkId === "revision-monotonic") || system === "microk8s") return null;
  // Lost data takes the revision back too, and a bump would only hide that.
  if (failedChecks.some(({ checkId }) => checkId === "acknowledged-writes-kept")) return null;
  if (cause !== undefined && cause.mistake !== "no-revision-bump" && cause.mistake !== "no-member-flags") return null;
  const fix =
    cause?.mistake === "no-revision-bump" ? "" : `The revision went back. ${MISTAKES["no-revision-bump"].fix} `;
  if (failedChecks.some(({ checkId }) => checkId === "services-routed")) return fix.trim() || null;
  const promise = header.runbook?.form
    ? "`membership: { revisionMayGoBack: true }` in the drill"
    : "`promises: { revisions: may-go-back }` in the plan";
  return `${fix}If all clients restart their watches, allow this with ${promise}.`;
}

function skippedUpgradeNote({ findings, interruption, outcome }: DrillResult): string | null {
  if (interruption) return null;
  const upgradeFinding = findings.find(({ checkId }) => checkId === "can-be-upgraded");
  return outcome === "passed" && upgradeFinding?.outcome === "skipped" ? upgradeFinding.summary : null;
}

interface MemberEvent {
  readonly atMs: number;
  readonly node: string;
  readonly type: "start" | "stop" | "error";
  readonly text: string;
}

/** Converts a ledger entry into a member's start, stop or error event. Returns null for other entries. */
export function toMemberEvent(entry: LedgerEntry): MemberEvent | null {
  if (entry.kind === "cluster-id-mismatch")
    return {
      ...entry,
      type: "error",
      text: `${entry.node} logged: cluster ID mismatch (its own is ${entry.clusterId})`,
    };
  if (entry.kind !== "log-line" && entry.kind !== "process") return null;
  const event = (type: MemberEvent["type"], text: string): MemberEvent => ({
    ...entry,
    type,
    text: `${entry.process} on ${entry.node} ${text}`,
  });
  if (entry.kind === "log-line") {
    const messages = [...entry.line.matchAll(/"(?:msg|error)":"((?:[^"\\]|\\.)*)/g)].map(([, text]) => text);
    return event("error", `exited: ${messages.join(": ").replaceAll('\\"', '"') || entry.line}`);
  }
  if (entry.event !== "exited") return entry.event === "started" ? event("start", "started") : null;
  if (entry.actor !== null) return event("stop", `was stopped by the ${entry.actor}`);
  const status = entry.signal ?? entry.exitCode;
  return status === null || status === 0 ? event("stop", "exited") : event("error", `exited with status ${status}`);
}

function lastMemberErrors({ entries }: Ledger, { timeline }: DrillResult): readonly string[] {
  const lastErrorByKindAndNode = new Map<string, MemberEvent>();
  const lastWriteMs = new Map<string, number>();
  let expectsErrors = false;
  for (const entry of entries) {
    // Ignore the phases in which errors are expected: teardown, and restarting a lost member on its pre-fault data.
    if (entry.kind === "phase") expectsErrors = entry.phase === "rejoin" || entry.phase === "teardown";
    const event = expectsErrors ? null : toMemberEvent(entry);
    // The key includes the entry's kind, so that an exit code does not replace the log line that explains the exit.
    if (event?.type === "error") lastErrorByKindAndNode.set(`${entry.kind} ${event.node}`, event);
    if (entry.kind === "service-probe" && entry.ok === true) lastWriteMs.set(entry.node, entry.sentAtMs);
  }
  return [...lastErrorByKindAndNode.values()]
    .filter(({ atMs, node }) => atMs >= (lastWriteMs.get(node) ?? 0))
    .toSorted((a, b) => a.atMs - b.atMs)
    .map(({ atMs, text }) => `${sinceFault(atMs, timeline)}  ${text}`);
}

/** Names the step after which the cluster stopped accepting writes for good. */
function harmfulStepNote({ entries, header }: Ledger, { outcome, timeline }: DrillResult): string | null {
  if (outcome !== "failed" || timeline.steadyAgainSinceMs !== null) return null;
  const lastWriteMs = entries.findLast((entry) => entry.kind === "service-probe" && entry.ok === true)?.atMs ?? 0;
  const { periodMs, timeoutMs } = header.plan.serviceProbe;
  const steps = entries
    .filter((entry) => entry.kind === "step")
    .filter(({ mutates, part }) => mutates && part === "recovery");
  // List every step that ran within one probe interval of the last write, since the probes cannot tell them apart.
  const suspectSteps = steps
    .filter(({ endMs }) => (endMs ?? 0) >= lastWriteMs - periodMs)
    .filter(({ startMs }, index) => startMs !== null && startMs <= lastWriteMs + (index === 0 ? timeoutMs : periodMs));
  const stayedDown = entries.some(
    (entry) => entry.kind === "service-probe" && entry.ok === false && entry.sentAtMs > lastWriteMs + timeoutMs,
  );
  if (suspectSteps.length === 0 || !stayedDown || lastWriteMs < (timeline.injectedAtMs ?? 0) + timeoutMs) return null;
  const stepNames = suspectSteps
    .map(({ file, id, line }) => `"${id}" (${file ?? header.runbook?.file}:${line})`)
    .join(" or ");
  return `The cluster took writes until step ${stepNames}, and none after it.`;
}

function describeOutside({ allowOutside, blockedDestinations = [] }: DrillResult): string {
  if (allowOutside) {
    return "The machines were allowed to reach the outside (allowOutside).";
  }

  const destination = blockedDestinations.at(-1);
  if (destination === undefined) {
    return "";
  }
  return `Drillbook blocked a request to ${destination}. To let it through, set \`allowOutside: true\` in the drill.`;
}

/** Returns the `reasons` for the outcome, failures first, and the result's `notes` that were not used as a reason. */
function explainOutcome(
  ledger: Ledger,
  result: DrillResult,
  failedStep: FailedStep | null,
  problems: readonly Finding[],
): { readonly reasons: readonly string[]; readonly notes: readonly string[] } {
  const { measurements, notes, outcome } = result;
  const { lost, lostGuaranteed } = measurements.writes;
  const notRecovered = measurements.recoveryTimeMs.censored;
  const hasForbiddenLoss = !notRecovered && lost !== null && lost.low > 0 && lostGuaranteed?.low !== 0;
  const loss = describeLoss(result, ledger);
  const facts = [describeRecovery(result), loss];
  const figures = hasForbiddenLoss ? facts.toReversed() : facts;
  const cut = result.interruption;
  if (cut && cut.secondStart !== "not known")
    return { reasons: [`Interrupted after ${cut.after}. ${cut.summary}`], notes };
  if (outcome === "passed") return { reasons: figures, notes };
  if (failedStep !== null) {
    const { at, step } = failedStep;
    const nodeSuffix = step.node === null ? "" : ` on ${step.node}`;
    const subject = step.planLine === undefined ? `Step "${step.id}"` : `The plan's own command for "${step.id}"`;
    return { reasons: [`${subject} failed${nodeSuffix}: ${stepOutcome(step).text} (${at}).`, ...figures], notes };
  }
  if (outcome === "failed") {
    const [firstProblem] = problems;
    if (result.cause !== undefined) return { reasons: figures, notes };
    const lateLoss = problems.find(({ summary }) => summary.endsWith("but not the restart."));
    if (lateLoss !== undefined) return { reasons: [lateLoss.summary, describeRecovery(result)], notes };
    if (firstProblem === undefined || hasForbiddenLoss) return { reasons: figures, notes };
    return { reasons: [toSentence(firstProblem.summary), ...(notRecovered ? [loss] : figures)], notes };
  }
  if (outcome === "interrupted")
    return {
      reasons: [describeInterruption(ledger, notes), "This says nothing about the runbook.", ...figures],
      notes: [],
    };
  const [reason = problems[0]?.summary, ...otherNotes] = notes;
  const outcomeExplanation = outcome === "inconclusive" ? [] : [OUTCOME_MEANING[outcome]];
  return {
    reasons: [...(reason === undefined ? [] : [toSentence(reason)]), ...outcomeExplanation, ...figures],
    notes: otherNotes,
  };
}

/** Names the step that was running. If the run was killed, the ledger has only the last step that ended. */
function describeInterruption(ledger: Ledger, notes: readonly string[]): string {
  const reason = toSentence((notes[0] ?? "The run was interrupted").replace(/^run: /, ""));
  const step = entriesOf(ledger, "step").findLast(({ startMs }) => startMs !== null);
  if (step === undefined || reason.startsWith("Stopped at ") || entriesOf(ledger, "runbook").at(-1)?.event === "ended")
    return reason;
  return `Stopped after ${step.file ?? ledger.header.runbook?.file}:${step.line}. ${reason}`;
}

function describeRecovery(result: DrillResult): string {
  const { measurements, runbook, timeline } = result;
  const { high, low } = measurements.recoveryTimeMs;
  const state = timeline.steadyAgainSinceMs === null ? "The cluster had not recovered" : "No new pod served";
  if (high === null) return low === null ? "" : `${state} after ${seconds(low, "down")}.`;
  const settlingPart = measurements.parts.find(({ part }) => part === "settling");
  const selfHealingNote =
    runbook !== null || timeline.faultEndedAtMs === null || settlingPart === undefined
      ? ""
      : `, ${seconds(settlingPart.durationMs, "up")} after the fault had ended`;
  const writes = timeUntilWritableFact(result)
    .map(([, time]) => `; writes were possible after ${time}`)
    .join("");
  return `Recovered in ${seconds(high, "up")}${selfHealingNote}${writes}${unreliableTimeNote(result)}.`;
}

function describeLoss({ findings, measurements: { writes } }: DrillResult, { header }: Ledger): string {
  const { lost, lostGuaranteed } = writes;
  if (lost === null) return "";
  // Start data is no write of the workload. If it was lost, the summary says that already.
  const isKept = !findings.some(
    ({ checkId, outcome }) => checkId === "acknowledged-writes-kept" && outcome === "failed",
  );
  if (lost.low === 0) return isKept ? "No acknowledged write was lost." : "";
  if (lostGuaranteed?.low === 0 && header.plan.recoveryPoint.kind === "backup")
    return `Lost ${count(lost.low)} ${lost.low === 1 ? "write" : "writes"} made after the backup.`;
  const nounAndVerb = lost.low === 1 ? "write was" : "writes were";
  const allowedLossNote = lostGuaranteed?.low === 0 ? ", as the recovery point allows" : "";
  return `${count(lost.low)} acknowledged ${nounAndVerb} lost${allowedLossNote}.`;
}

/** Returns a warning if the recovery time may be unreliable. The extra runs of `--controls` never get one. */
function unreliableTimeNote({ control, findings, interruption }: DrillResult): string {
  if (interruption) return " (both starts, and Drillbook's searches for copies)";
  const isTrustworthy = findings.some(({ checkId, outcome }) => checkId === "timing-reliable" && outcome === "passed");
  return isTrustworthy || control !== "none" ? "" : " (unreliable: see timing-reliable)";
}

/** What a pass shows for each of the extra runs of `--controls`, which omit the fault or the runbook. */
const CONTROL_MEANING: Readonly<Record<ControlKind, string>> = {
  "no-fault": "the cluster stays steady when nothing is broken",
  "no-recovery": "the cluster does not recover by itself",
  "restart-only": "a mere restart does not recover it without loss",
  "recovery-only": "on a healthy cluster, the runbook does only the harm that the scenario declares",
};

function controlNote({ control }: DrillResult): string | null {
  return control === "none" ? null : `Control run “${control}”: a pass shows that ${CONTROL_MEANING[control]}.`;
}

/** Says whether the run failed as the drill expects, or that it followed the corrected runbook. Otherwise null. */
function expectedFailureNote({ expected, runbookKind }: DrillResult): string | null {
  if (expected === null)
    return runbookKind === "corrected" ? "The corrected runbook was followed, not the one as written." : null;
  const { asExpected, reason, docsHeading, details: expectationDetails } = expected;
  const cause = `${toSentence(reason)} See docs/explanation/findings.md, “${docsHeading}”.`;
  if (asExpected === true) return `Expected failure: ${cause}`;
  const verdict =
    asExpected === null ? "It is not certain that this is the expected failure." : "This is not the expected failure.";
  return `${verdict} ${expectationDetails.join(" ")} Expected failure: ${cause}`;
}

/** Describes outages after writes first resumed, e.g. from a restart or `member add`. Null if there were none. */
function laterOutagesNote(ledger: Ledger, { outcome, timeline }: DrillResult): string | null {
  if (outcome !== "passed" && outcome !== "failed") return null;
  const { firstServiceAtMs, injectedAtMs, steadyAgainSinceMs } = timeline;
  if (firstServiceAtMs === null || injectedAtMs === null || steadyAgainSinceMs === null) return null;
  const probes = entriesOf(ledger, "service-probe").filter(
    ({ atMs }) => atMs >= firstServiceAtMs && atMs <= steadyAgainSinceMs,
  );
  let [lastWriteMs, downMs, lastOutageEndMs, hasFailedSinceLastWrite] = [Infinity, 0, 0, false];
  for (const { atMs, ok } of probes) {
    hasFailedSinceLastWrite ||= ok === false;
    if (ok !== true) continue;
    if (hasFailedSinceLastWrite && atMs - lastWriteMs > ledger.header.plan.serviceProbe.timeoutMs)
      [downMs, lastOutageEndMs] = [downMs + atMs - lastWriteMs, atMs];
    [lastWriteMs, hasFailedSinceLastWrite] = [atMs, false];
  }
  if (downMs === 0) return null;
  return `Service was back for good ${seconds(lastOutageEndMs - injectedAtMs, "up")} after the fault. Writes had resumed earlier, but stopped again for ${seconds(downMs)} in total.`;
}

const RECOVERY_PART_LABELS: Readonly<Record<RecoveryPart["part"], string>> = {
  "visible-after": "fault to first error",
  detection: "Drillbook's wait for the alert",
  reaction: "wait for first step",
  runbook: "runbook",
  "until-fault-ends": "wait for the fault to end",
  settling: "settling",
  "new-pod": "new pod",
};

function factsOf(result: DrillResult): RunReport["facts"] {
  const { assumedReactionMs, findings, load = [], measurements, runbook } = result;
  const { parts, recoveryTimeMs: time, writes } = measurements;
  const unconfirmedText = `not confirmed when observation ended; still missing at ${seconds(time.low ?? 0, "down")}`;
  const recoveryTimeText = time.censored && time.low !== null ? unconfirmedText : formatRecoveryTime(time);
  const caveat = time.high === null ? "" : unreliableTimeNote(result);
  const facts: (readonly [string, string])[] = [
    ...timeUntilWritableFact(result),
    ...controlPlaneFact(result),
    [
      result.timeline.podServedAtMs === undefined ? "full recovery" : "a new pod serves",
      `${recoveryTimeText}${objectiveNote(result, "rto")}${caveat}`,
    ],
  ];
  const phases = parts.map(({ durationMs, part }) => `${RECOVERY_PART_LABELS[part]} ${seconds(durationMs)}`);
  if (phases.length > 0) facts.push(["time by phase", phases.join(" + ")]);
  if (assumedReactionMs !== null && time.low !== null) {
    const high = time.high === null ? null : time.high + assumedReactionMs;
    const totalTime = formatRecoveryTime({ ...time, low: time.low + assumedReactionMs, high });
    facts.push([
      "with people",
      `${totalTime}, if they take ${seconds(assumedReactionMs)} to react (assumed, not measured)`,
    ]);
  } else if (time.low !== null) facts.push(["not included", "the time that people need to react"]);
  facts.push(
    ["data", describeData({ ...result, ...measurements })],
    ["acknowledged writes lost", `${describeLostWriteCounts(result)}${objectiveNote(result, "rpo")}`],
    ["other writes", `${count(writes.refused)} refused; ${describeUnansweredWrites(result)}`],
    ...load.map((phase): readonly [string, string] => [`load, ${phase.phase}`, describeLoadPhase(phase)]),
  );
  if (runbook !== null) facts.push(["slowest steps", describeSlowestSteps(result)]);
  const countOutcome = (wantedOutcome: Finding["outcome"]): number =>
    findings.filter(({ outcome }) => outcome === wantedOutcome).length;
  const skippedNote = countOutcome("skipped") === 0 ? "" : `, ${countOutcome("skipped")} skipped`;
  facts.push([
    "checks",
    findings.length === 0 ? "none ran" : `${countOutcome("passed")} of ${findings.length} passed${skippedNote}`,
  ]);
  return facts;
}

function timeUntilWritableFact({ timeline }: DrillResult): RunReport["facts"] {
  const { firstServiceAtMs, injectedAtMs, tookEffectAtMs } = timeline;
  if (firstServiceAtMs === null || injectedAtMs === null) return [];
  return [["writes possible again", seconds(firstServiceAtMs - (tookEffectAtMs ?? injectedAtMs), "up")]];
}

function controlPlaneFact({ timeline }: DrillResult): RunReport["facts"] {
  const { injectedAtMs, podServedAtMs, steadyAgainSinceMs, tookEffectAtMs } = timeline;
  if (podServedAtMs === undefined || steadyAgainSinceMs === null || injectedAtMs === null) return [];
  return [["control plane healthy", seconds(Math.max(0, steadyAgainSinceMs - (tookEffectAtMs ?? injectedAtMs)), "up")]];
}

function objectiveNote({ objectives }: DrillResult, id: ObjectiveResult["id"]): string {
  const objective = objectives.find((candidate) => candidate.id === id);
  if (objective === undefined) return "";
  const { limit, met } = objective;
  const verdict = met === null ? "not decided" : met ? "met" : "missed";
  return ` (${id.toUpperCase()} ${limit === null ? "none" : formatLimit(limit)}: ${verdict})`;
}

function describeLostWriteCounts({ measurements: { writes } }: DrillResult): string {
  const { acknowledged, lost, lostTimeMs, lostGuaranteed } = writes;
  if (lost === null)
    return `${UNKNOWN_TEXT}, since not every member could be read; ${count(acknowledged)} were acknowledged`;
  const lostTimeNote = lost.low === 0 || lostTimeMs === null ? "" : ` (${seconds(lostTimeMs, "up")} of data)`;
  const lossText = `${count(lost.low)} of ${count(acknowledged)}${lostTimeNote}`;
  if (lost.low === 0) return lossText;
  if (lostGuaranteed === null) return `${lossText}; how many should have survived is ${UNKNOWN_TEXT}`;
  if (lostGuaranteed.low === 0) return `${lossText}, as the recovery point allows`;
  return `${lossText}; ${lostGuaranteed.low === lost.low ? "all" : count(lostGuaranteed.low)} of the lost writes should have survived`;
}

/** Describes the writes that got no reply. They do not count as lost, because they may never have been applied. */
function describeUnansweredWrites({ measurements: { writes } }: DrillResult): string {
  const { unknown, unknownKept } = writes;
  const appliedNote = unknownKept === null ? "" : `, of which ${count(unknownKept)} took effect`;
  return `${count(unknown)} got no reply${unknown === 0 ? "" : `${appliedNote}. These never count as lost`}`;
}

function describeLoadPhase({ checks, failedShare, medianMs, p95Ms, requests }: LoadPhase): string {
  if (requests === 0) return "no request";
  return [
    `${count(requests)} requests`,
    `${formatPercent(failedShare ?? 0)} failed`,
    ...(medianMs === null || p95Ms === null ? [] : [`median ${medianMs.toFixed(1)} ms, p95 ${p95Ms.toFixed(1)} ms`]),
    ...checks.map(({ name, passedShare }) => `${name}: ${formatPercent(passedShare)}`),
  ].join(", ");
}

/** Formats a fraction as a percentage. Shows 0 % and 100 % only if they are exact. */
function formatPercent(share: number): string {
  const text = (share * 100).toFixed(1);
  if (text === "0.0" && share > 0) return "< 0.1 %";
  if (text === "100.0" && share < 1) return "> 99.9 %";
  return `${text.replace(/\.0$/, "")} %`;
}

function describeSlowestSteps({ runbook }: DrillResult): string {
  const timedSteps = (runbook?.steps ?? []).flatMap((step) => {
    const durationMs = stepDurationMs(step);
    return durationMs === null || step.part === "preparation" ? [] : [{ ...step, durationMs }];
  });
  const slowestSteps = timedSteps.toSorted((a, b) => b.durationMs - a.durationMs).slice(0, MAX_SLOWEST_STEPS_SHOWN);
  return slowestSteps.length === 0
    ? "no step ran"
    : slowestSteps.map(({ durationMs, id, line }) => `${id} (line ${line}) ${seconds(durationMs)}`).join("; ");
}
