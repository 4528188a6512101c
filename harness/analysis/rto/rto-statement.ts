/** The RTO statement: what a series of runs has shown, and under which conditions. */
import { formatAge, formatBytes, listOf, plural, unique } from "../../core/index.ts";
import {
  alertAndRunbookMs,
  figuresOf,
  isAboutLostData,
  mayDiscard,
  outcomeWithoutOwnRto,
  runRecord,
  totalOmittedMs,
  type Concession,
  type DrillResult,
  type Loss,
} from "../judge/index.ts";
import type { LedgerHeader, RunbookRecord } from "../../ledger/index.ts";
import {
  count,
  describeData,
  describeRpo,
  describeSmallerDatabase,
  originOf,
  summarizeConcessions,
} from "../report/index.ts";
import { formatDuration, formatMeasured } from "./durations.ts";
import {
  assumedMs,
  decideRto,
  isOverdue,
  measuredRecoveryMs,
  runsNeeded,
  classifyRun,
  totalRecoveryMs,
  type RtoClaim,
  type RtoDecision,
  type Classification,
} from "./rto.ts";
import { medianWithCi } from "../statistics/index.ts";

export type StatementRow = readonly [label: string, value: string];

export interface RtoRun {
  readonly header: LedgerHeader;
  readonly result: DrillResult;
  /** What the run tolerated, simulated or did not test, as in its report. */
  readonly caveats: readonly StatementRow[];
  readonly concessions: readonly Concession[];
}

export interface ListedRun extends RtoRun {
  /** `repeated`: the run was interrupted before the objective had passed, and `--resume` started it again. */
  readonly classification: Classification | "repeated";
}

export interface RtoStatement {
  readonly outcome: RtoDecision["outcome"];
  /** The result in one sentence. */
  readonly headline: string;
  /** The drill's title, which names the disaster. */
  readonly scenario: string;
  /** The day or days of the runs. */
  readonly dates: string;
  /** What was tested: the amount of data, the commit, the runbook and its plan. */
  readonly inputs: readonly StatementRow[];
  /** Paragraphs on the result, its conditions, and its confidence. */
  readonly summary: readonly string[];
  /** What the runs that met the objective have allowed, tolerated or skipped. */
  readonly concessions: readonly string[];
  readonly measured: readonly StatementRow[];
  readonly assumed: readonly StatementRow[];
  readonly conditions: readonly StatementRow[];
  readonly runs: readonly ListedRun[];
}

const DATE_FORMAT = new Intl.DateTimeFormat("en-GB", { dateStyle: "long", timeZone: "UTC" });

/** The statement does not depend on the order of the runs, or on the shards that they came from. */
export function rtoStatement(unsortedRuns: readonly RtoRun[], claim: RtoClaim): RtoStatement {
  const runs = listRuns(unsortedRuns, claim);
  const countedRuns = runs.filter(({ classification }) => classification !== "repeated");
  const validRuns = runs.filter(({ classification }) => classification === "met" || classification === "missed");
  const successes = runs.filter(({ classification }) => classification === "met");
  const example = validRuns[0] ?? countedRuns[0];
  if (example === undefined) throw new RangeError("a statement needs a run");

  const results = countedRuns.map(({ result }) => result);
  const validResults = validRuns.map(({ result }) => result);
  const recoveries = validResults.filter((result) => Number.isFinite(measuredRecoveryMs(result)));
  const decision = decideRto(results, claim);

  const headline = decision.hasFailedBeforeFault
    ? "The runbook failed before the fault was injected, so the RTO could not be tested."
    : describeShare(decision, claim);
  const paragraphs = decision.hasFailedBeforeFault
    ? []
    : [
        [...describeMisses(runs), ...describeOtherRuns(decision), ...describeSlowest(recoveries, validResults.length)],
        [
          describeSetup(example),
          ...describeSmallerDatabase(example.header.spec, validResults),
          ...describeLosses(example.result, validResults),
          ...describeBackup(results),
        ],
        describeConfidence(decision, claim),
      ];

  return {
    outcome: decision.outcome,
    headline,
    scenario: example.result.title,
    dates: describeDates(results),
    inputs: [["Data", describeTestedData(example.result, results)], ...versionRows(countedRuns)],
    summary: paragraphs.map((sentences) => sentences.join(" ")),
    concessions: summarizeConcessions(successes.map(({ concessions }) => concessions)),
    measured: measuredRows(recoveries),
    assumed: assumedRows(example.result),
    conditions: [
      ...conditionRows(example),
      ["Hosts", describeHosts(results)],
      ["Runs at once", describeJobs(countedRuns)],
    ],
    runs,
  };
}

