/** The host's state folder (`~/.local/state/drillbook`) and system commands. */
// Not execa, which takes long to load: every command imports this file.
import { spawnSync } from "node:child_process";
import { accessSync, constants, rmSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { codeOf, exec, DrillError, messageOf, ownFolder, ownFolderPath } from "../../../core/index.ts";

/** Passes the state folder's path to the drill's child process, which cannot check its owner from a user namespace. */
export const STATE_FOLDER_VARIABLE = "DRILLBOOK_STATE_DIR";

export function stateFolder(): string {
  return process.env[STATE_FOLDER_VARIABLE] ?? ownFolder("state");
}

/** Unlike `stateFolder`, this does not create the folder or resolve symlinks. */
export function stateFolderPath(): string {
  return process.env[STATE_FOLDER_VARIABLE] ?? ownFolderPath("state");
}

export function runsFolder(): string {
  return join(stateFolder(), "runs");
}

export function isRunId(name: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._-]{0,199}$/.test(name);
}

export function runStateFolder(runId: string): string {
  if (isRunId(runId)) return join(runsFolder(), runId);
  throw new DrillError("harness", "registry", `invalid run id "${runId}": use letters, digits, ".", "_" and "-"`);
}

export function workDirOf(runId: string): string {
  return join(runStateFolder(runId), "work");
}

/** Holds the run's unredacted logs, and its steps' output. It is removed with the run's state. */
export function privateEvidenceDirOf(runId: string): string {
  return join(runStateFolder(runId), "evidence");
}

/** The PATH on a drill's machines. It does not depend on the harness's own PATH. */
export const SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

export function isOnSystemPath(command: string): boolean {
  return findOnSystemPath(command) !== null;
}

export function findOnSystemPath(command: string): string | null {
  const files = SYSTEM_PATH.split(":").map((folder) => join(folder, command));
  return files.find(isExecutable) ?? null;
}

export function isExecutable(file: string | URL): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Runs a command on the host. If it fails, throws an `environment` error that starts with `errorPrefix`. */
export async function runOnHost(
  errorPrefix: string,
  [program = "", ...args]: readonly string[],
  input = "",
): Promise<void> {
  // Add the system folders, because an ordinary user's PATH often lacks sbin.
  const env = { PATH: `${process.env["PATH"] ?? ""}:${SYSTEM_PATH}` };
  await exec(program, args, { env, input }).catch((cause: unknown) => {
    throw new DrillError("environment", "machine", `${errorPrefix}: ${messageOf(cause)}${input}`, { cause });
  });
}

/** The prefix that runs a command as root of the account's subordinate ids. Perl would warn of a missing locale. */
export const WITH_SUBORDINATE_IDS: readonly string[] = [
  "env",
  "PERL_BADLANG=0",
  "perl",
  fileURLToPath(new URL("with-subordinate-ids.pl", import.meta.url)),
];

/** Removes a file or folder. Retries, because a dying process may still write to it and cause ENOTEMPTY. */
export async function removeTree(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true, maxRetries: 5, retryDelay: 20 }).catch(async (error: unknown) => {
    if (!["EACCES", "EPERM"].includes(codeOf(error))) throw error;

    await runOnHost("rm", removalAsRootOf(path)).catch(() => Promise.reject(error as Error));
  });
}

/** Like `removeTree`, for a folder to which no process writes any more. */
export function removeTreeSync(path: string): void {
  try {
    rmSync(path, { recursive: true, force: true });
  } catch (error) {
    const [program = "", ...args] = removalAsRootOf(path);
    if (spawnSync(program, args, { env: { PATH: SYSTEM_PATH } }).status !== 0) throw error;
  }
}

/** The files of a machine's other users belong to subordinate ids. Only their root may remove them. */
function removalAsRootOf(path: string): readonly string[] {
  return [...WITH_SUBORDINATE_IDS, "rm", "-rf", "--one-file-system", "--", path];
}
