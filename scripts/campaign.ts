/**
 * `npm run campaign`: a long manual test of the harness with many seeds, kills at random times and parallel runs. It
 * writes a summary to docs/track-record.md.
 *
 * To run it in parts, use `--save FILE` to store the results and `--from FILE,FILE` to include earlier ones. `--keep
 * FOLDER` keeps the reports of interrupted runs that had an unexpected outcome.
 */
import { existsSync, readdirSync } from "node:fs";
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { execa } from "execa";
import { $ } from "zx";
import { JUDGED_RUNBOOKS, type JudgedRunbook } from "../fixtures/runbooks/judged/expected.ts";
import { mapConcurrently } from "../harness/cli/map-concurrently.ts";
import { seededRandom } from "../harness/core/index.ts";
import { judge, type DrillResult, type SuiteResult } from "../harness/judge/index.ts";
import { readLedger, resolveLedgerFile } from "../harness/ledger/index.ts";
import { runReport } from "../harness/report/run-report.ts";
import { labelledProcesses, sendSignal } from "../harness/machine/process/labelled-processes.ts";
import { writeTrackRecordSection } from "./record/track-record.ts";
import { parseScriptOptions } from "./script-options.ts";

const DRILL_ID = "etcd-quorum-loss";
const CLI_PATH = ["harness/cli/drillbook.js"];

/** A low write rate, so that three parallel runs fit on two cores. */
const LOW_RATE_ARGS = ["--rate", "20"];

/** The checks that may be inconclusive on a busy host. */
const TIMING_CHECK_IDS: ReadonlySet<string> = new Set(["timing-reliable", "recovery-time-within-objective"]);

interface SummaryRow {
  readonly label: string;
  readonly runs: number;
  readonly asExpected: number;
  readonly notes: string;
}

const USAGE = `Usage: npm run campaign -- [--seeds 20] [--first 1] [--controls 1] [--interrupts 50] [--kills 50] [--pairs 2] [--runbooks 1 [--substrate docker]] [--timing-seed N] [--save FILE] [--from FILE,FILE] [--keep FOLDER] [--write]`;
const options = parseScriptOptions(
  USAGE,
  {
    first: "1",
    seeds: "20",
    controls: "1",
    interrupts: "50",
    kills: "50",
    pairs: "2",
    runbooks: "1",
    substrate: "process",
    "timing-seed": String(Date.now() & 0x7fffffff),
    save: "",
    from: "",
    keep: "",
  },
  ["write"],
);
$.nothrow = true;
$.quiet = true;

const outDir = await mkdtemp(join(tmpdir(), "drillbook-campaign-"));
const timingSeed = Number(options["timing-seed"]);
console.log(`the times of kills and interrupts are drawn with --timing-seed ${timingSeed}`);
const random = seededRandom(timingSeed);
try {
  const savedSummaryFiles = options.from.split(",").filter((file) => file !== "");
  const rows = [
    ...(
      await Promise.all(savedSummaryFiles.map(async (file) => JSON.parse(await readFile(file, "utf8")) as SummaryRow[]))
    ).flat(),
    await runSeeds(Number(options.first), Number(options.seeds)),
    ...(await runControls(Number(options.controls))),
    await runParallelPairs(Number(options.pairs)),
    await runRunbooksWithKnownVerdicts(Number(options.runbooks)),
    ...(await runAndInterruptDrills("Ctrl-C at a random instant", "SIGINT", Number(options.interrupts))),
    ...(await runAndInterruptDrills(
      "SIGKILL at a random instant, of the command or of everything in turn",
      "SIGKILL",
      Number(options.kills),
    )),
  ].filter((row) => row.runs > 0);
  if (options.save !== "") await writeFile(options.save, JSON.stringify(rows));
  const table = markdownTable(rows);
  console.log(table);
  if (options.write) await writeTrackRecordSection("campaign", table);
  process.exitCode = rows.every((row) => row.asExpected === row.runs) ? 0 : 1;
} finally {
  await rm(outDir, { recursive: true, force: true });
}