function listRuns(runs: readonly RtoRun[], { objectiveMs }: RtoClaim): readonly ListedRun[] {
  const repeatedRunIds = new Set(runs.flatMap(({ header }) => header.earlierAttempts ?? []));
  const isDropped = (result: DrillResult): boolean =>
    repeatedRunIds.has(result.runId) && mayDiscard(result) && !isOverdue(result, objectiveMs);

  return runs
    .toSorted(({ result: a }, { result: b }) => a.seed - b.seed || a.runId.localeCompare(b.runId))
    .map((run) => ({
      ...run,
      classification: isDropped(run.result) ? "repeated" : classifyRun(run.result, objectiveMs),
    }));
}

function describeDates(results: readonly DrillResult[]): string {
  const startsMs = results.map(({ startedAt }) => Date.parse(startedAt));
  const days = [Math.min(...startsMs), Math.max(...startsMs)].map((ms) => DATE_FORMAT.format(ms));
  return unique(days).join(" to ");
}

function describeShare({ tally }: RtoDecision, { objectiveMs }: RtoClaim): string {
  const { met, missed, slow } = tally;
  const sampleSize = met + missed + slow;
  if (sampleSize === 0) return "No test recovery gave a reliable result.";

  const share = met === sampleSize && met > 1 ? `All ${met}` : `${met} of ${sampleSize}`;
  return `${share} test recoveries met the RTO of ${formatDuration(objectiveMs)}.`;
}

/** Counts the runs that missed the objective by their reason, e.g. "1 lost data, and 2 took too long." */
function describeMisses(runs: readonly ListedRun[]): readonly string[] {
  const misses = runs.filter(({ classification }) => classification === "missed");
  const missesByReason = Map.groupBy(misses, ({ result }) => describeMiss(result));

  const counts = [...missesByReason].map(([reason, { length }]) => `${length} ${reason}`);
  return counts.length === 0 ? [] : [`${listOf(counts)}.`];
}

/** Why a run counts against the objective, in the past tense. */
export function describeMiss(result: DrillResult): string {
  const failures = result.findings.filter(({ outcome }) => outcome === "failed");
  if (failures.some(isAboutLostData)) return "lost data";
  if (result.stop !== undefined) return "stopped at a failed step";
  if (figuresOf(result).recovery.state !== "recovered") return "did not recover";

  return outcomeWithoutOwnRto(result) === "failed" ? "recovered, but failed another check" : "took too long";
}

function describeOtherRuns({ tally: { invalid, slow } }: RtoDecision): readonly string[] {
  const sentences: string[] = [];
  if (slow > 0) sentences.push(`${slow} gave no reliable result, and may have missed the RTO.`);
  if (invalid > 0) sentences.push(`This excludes ${plural(invalid, "run")} without a reliable result.`);
  return sentences;
}

function describeSlowest(recoveries: readonly DrillResult[], validCount: number): readonly string[] {
  const slowest = recoveries.toSorted((a, b) => totalRecoveryMs(a) - totalRecoveryMs(b)).at(-1);
  if (slowest === undefined) return [];

  const subject = recoveries.length === validCount ? "The slowest" : "The slowest one that succeeded";
  const sentences = [`${subject} took ${formatMeasured(measuredRecoveryMs(slowest))}.`];

  if (assumedMs(slowest) > 0) {
    const total = formatMeasured(totalRecoveryMs(slowest));
    sentences.push(`With an assumed ${listOf(assumptionsOf(slowest))}, the total is ${total}.`);
  }
  if (figuresOf(slowest).conditions.newClusterMs !== undefined) {
    sentences.push("The time to create the new cluster is not counted.");
  }
  if (slowest.assumedReactionMs === null) {
    sentences.push("This does not include the time that the on-call engineer needs to respond.");
  }
  return sentences;
}

/** Describes each part of `assumedMs`. */
function assumptionsOf(result: DrillResult): readonly string[] {
  const assumptions: string[] = [];
  if (result.assumedReactionMs !== null) {
    assumptions.push(`${formatDuration(result.assumedReactionMs)} for the on-call engineer to respond`);
  }

  const omittedMs = totalOmittedMs(result);
  if (omittedMs > 0) assumptions.push(`${formatDuration(omittedMs)} for waits that the simulation omits`);
  return assumptions;
}

