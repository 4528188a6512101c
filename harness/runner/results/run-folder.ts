/** Run folders: ids, creation, file names and atomic writes. */
import { randomBytes, randomInt } from "node:crypto";
import { globSync, lstatSync, mkdirSync, renameSync, rmdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { DrillError, messageOf, namesIn, tryOr } from "../../core/index.ts";

export const LEDGER_FILE = "ledger.ndjson";
export const REPORT_FILE = "report.html";
/** The page of Allure's site, in the folder of a run or a suite. */
export const ALLURE_PAGE = "allure-report/index.html";
export const RESULT_FILE = "result.json";
/** The summary of a finished or skipped run. */
export const RECORD_FILE = "record.json";
export const LOST_KEYS_FILE = "lost-keys.txt";
export const EVIDENCE_FOLDER = "evidence";
/** The file with the combined verdict of several runs. Its folder, `suite-...`, is next to the run folders. */
export const SUITE_FILE = "suite.json";
/** The stdout and stderr of the child process that runs the drill. The file is absent if there was no output. */
export const WORKER_LOG_FILE = "evidence/worker.log";

/** The report folders that this process has made. In the image, it gives them to the user. */
export const createdRunFolders: string[] = [];

/**
 * Creates a report folder in `outDir`, and `outDir` if needed. Only the owner can read it, as it holds runbook output.
 * @returns the folder's path, and `undo`, which the caller uses to remove the folder if the run never starts.
 * @throws DrillError `environment` if it cannot be created.
 */
export function makeRunFolder(outDir: string, name: string): { readonly runDir: string; undo(): void } {
  const runDir = join(outDir, name);
  try {
    const firstCreatedDir = mkdirSync(outDir, { recursive: true });
    mkdirSync(runDir, { mode: 0o700 });
    createdRunFolders.push(runDir);
    return { runDir, undo: () => removeRunFolder(runDir, firstCreatedDir === undefined ? null : outDir) };
  } catch (error) {
    const message = `Cannot make the report folder ${runDir}: ${messageOf(error)}. Choose another one with --out.`;
    throw new DrillError("environment", "make run folder", message);
  }
}

/** Removes a run's folder, and also `createdOutDir` unless another run is using it by now. */
function removeRunFolder(runDir: string, createdOutDir: string | null): void {
  rmSync(runDir, { recursive: true, force: true });
  // rmdir fails if the folder is not empty, which leaves it in place.
  if (createdOutDir !== null) tryOr(() => rmdirSync(createdOutDir), undefined);
}

/** `rto --sizes` keeps its runs in a folder of their own, whose name begins like this. */
export const SIZES_FOLDER_PREFIX = "sizes-";

/** The folders of the runs in `outDir` and of those of `rto --sizes`, by their paths from `outDir`. */
export function listRunFolders(outDir: string): readonly string[] {
  const names = namesIn(outDir);
  const runsOfSizes = names
    .filter((name) => name.startsWith(SIZES_FOLDER_PREFIX))
    .flatMap((series) =>
      namesIn(join(outDir, series))
        .filter(isRunId)
        .map((runId) => `${series}/${runId}`),
    );

  return [...names.filter(isRunId), ...runsOfSizes];
}

/** Lists the files that back a run's verdict, by their paths from its folder. Leaves out symlinks. */
export function listEvidence(runDir: string): readonly string[] {
  const logs = globSync(`${EVIDENCE_FOLDER}/**`, { cwd: runDir }).toSorted();
  const paths = [RESULT_FILE, LEDGER_FILE, `${LEDGER_FILE}.gz`, LOST_KEYS_FILE, ...logs];
  return paths.filter((path) => lstatSync(join(runDir, path), { throwIfNoEntry: false })?.isFile());
}

/** Writes a file atomically. On failure the old file stays. */
export function writeAtomically(file: string, text: string, mode = 0o666): void {
  const tempFile = `${file}.${process.pid}.part`;
  try {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(tempFile, text, { mode });
    renameSync(tempFile, file);
  } catch (error) {
    rmSync(tempFile, { force: true });
    throw new DrillError("environment", "write result", `${file} could not be written: ${messageOf(error)}`);
  }
}

const RUN_SUFFIX_COUNT = 0x1_0000;
/** This counts up from a random start, so that parallel runs of one drill never get the same id. */
let lastRunSuffix = randomInt(RUN_SUFFIX_COUNT);

/** A new run id, e.g. `20261121T160501Z-etcd-quorum-loss-a1b2`. Ids sort by time. */
export function newRunId(drillId: string, now: Date = new Date()): string {
  lastRunSuffix = (lastRunSuffix + 1) % RUN_SUFFIX_COUNT;
  return runIdOf(drillId, now, lastRunSuffix.toString(16).padStart(4, "0"));
}

/** @param suffix four hexadecimal digits, which tell apart the runs that start in the same second. */
export function runIdOf(drillId: string, start: Date, suffix: string): string {
  return `${formatTimestamp(start)}-${drillId}-${suffix}`;
}

/** A new id for a suite (several runs with one verdict), e.g. `suite-20261121T160501Z-a1b2`. Never like a run id. */
export function newSuiteId(): string {
  return `suite-${formatTimestamp(new Date())}-${randomBytes(2).toString("hex")}`;
}

function formatTimestamp(now: Date): string {
  return now.toISOString().replace(/\.\d+/, "").replaceAll(/[-:]/g, "");
}

/** Whether a folder's name is one that `newRunId` makes. */
export function isRunId(name: string): boolean {
  return /^\d{8}T\d{6}Z-[a-z0-9]+([.-][a-z0-9]+)*-[0-9a-f]{4}$/.test(name);
}

/** The timestamp in a folder name such as `suite-20261121T160501Z-a1b2`, or undefined for other names. */
export function suiteTimestamp(name: string): string | undefined {
  return /^suite-(\d{8}T\d{6}Z)-[0-9a-f]{4}$/.exec(name)?.[1];
}

/** Formats the time `agoMs` milliseconds ago like the timestamp at the start of a run id. */
export function runIdTimestampAgo(agoMs: number): string {
  return formatTimestamp(new Date(Date.now() - agoMs));
}
