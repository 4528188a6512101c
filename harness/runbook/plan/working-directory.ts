/** The directory of the user's repository in which a plan starts the workstation's shell. */
import { posix } from "node:path";
import { unique } from "../../core/index.ts";
import { DEFAULT_REPOSITORY_PATH, type RunEnv } from "../run-env.ts";
import type { RunbookSource } from "./plan-file.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { ask, locationIn, type Question } from "./question.ts";

/** The absolute path at which the workstation's shell starts. Undefined if the workstation has no repository. */
export function workstationFolderOf({ plan }: RunbookSource, { repositoryPath }: RunEnv): string | undefined {
  return repositoryPath && posix.resolve(repositoryPath, plan.workingDirectory ?? ".");
}

/** Whether the workstation gets a tracked file at this path, which is absolute or starts in the working directory. */
export function isTrackedFile(path: string, source: RunbookSource, env: RunEnv): boolean {
  const { repositoryPath = DEFAULT_REPOSITORY_PATH, trackedPaths = [] } = env;
  const absolute = posix.resolve(repositoryPath, source.plan.workingDirectory ?? ".", path);
  return trackedPaths.includes(posix.relative(repositoryPath, absolute));
}

/** Refuses a working directory that the workstation will not have, or that no command uses. */
export function checkWorkingDirectory(
  plannedCommands: readonly PlannedCommand[],
  source: RunbookSource,
  env: RunEnv | null,
): readonly Question[] {
  const name = source.plan.workingDirectory;
  if (name === undefined) return [];

  const location = locationIn(source, ["workingDirectory"]);
  const mayUseIt = ({ entry, how, on }: PlannedCommand): boolean =>
    entry.workingDirectory !== undefined || (on === null && how !== "skipped");
  if (plannedCommands.length > 0 && !plannedCommands.some(mayUseIt)) return [ask("unused-directory", location)];

  const trackedPaths = env?.trackedPaths;
  const prefix = posix.join("/", name, "/");
  if (trackedPaths === undefined || trackedPaths.some((path) => `/${path}`.startsWith(prefix))) return [];

  const known = unique(trackedPaths.map((path) => posix.dirname(path)));
  return [ask("unknown-directory", location, { name, known })];
}