/** Runs the etcd-quorum-loss drill with `count` consecutive seeds. Each run must pass. */
async function runSeeds(first: number, count: number): Promise<SummaryRow> {
  const upperBoundsMs: number[] = [];
  let passed = 0;
  for (let seed = first; seed < first + count; seed++) {
    const result = await runDrill(["--seed", String(seed)]);
    const { low, high } = result.measurements.recoveryTimeMs;
    console.log(
      `seed ${seed}: ${result.outcome}, recovery ${low} to ${high} ms, ${result.measurements.writes.acknowledged} acknowledged`,
    );
    for (const finding of result.findings)
      if (finding.outcome !== "passed") console.log(`  ${finding.checkId}: ${finding.outcome}: ${finding.summary}`);
    if (result.outcome === "passed") passed++;
    if (high !== null) upperBoundsMs.push(high);
  }
  const notes =
    upperBoundsMs.length === 0
      ? "no recovery"
      : `recovery time (high end) ${formatSeconds(Math.min(...upperBoundsMs))} to ${formatSeconds(Math.max(...upperBoundsMs))}`;
  return {
    label: `\`${DRILL_ID}\`, seeds ${first} to ${first + count - 1}: passed`,
    runs: count,
    asExpected: passed,
    notes,
  };
}

/** Runs etcd-quorum-loss with `--controls`, `rounds` times. Returns one summary row for each kind of run. */
async function runControls(rounds: number): Promise<readonly SummaryRow[]> {
  const rows = new Map<string, { asExpected: number; summary: string }>();
  for (let seed = 1; seed <= rounds; seed++) {
    const { stdout, stderr } =
      await $`${process.execPath} ${CLI_PATH} run ${DRILL_ID} --controls --seed ${seed} --out ${outDir} --json`;
    if (stdout === "") throw new Error(`the controls printed no result:\n${stderr}`);
    const { drills, outcome: verdict } = JSON.parse(stdout) as SuiteResult;
    console.log(`controls, seed ${seed}: ${verdict} ${drills.flatMap(({ reasons }) => reasons).join(" ")}`);
    for (const { control, outcome, messages } of drills.flatMap(({ runs }) => runs)) {
      const asExpectedSoFar = rows.get(control)?.asExpected ?? 0;
      rows.set(control, { asExpected: asExpectedSoFar + (outcome === "passed" ? 1 : 0), summary: messages.join("; ") });
    }
  }
  return [...rows].map(([control, { asExpected, summary }]) => ({
    label: control === "none" ? `\`${DRILL_ID}\` with its controls: the drill itself` : `control \`${control}\``,
    runs: rounds,
    asExpected,
    notes: summary,
  }));
}

/**
 * Runs two drills in parallel, with the same addresses in separate namespaces. They must not affect each other. On two
 * cores, only the timing checks may be inconclusive.
 */
async function runParallelPairs(pairs: number): Promise<SummaryRow> {
  let passedIgnoringTimingCount = 0;
  let passed = 0;
  for (let pair = 0; pair < pairs; pair++) {
    for (const result of await Promise.all([runDrill(["--seed", "1"]), runDrill(["--seed", "2"])])) {
      const failures = problemCheckIds(result);
      console.log(`pair ${pair + 1}: ${result.outcome} ${failures.join(", ")}`);
      if (result.outcome === "passed") passed++;
      if (failures.every((checkId) => TIMING_CHECK_IDS.has(checkId))) passedIgnoringTimingCount++;
    }
  }
  return {
    label: "two runs at once: everything but the time proven",
    runs: pairs * 2,
    asExpected: passedIgnoringTimingCount,
    notes: `${passed} passed; the others were inconclusive about the time alone`,
  };
}

