/** Compares the snapshots that a plan saves with those that it restores. */
import { posix } from "node:path";
import { argumentsOf } from "../commands/calls.ts";
import {
  copiesData,
  fetchesFiles,
  globOf,
  isLiteralPath,
  snapshotFileOf,
  usesSnapshot,
} from "../commands/snapshots.ts";
import { runsScript } from "../commands/traits.ts";
import type { CommandInContext } from "./check-planned-command.ts";
import { ask, type Question } from "./question.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { expandMachineNames, type RunEnv } from "../run-env.ts";

const COPIERS = ["cp", "mv", "ln", "scp", "rsync", "install", "curl", "wget", "dd", "cat", "tee"];

/** With `expect` or `mayFail`, the plan leaves a snapshot to the run. */
export function isLeftToRun({ entry }: PlannedCommand): boolean {
  return entry.expect !== undefined || entry.mayFail === true;
}

/** Whether the drill takes a backup by itself, or puts a file on the machines that may be or make the snapshot. */
export function isGivenSnapshot(inContext: CommandInContext, { files = [], hasBackup }: RunEnv): boolean {
  const restored = restoredFileOf(inContext);
  return hasBackup === true || files.some((given) => given === restored || /\.(?:db|snap|t?gz|sh)$/.test(given));
}

function restoredFileOf({ earlier, planned }: CommandInContext): string | undefined {
  if (!usesSnapshot("restore", planned.command)) return undefined;

  const earlierCommands = earlier.map(({ command }) => command);
  return snapshotFileOf("restore", planned.command, earlierCommands);
}

/** Whether the recovery restores a snapshot, and only the steps before the fault can have made one. */
export function restoresPreparedData(plannedCommands: readonly PlannedCommand[]): boolean {
  const running = plannedCommands.filter(({ how }) => how !== "skipped");
  const recovery = running.filter(({ part }) => part === "recovery").map(({ command }) => command);
  const first = recovery.find((command) => copiesData(command) || usesSnapshot("restore", command));

  return recovery.length < running.length && first !== undefined && !copiesData(first);
}

/** Checks that a restore takes the file that the plan saves, on the machines that have it. */
export function* checkRestore(inContext: CommandInContext, env: RunEnv | null): Iterable<Question> {
  const { earlier, location, planned } = inContext;
  const file = restoredFileOf(inContext);
  if (file === undefined || env === null || planned.part !== "recovery") return;
  if (isLeftToRun(planned) || isGivenSnapshot(inContext, env)) return;

  const plannedCommands = [...earlier, planned];
  const commands = plannedCommands.map(({ command }) => command);
  const saved = savedFilesOf(commands);
  const isCertain = saved.length > 0 && isLiteralPath(file) && !commands.some((text) => mayProvide(text, file));
  if (!isCertain) return;

  if (!saved.some((path) => mayBeSameFile(path, file))) {
    yield ask("other-snapshot", location, { subject: file, known: saved });
  } else if (isSavedOnTooFewMachines(planned, plannedCommands, env)) {
    yield ask("snapshot-elsewhere", location, { subject: file });
  }
}

/** Whether one machine saves the snapshot, and several restore it. */
function isSavedOnTooFewMachines(
  restore: PlannedCommand,
  plannedCommands: readonly PlannedCommand[],
  env: RunEnv,
): boolean {
  const saves = plannedCommands.filter(({ command }) => usesSnapshot("save", command));
  const machinesOf = ({ on }: PlannedCommand): readonly string[] => expandMachineNames(on ?? "", env);
  const isRemote = ({ command, shells }: PlannedCommand): boolean =>
    shells.length > 0 || argumentsOf(["ssh"], command).length > 0;

  if ([...saves, restore].some(isRemote)) return false;
  return saves.flatMap(machinesOf).length === 1 && machinesOf(restore).length > 1;
}

/** The files of each `snapshot save` among the commands. */
export function savedFilesOf(commands: readonly string[]): readonly string[] {
  return commands.flatMap((command, index) => snapshotFileOf("save", command, commands.slice(0, index)) ?? []);
}

function mayBeSameFile(saved: string, restored: string): boolean {
  // A date in the runbook's text is not that of the drill.
  if (saved.includes("$(date")) return false;

  const glob = globOf(saved);
  if (posix.isAbsolute(glob) && posix.isAbsolute(restored)) return posix.matchesGlob(restored, glob);
  return posix.matchesGlob(posix.basename(restored), posix.basename(glob));
}

function mayProvide(command: string, file: string): boolean {
  const hasOtherPaths = argumentsOf(["exec", "run", "rsh"], command).length > 0 && command.includes("snapshot");
  if (hasOtherPaths || fetchesFiles(command) || runsScript(command) || command.includes("snap/db")) return true;

  const copiedPaths = argumentsOf(COPIERS, command).flat();
  const namesFile = copiedPaths.length > 0 && command.includes(posix.basename(file));
  return (
    namesFile || copiedPaths.some((path) => path.endsWith("…") || path.replace(/\/$/, "").endsWith(posix.dirname(file)))
  );
}
