/** Run folders: creation, file names and atomic writes. */
import { mkdirSync, renameSync, rmdirSync, rmSync, statSync, type Stats, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { didYouMean, DrillError, messageOf } from "../core/index.ts";
import { storedAt } from "../ledger/index.ts";
import { pastRuns } from "./past-runs.ts";

export const LEDGER_FILE = "ledger.ndjson";
export const RESULT_FILE = "result.json";
export const LOST_KEYS_FILE = "lost-keys.txt";
export const EVIDENCE_FOLDER = "evidence";
/** The verdict over several runs, in a folder beside theirs. */
export const SUITE_FILE = "suite.json";
/** The worker's stdout and stderr. Absent if empty, as in a normal run. */
export const WORKER_LOG_FILE = "evidence/worker.log";

/** A new folder of a run or a suite; `undo` removes what was made, as long as nothing was recorded in it. */
export interface NewRunFolder {
  readonly runDir: string;
  undo(): void;
}

/**
 * Creates a run or suite folder, and `outDir` if needed. Only the owner can read it, since it holds runbook output.
 * @throws DrillError `environment` when it cannot be made or written in.
 */
export function makeRunFolder(outDir: string, name: string): NewRunFolder {
  const runDir = join(outDir, name);
  try {
    const firstMade = mkdirSync(outDir, { recursive: true });
    mkdirSync(runDir, { mode: 0o700 });
    return { runDir, undo: () => removeMade(runDir, firstMade === undefined ? null : outDir) };
  } catch (error) {
    throw new DrillError(
      "environment",
      "make run folder",
      `Cannot make the report folder ${runDir}: ${messageOf(error)}. Choose another one with --out.`,
      { cause: error },
    );
  }
}

/** Removes `outDir` only if empty, since another run may use it by now. */
function removeMade(runDir: string, madeOutDir: string | null): void {
  rmSync(runDir, { recursive: true, force: true });
  if (madeOutDir === null) return;
  try {
    rmdirSync(madeOutDir);
  } catch {
    // Not empty.
  }
}

/**
 * The folder of a stored run that was named on the command line: the folder, or its ledger file.
 * @throws DrillError `usage` when there is no ledger.
 */
export function storedRunFolder(path: string, cwd: string): string {
  const absolute = resolve(cwd, path);
  const stats = look(absolute, path);
  const folder = stats?.isFile() === true && basename(absolute, ".gz") === LEDGER_FILE ? dirname(absolute) : absolute;
  const ledger = look(storedAt(join(folder, LEDGER_FILE)), path);
  if (ledger?.isFile() === true) return folder;
  const nearest = didYouMean(
    basename(absolute),
    pastRuns(dirname(absolute)).map((run) => run.runId),
  );
  const seen =
    stats === undefined
      ? "there is no such folder"
      : ledger === undefined
        ? `it holds no ${LEDGER_FILE}`
        : `its ${LEDGER_FILE} is no plain file`;
  throw new DrillError("usage", "find run", `${path} is not the folder of a run: ${seen}.${nearest}`);
}

/** The folder of a stored suite that was named on the command line; null when it is none. */
export function storedSuiteFolder(path: string, cwd: string): string | null {
  const absolute = resolve(cwd, path);
  const folder = basename(absolute) === SUITE_FILE ? dirname(absolute) : absolute;
  return look(join(folder, SUITE_FILE), path)?.isFile() === true ? folder : null;
}

/** Undefined if the path does not exist. */
function look(place: string, named: string): Stats | undefined {
  try {
    return statSync(place, { throwIfNoEntry: false });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOTDIR") return undefined;
    throw new DrillError("environment", "find run", `${named} cannot be looked into: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

/** Writes a file atomically. On failure the old file stays. */
export function writeAtomically(file: string, text: string): void {
  const half = `${file}.${process.pid}.part`;
  try {
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(half, text);
    renameSync(half, file);
  } catch (error) {
    rmSync(half, { force: true });
    throw new DrillError("environment", "write result", `${file} could not be written: ${messageOf(error)}`, {
      cause: error,
    });
  }
}
