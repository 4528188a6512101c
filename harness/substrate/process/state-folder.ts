/** The run registry and work folders live in `~/.local/state/drillbook`. */
import { join } from "node:path";
import { DrillError, ownFolder } from "../../core/index.ts";

/** The front passes the folder down, because a worker in a user namespace cannot check its owner. */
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