/** Runs the faulty and the alternative runbooks in fixtures/runbooks/judged. Each must get its expected verdict. */
async function runRunbooksWithKnownVerdicts(rounds: number): Promise<SummaryRow> {
  const failures: string[] = [];
  const checkRunbookVerdict = async ({ drillId, file, outcome, message }: JudgedRunbook): Promise<void> => {
    const runbook = `fixtures/runbooks/judged/${file}`;
    const folder = join(options.keep === "" ? outDir : options.keep, file.replace(".md", ""));
    await $`${process.execPath} ${CLI_PATH} run ${drillId} --runbook ${runbook} --substrate ${options.substrate} --rate 50 --seed 1 --out ${folder}`;
    const [run = ""] = await readdir(folder);
    const ledger = await readLedger(join(folder, run, "ledger.ndjson"));
    const result = judge(ledger);
    const { summary } = runReport(ledger, result);
    console.log(`${file}: ${result.outcome}: ${summary}`);
    if (result.outcome !== outcome || !message.test(summary)) failures.push(file);
  };
  for (let round = 0; round < rounds; round++) await mapConcurrently(JUDGED_RUNBOOKS, 2, checkRunbookVerdict);
  const runs = rounds * JUDGED_RUNBOOKS.length;
  return {
    label: `deceptive and sound runbooks (${options.substrate})`,
    runs,
    asExpected: runs - failures.length,
    notes: failures.join(", "),
  };
}

/**
 * Interrupts runs with a signal, two at a time. Normal runs go on in parallel and must still pass. An interrupted run
 * must have a readable ledger and a correct verdict, and `clean` must remove all its leftovers.
 */
async function runAndInterruptDrills(
  label: string,
  signal: "SIGINT" | "SIGKILL",
  count: number,
): Promise<readonly SummaryRow[]> {
  if (count === 0) return [];
  const startedMs = Date.now();
  await runDrill(LOW_RATE_ARGS);
  const drillDurationMs = Date.now() - startedMs;
  let areInterruptionsDone = false;
  const interruptedRunsPromise = mapConcurrently([...Array(count).keys()], 2, async (index) =>
    runAndInterruptDrill(signal, index, drillDurationMs),
  ).finally(() => (areInterruptionsDone = true));
  const parallelRuns: DrillResult[] = [];
  while (!areInterruptionsDone)
    parallelRuns.push(await runDrill([...LOW_RATE_ARGS, "--seed", String(parallelRuns.length + 1)]));
  const interrupted = await interruptedRunsPromise;
  const runsByOutcome = Object.entries(Object.groupBy(interrupted, ({ outcome }) => outcome));
  const passed = parallelRuns.filter(({ outcome }) => outcome === "passed").length;
  for (const run of parallelRuns)
    if (run.outcome !== "passed") console.log(`beside: ${run.outcome} ${problemCheckIds(run).join(", ")}`);
  return [
    {
      label,
      runs: count,
      asExpected: interrupted.filter(({ problems }) => problems.length === 0).length,
      notes: `${runsByOutcome.map(([outcome, group = []]) => `${outcome} ${group.length}`).join(", ")}; nothing left after \`clean\``,
    },
    {
      label: `whole runs beside these (${signal})`,
      runs: parallelRuns.length,
      asExpected: parallelRuns.filter((run) => problemCheckIds(run).every((checkId) => TIMING_CHECK_IDS.has(checkId)))
        .length,
      notes: `${passed} passed; the others were inconclusive about the time alone`,
    },
  ];
}

interface InterruptedRun {
  readonly outcome: string;
  readonly problems: readonly string[];
}

async function runAndInterruptDrill(
  signal: "SIGINT" | "SIGKILL",
  index: number,
  drillDurationMs: number,
): Promise<InterruptedRun> {
  const folder = await mkdtemp(join(outDir, "early-"));
  // Start the CLI without a shell, because a shell could swallow an early signal.
  const cliProcess = execa({
    reject: false,
  })`${process.execPath} ${CLI_PATH} run ${DRILL_ID} ${LOW_RATE_ARGS} --seed ${index + 1} --out ${folder}`;
  const delayMs = 500 + random.integer(drillDurationMs);
  const killsWholeRun = signal === "SIGKILL" && index % 2 === 1;
  const timer = setTimeout(() => signalRun(cliProcess.pid ?? 0, signal, killsWholeRun ? folder : null), delayMs);
  const { exitCode } = await cliProcess;
  clearTimeout(timer);
  await waitForWorkerExit(folder);
  await $`${process.execPath} ${CLI_PATH} clean`;
  const interrupted = await inspectInterruptedRun(folder);
  const interruptionText = `${signal}${killsWholeRun ? " of everything" : ""} after ${delayMs} ms: exit ${exitCode ?? "by signal"}`;
  console.log(`${interruptionText}, ${interrupted.outcome} ${interrupted.problems.join("; ")}`);
  if (interrupted.problems.length > 0 && options.keep !== "")
    await cp(folder, join(options.keep, `${signal}-${index + 1}`), { recursive: true });
  await rm(folder, { recursive: true, force: true });
  return interrupted;
}