function describeTestedData(example: DrillResult, results: readonly DrillResult[]): string {
  const { startBackup } = example;
  const sizes = results.flatMap((run) => figuresOf(run).conditions.dataBytes ?? []);
  const size = sizes.length === 0 ? "an unknown amount" : formatBytes(medianWithCi(sizes).median);
  const origin = startBackup === undefined ? "test data" : `data from ${startBackup.file}`;

  return `${size} of ${origin} in ${figuresOf(example).storeName}`;
}

/** Has a row for each version, because the project may change between two runs. */
function versionRows(runs: readonly RtoRun[]): readonly StatementRow[] {
  const valuesByLabel = {
    Commit: runs.map(({ header, result }) => originOf({ header }, result).commit ?? "not recorded"),
    Runbook: runs.map(({ header }) => describeRunbook(header)),
    Plan: runs.flatMap(({ header }) => header.runbook?.plan ?? []).map(describeFile),
  };

  return Object.entries(valuesByLabel).flatMap(([label, values]) =>
    unique(values).map((value): StatementRow => [label, value]),
  );
}

function describeSetup({ header, result }: RtoRun): string {
  const { application } = figuresOf(result);
  const setup = header.spec.hasOwnSite
    ? "The test machines had the configuration from your site."
    : "The tests used Drillbook's default machines, not a copy of production.";

  if (application?.back === undefined) return setup;

  return `${setup} After the first recovery, ${application.name} had ${plural(application.back.rows, "row")}.`;
}

/** An application can keep all its data while the cluster's store loses writes, and the other way round. */
function describeLosses(example: DrillResult, results: readonly DrillResult[]): readonly string[] {
  const { application, storeLoss } = figuresOf(example);
  const figures = results.map(figuresOf);
  const rpo = describeRpo(example);

  const applicationLosses = figures.flatMap((run) => run.application?.loss ?? []);
  const storeLosses = figures.flatMap((run) => run.storeLoss ?? []);
  return [
    ...(application === undefined ? [] : describeLoss(application.name, applicationLosses, rpo)),
    ...(storeLoss === undefined ? [] : describeLoss(storeLoss.name, storeLosses, rpo)),
  ];
}

/** The longest span and the highest count may come from different runs. */
function describeWorstLoss(losses: readonly Loss[], rpo: string): string {
  const mostWrites = plural(Math.max(...losses.map(({ lost = 0 }) => lost)), "acknowledged write");
  const spansMs = losses.map(({ spanMs }) => spanMs);
  if (!spansMs.every((spanMs) => spanMs !== undefined)) return `up to ${mostWrites} per run (${rpo})`;

  return `up to ${formatMeasured(Math.max(...spansMs))} of data per run (${rpo}; up to ${mostWrites})`;
}

function describeLoss(name: string, losses: readonly Loss[], rpo: string): readonly string[] {
  if (losses.length === 0) return [];

  const actualLosses = losses.filter(({ lost = 0 }) => lost > 0);
  const unmeasuredCount = losses.filter(({ isLowerBound, lost }) => lost === undefined || isLowerBound).length;

  const sentences: string[] = [];
  if (actualLosses.length > 0) sentences.push(`In these tests, ${name} lost ${describeWorstLoss(actualLosses, rpo)}.`);
  if (unmeasuredCount > 0) {
    sentences.push(`Data loss in ${name} could not be fully measured in ${plural(unmeasuredCount, "run")}.`);
  }

  return sentences.length > 0 ? sentences : [`No acknowledged test write to ${name} was lost (${rpo}).`];
}

function describeBackup(results: readonly DrillResult[]): readonly string[] {
  const agesMs = results.flatMap((result) => figuresOf(result).conditions.backupAgeMs ?? []);
  if (agesMs.length === 0) return [];

  const age = formatAge(Math.max(...agesMs));
  return [`Each test took its own backup, up to ${age} before the fault. The backup schedule was not tested.`];
}

