/** `history`: appends new runs to the history and says whether the project is ready. */
import { existsSync, globSync, readFileSync, statSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { badInput, messageOf, namesIn, PROGRAM } from "../../core/index.ts";
import {
  answerOf,
  DEFAULT_MAX_AGE_MS,
  renderHistoryPage,
  renderMetrics,
  type Answer,
  type HistoryLinks,
  type ProjectDrill,
} from "../../analysis/history/index.ts";
import { RUN_RECORD, type RunRecord } from "../../analysis/judge/index.ts";
import { listProjectScenarios } from "../affected/select.ts";
import { historyDir } from "../load/catalogue.ts";
import { readScenarios } from "../load/read-scenarios.ts";
import { judgeStoredRun } from "./stored-run.ts";
import {
  ALLURE_PAGE,
  LEDGER_FILE,
  listRunFolders,
  RECORD_FILE,
  REPORT_FILE,
  RESULT_FILE,
  suiteTimestamp,
  writeAtomically,
} from "./run-folder.ts";
import { recordOf } from "./record.ts";
import { readJsonOrNull } from "./past-runs.ts";
import { listUnstartedRuns } from "./unstarted-runs.ts";

/** A run without a result was killed if its ledger has been silent for this long. It may have run on another host. */
const SILENCE_MS = 15 * 60_000;

/** Reads the record of every run in the project's history. @throws DrillError `usage` if a record is damaged. */
function readHistory(cwd: string): RunRecord[] {
  const dir = historyDir(cwd);
  return globSync("*/*.json", { cwd: dir }).map((file) => {
    try {
      return RUN_RECORD.parse(JSON.parse(readFileSync(join(dir, file), "utf8")));
    } catch {
      throw badInput(`${join(dir, file)} is not the record of a run. Restore it or remove it.`);
    }
  });
}

interface HistoryOptions {
  readonly out: string;
  readonly cwd: string;
  /** A drill whose last run is older is stale. */
  readonly maxAgeMs?: number | undefined;
  /** Is told of each run that was left out. */
  readonly note: (text: string) => void;
}

interface HistoryUpdate {
  readonly answer: Answer;
  readonly addedCount: number;
  readonly totalCount: number;
  readonly hasUnreadableRun: boolean;
}

/** Appends new runs to the history, leaving existing records unchanged. Writes history.html and metrics.prom to `out`. */
export async function updateHistory(options: HistoryOptions): Promise<HistoryUpdate> {
  const { cwd, maxAgeMs = DEFAULT_MAX_AGE_MS, note, out } = options;
  const outDir = resolve(cwd, out);
  const records = readHistory(cwd);
  const earlierCount = records.length;

  records.push(...addUnstartedRuns(outDir, cwd));
  const recordedRunIds = new Set(records.map(({ runId }) => runId));
  const newFolders = listRunFolders(outDir).filter((folder) => !recordedRunIds.has(basename(folder)));

  let hasUnreadableRun = false;
  for (const folder of newFolders) {
    try {
      const record = await addRun(folder, options);
      if (record !== undefined) records.push(record);
    } catch (error) {
      note(`drillbook: ${folder} was not added: ${messageOf(error)}`);
      hasUnreadableRun ||= !mayHaveJustStarted(join(outDir, folder));
    }
  }

  const project = await readProject(cwd);
  if (records.length === 0 && project.length === 0) {
    throw badInput(`There are no runs in ${out} or ${historyDir(cwd)}. Start with: ${PROGRAM} run DRILL`);
  }

  const answer = answerOf(records, project, { now: new Date(), maxAgeMs });
  // history.html quotes findings, so only its owner may read it. metrics.prom must be readable by other users.
  writeAtomically(join(outDir, "history.html"), renderHistoryPage(answer, findLinks(outDir)), 0o600);
  writeAtomically(join(outDir, "metrics.prom"), await renderMetrics(answer.trends));

  return { answer, addedCount: records.length - earlierCount, totalCount: records.length, hasUnreadableRun };
}

/** Lists the drills that the nightly job would run. */
async function readProject(cwd: string): Promise<readonly ProjectDrill[]> {
  const drills = await readScenarios(listProjectScenarios(cwd).map((entry) => ({ ...entry, coverageFrom: cwd })));
  return drills.map(({ coverage, id }) => ({ id, ...coverage }));
}

/** Without these, a drill that could not run tonight would show last night's pass. Returns the new ones. */
function addUnstartedRuns(outDir: string, cwd: string): readonly RunRecord[] {
  const added: RunRecord[] = [];

  for (const { name, record } of listUnstartedRuns(outDir)) {
    if (existsSync(recordFileOf(record, name, cwd))) continue;

    saveRecord(record, name, cwd);
    added.push(record);
  }
  return added;
}

function recordFileOf({ drillId }: RunRecord, name: string, cwd: string): string {
  return join(historyDir(cwd), drillId, `${name}.json`);
}

function saveRecord(record: RunRecord, name: string, cwd: string): void {
  writeAtomically(recordFileOf(record, name, cwd), `${JSON.stringify(record, null, 2)}\n`);
}

/** The history outlives the runs' folders, so only some of its runs have a report. */
function findLinks(outDir: string): HistoryLinks {
  const hasFile = (file: string) => (folder: string) => existsSync(join(outDir, folder, file));
  const foldersWithReport = listRunFolders(outDir).filter(hasFile(REPORT_FILE));
  const reportByRunId = new Map(foldersWithReport.map((folder) => [basename(folder), `${folder}/${REPORT_FILE}`]));

  const foldersWithAllure = namesIn(outDir).filter(hasFile(ALLURE_PAGE));
  const [latest] = foldersWithAllure.toSorted((a, b) => startOf(b).localeCompare(startOf(a)));
  return { reportByRunId, allurePage: latest && `${latest}/${ALLURE_PAGE}` };
}

/** A run's id begins with its time. */
function startOf(folder: string): string {
  return suiteTimestamp(folder) ?? folder;
}

/** Returns undefined for a run that did not start, is an experiment, a practice or a recording, or may still be running. */
async function addRun(folder: string, { cwd, note, out }: HistoryOptions): Promise<RunRecord | undefined> {
  const runId = basename(folder);
  const runDir = resolve(cwd, out, folder);
  const wasFinished = isFinished(runDir);
  if (!wasFinished && !existsSync(join(runDir, LEDGER_FILE))) return undefined;

  // An experiment never enters the history, so it would be judged again each time.
  const { control = "none" } = readJsonOrNull<RunRecord>(join(runDir, RECORD_FILE)) ?? {};
  if (control !== "none") return undefined;

  const { ledger, result } = await judgeStoredRun(runDir);
  if (result.control !== "none" || ledger.header.isPractice || result.isRecording) return undefined;

  const lastEntryMs = Date.parse(result.startedAt) + (ledger.entries.at(-1)?.atMs ?? 0);
  if (!wasFinished && Date.now() - lastEntryMs < SILENCE_MS) {
    note(`${runId} has no result yet. If it was killed, run: ${PROGRAM} report ${join(out, folder)}`);
    return undefined;
  }

  const record = recordOf({ ledger, result });
  if (record.runId !== runId || !runId.includes(record.drillId)) {
    throw new Error(`its ledger is that of ${record.runId}.`);
  }

  saveRecord(record, runId, cwd);
  return record;
}

function isFinished(runDir: string): boolean {
  return existsSync(join(runDir, RESULT_FILE)) || existsSync(join(runDir, `${LEDGER_FILE}.gz`));
}

/** The ledger of such a run may have no header yet. */
function mayHaveJustStarted(runDir: string): boolean {
  return !isFinished(runDir) && Date.now() - statSync(join(runDir, LEDGER_FILE)).mtimeMs <= SILENCE_MS;
}
