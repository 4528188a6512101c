/** The machines' PATH, independent of the harness's. */
import { accessSync, constants } from "node:fs";
import { join } from "node:path";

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