function describeConfidence({ outcome }: RtoDecision, { percentile, runs }: RtoClaim): readonly string[] {
  const claim = `${percentile}% of such recoveries meet the RTO`;
  if (outcome === "failed") return [`These runs show, with 95% confidence, that fewer than ${claim}.`];
  if (outcome === "inconclusive") {
    return [`These runs neither prove nor refute that ${claim}. ${runs} runs were planned.`];
  }

  const sentences = [`These runs show, with 95% confidence, that at least ${claim}.`];
  if (runs < runsNeeded(95)) sentences.push(`The same claim for 95% of recoveries requires ${runsNeeded(95)} runs.`);
  return sentences;
}

function measuredRows(recoveries: readonly DrillResult[]): readonly StatementRow[] {
  const parts = recoveries.map(alertAndRunbookMs);
  const timesByLabel = {
    "Recovery time": recoveries.map(measuredRecoveryMs),
    "Time to detect": parts.flatMap(({ alertWaitMs }) => alertWaitMs ?? []),
    "Runbook until recovery": parts.flatMap(({ runbookMs }) => runbookMs ?? []),
    "Fault to end of runbook": parts.flatMap(({ runbookEndMs }) => runbookEndMs ?? []),
  };

  const rows: StatementRow[] = [];
  for (const [label, timesMs] of Object.entries(timesByLabel)) {
    if (timesMs.length === 0) continue;
    rows.push([
      label,
      `median ${formatMeasured(medianWithCi(timesMs).median)}, slowest ${formatMeasured(Math.max(...timesMs))}`,
    ]);
  }

  const noisyCount = recoveries.filter((result) => runRecord(result).isTimeDisturbed).length;
  if (noisyCount > 0) rows.push(["Busy host", `may have slowed down ${plural(noisyCount, "run")}`]);
  return rows;
}

function assumedRows(result: DrillResult): readonly StatementRow[] {
  return [["Assumed time", listOf(assumptionsOf(result)) || "none"]];
}

function conditionRows({ header, result }: RtoRun): readonly StatementRow[] {
  const { drillId, environment, fault } = result;
  const { application, mainLoss } = figuresOf(result);
  const record = runRecord(result);

  const start = header.spec.replacesCluster ? "when the new cluster is ready" : "the fault";
  const applicationClause = application ? `, and ${application.name} accepts writes and has its data` : "";
  const simulated = ["the machines and their network, on one host per run", "the monitoring alert", "the operator"];
  const writeCount = count(mainLoss.acknowledged);

  return [
    ["Drill", drillId],
    ["Fault", fault.effect],
    ["Period measured", `from ${start} until the cluster is healthy again${applicationClause}`],
    ["Environment", `${record.programs}; machines in ${environment.isolation}; Drillbook ${environment.drillbook}`],
    ["Data in the first run", `${describeData(record)}; ${writeCount} acknowledged writes`],
    ["Simulated", [...simulated, ...(header.spec.standIns ?? [])].join("; ")],
  ];
}

function describeRunbook({ runbook }: LedgerHeader): string {
  if (runbook === null) return "none, because the cluster recovers by itself";

  const exceptions = unique((runbook.plan?.exceptions ?? []).map(({ how, line }) => `line ${line} was ${how}`));
  return [describeFile(runbook), ...exceptions].join("; ");
}

function describeFile({ file, sha256 }: Pick<RunbookRecord, "file" | "sha256">): string {
  return `${file} (SHA-256 ${sha256})`;
}

function describeHosts(results: readonly DrillResult[]): string {
  const resultsByHardware = Map.groupBy(results, ({ environment: { arch, cpus, memoryBytes, os } }) =>
    [os, arch, plural(cpus, "CPU"), `${Math.round(memoryBytes / 2 ** 30)} GiB`].join(", "),
  );

  return [...resultsByHardware]
    .map(([hardware, group]) => `${listOf(group.map(hostOf).sort())} (${hardware})`)
    .join("; ");
}

/** Shards, and a shard that was resumed, may have had different values of `--jobs`. */
function describeJobs(runs: readonly RtoRun[]): string {
  const runsByJobs = Map.groupBy(runs, ({ header }) => header.jobs ?? 1);

  return [...runsByJobs]
    .toSorted(([a], [b]) => a - b)
    .map(([jobs, { length }]) => {
      const description = jobs === 1 ? "1 per host" : `up to ${jobs} per host`;
      return runsByJobs.size === 1 ? description : `${description} (${plural(length, "run")})`;
    })
    .join("; ");
}

export function hostOf({ environment }: DrillResult): string {
  return environment.host ?? "an unnamed host";
}
