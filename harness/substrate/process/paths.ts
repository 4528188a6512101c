/** The run registry and work folders live in `~/.local/state/drillbook`. */
import { accessSync, constants } from "node:fs";
import { join } from "node:path";
import { DrillError, ownFolder } from "../../core/index.ts";

/** The supervisor passes the folder down, because a worker in a user namespace cannot check its owner. */
export const STATE_FOLDER_VARIABLE = "DRILLBOOK_STATE_DIR";

export function stateFolder(): string {
  return process.env[STATE_FOLDER_VARIABLE] ?? ownFolder("state");
}

export function runsFolder(): string {
  return join(stateFolder(), "runs");
}

export function isRunId(name: string): boolean {
  return /^[A-Za-z0-9][A-Za-z0-9._-]{0,199}$/.test(name);
}

export function runFolder(runId: string): string {
  if (!isRunId(runId)) {
    throw new DrillError(
      "harness",
      "registry",
      `"${runId}" cannot be a run's id: letters, digits, ".", "_" and "-" can`,
    );
  }
  return join(runsFolder(), runId);
}

export function workDirOf(runId: string): string {
  return join(runFolder(runId), "work");
}

// The machines' PATH, independent of the harness's.

export const SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

export function isOnSystemPath(command: string): boolean {
  return onSystemPath(command) !== null;
}

export function onSystemPath(command: string): string | null {
  const files = SYSTEM_PATH.split(":").map((folder) => join(folder, command));
  return files.find(canBeRun) ?? null;
}

function canBeRun(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
