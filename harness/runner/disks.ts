/** Disk space checks, so that a full or read-only disk is never blamed on the runbook. */
import { randomBytes } from "node:crypto";
import { accessSync, constants, createReadStream, rmSync, statfsSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DrillError, formatBytes, messageOf, PROGRAM } from "../core/index.ts";
import { privateFolder, stateFolder } from "../sandbox/machine/index.ts";

/**
 * The free disk space that a run needs. Reports take 3 MB; a cluster of 2 to 5 etcd machines takes 350 to 750 MB.
 * During the run, etcd panics unless there is room for one more WAL segment (64 MB).
 */
const MIN_FREE_MB = { atStart: { reports: 16, machines: 256 }, whileRunning: { reports: 4, machines: 70 } } as const;

const REPORTS_DIR_HINT = "Choose another folder with --out";
const STATE_DIR_HINT = "Set XDG_STATE_HOME to a folder on another disk";

/**
 * Checks that there is enough free space for the reports and for the files of the drill's machines.
 * @throws DrillError `environment` naming the folder and the fix.
 */
export function requireUsableDisks(outDir: string, stage: keyof typeof MIN_FREE_MB): void {
  const { machines, reports } = MIN_FREE_MB[stage];
  const stateDir = stateFolder();
  requireSpace(outDir, reports, REPORTS_DIR_HINT);
  requireSpace(stateDir, machines, `Run ${PROGRAM} clean, which removes what crashed runs left, or: ${STATE_DIR_HINT}`);
  if (stage === "atStart") requireProgramsCanRunIn(stateDir);
}

/** Checks that the machines have room for this many copies of the start data. @throws DrillError `environment`. */
export function requireRoomForData(bytes: number, copies: number): void {
  const neededMb = MIN_FREE_MB.atStart.machines + Math.ceil((copies * bytes) / 1e6);
  requireSpace(stateFolder(), neededMb, `That is ${copies} copies of ${formatBytes(bytes)} of data. ${STATE_DIR_HINT}`);
}

function requireSpace(folder: string, neededMb: number, remedy: string): void {
  const { bavail, blocks, bsize } = statfsSync(folder);
  const freeMb = Math.floor((bavail * bsize) / 1e6);
  // A file system without a size limit reports zero blocks.
  if (blocks === 0 || freeMb >= neededMb) return;

  const problem = neededMb > 1000 ? "too small" : "full";
  throw diskError(
    `The disk of ${folder} is ${problem}: ${freeMb} MB are free, and a run needs ${neededMb} MB. ${remedy}.`,
  );
}

/** Checks that programs can run from this folder, because the drill installs etcd and others on the same disk. */
function requireProgramsCanRunIn(folder: string): void {
  const testProgramPath = join(folder, `.program-${process.pid}`);
  try {
    writeFileSync(testProgramPath, "", { mode: 0o700 });
    // The X_OK check fails if the disk is mounted noexec.
    accessSync(testProgramPath, constants.X_OK);
  } catch (error) {
    throw diskError(`Cannot write and execute files in ${folder}: ${messageOf(error)}. ${STATE_DIR_HINT}.`, error);
  } finally {
    rmSync(testProgramPath, { force: true });
  }
}

/** Measures the milliseconds to copy a file of this size on the machines' disk, until the copy is durable. */
export async function timeOneCopy(bytes: number): Promise<number> {
  using folder = privateFolder(stateFolder());
  const source = join(folder.path, "source");
  const chunk = randomBytes(1e6);
  const chunks = Array.from({ length: Math.ceil(bytes / chunk.length) }, () => chunk);
  await writeFile(source, chunks, { flush: true });

  const startMs = performance.now();
  // Unlike `copyFile`, a stream cannot share blocks with its source.
  await writeFile(join(folder.path, "copy"), createReadStream(source, { highWaterMark: 2 ** 22 }), { flush: true });
  return performance.now() - startMs;
}

function diskError(message: string, cause?: unknown): DrillError {
  return new DrillError("environment", "disks", message, { cause });
}