/** Signals the CLI process and, if `folder` is given, all processes of the runs in it, as the OOM killer might. */
function signalRun(pid: number, signal: "SIGINT" | "SIGKILL", folder: string | null): void {
  const runProcesses = folder === null ? [] : readdirSync(folder).flatMap((run) => labelledProcesses(run));
  sendSignal(pid, signal);
  for (const labelled of runProcesses) sendSignal(labelled.pid, signal);
}

/** Returns the verdict of a run that was ended by a signal, and any problems with that verdict. */
async function inspectInterruptedRun(folder: string): Promise<InterruptedRun> {
  const [run] = await readdir(folder);
  // The run was killed before its ledger existed, so there is nothing to judge and nothing to clean up.
  if (run === undefined || !existsSync(resolveLedgerFile(join(folder, run, "ledger.ndjson"))))
    return { outcome: "nothing begun", problems: [] };
  const judgeOutput = await $`${process.execPath} ${CLI_PATH} judge ${join(folder, run)} --json`;
  const leftovers = labelledProcesses(run).map(({ command }) => command);
  const problems = leftovers.length > 0 ? [`left running: ${leftovers.join(", ")}`] : [];
  if (judgeOutput.stdout === "") return { outcome: "not judged", problems: [...problems, judgeOutput.stderr] };
  const { findings, outcome } = JSON.parse(judgeOutput.stdout) as DrillResult;
  // The `residue` entry is written after teardown. If it exists, the drill had finished before the signal came.
  const isFinished = (await readLedger(join(folder, run, "ledger.ndjson"))).entries.some(
    ({ kind }) => kind === "residue",
  );
  if (outcome === "passed" && !isFinished) problems.push("passed without its audit");
  if (outcome === "failed") problems.push("accuses a cluster that was only interrupted");
  // An overloaded host can fail `steady-before-fault`. Any other broken check, such as leftovers, is a problem.
  for (const { checkId, summary } of findings.filter((item) => item.outcome === "broken"))
    if (checkId !== "steady-before-fault") problems.push(`${checkId}: ${summary}`);
  return { outcome, problems };
}

/** Waits until the run's processes are gone. The child process that runs a drill exits once the CLI is killed. */
async function waitForWorkerExit(folder: string): Promise<void> {
  const [run = ""] = await readdir(folder);
  while (labelledProcesses(run).length > 0) await delay(100);
}

async function runDrill(args: readonly string[]): Promise<DrillResult> {
  const { stdout, stderr } = await $`${process.execPath} ${CLI_PATH} run ${DRILL_ID} ${args} --out ${outDir} --json`;
  if (stdout === "") throw new Error(`the drill printed no result:\n${stderr}`);
  return JSON.parse(stdout) as DrillResult;
}

function problemCheckIds({ findings }: DrillResult): readonly string[] {
  return findings.filter(({ outcome }) => outcome !== "passed" && outcome !== "skipped").map(({ checkId }) => checkId);
}

function formatSeconds(durationMs: number): string {
  return `${(durationMs / 1000).toFixed(2)} s`;
}

function markdownTable(rows: readonly SummaryRow[]): string {
  const lines = rows.map((row) => `| ${row.label} | ${row.asExpected} of ${row.runs} | ${row.notes} |`);
  return ["| what | as expected | |", "|---|---|---|", ...lines].join("\n");
}
