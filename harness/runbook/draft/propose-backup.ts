/** Proposes what happens before the disaster. */
import { copiesDqlite, mayRestoreDqlite, runsDbctl } from "../commands/dqlite-backups.ts";
import { restoresApplication, savesApplication } from "../commands/dumps.ts";
import {
  copiesData,
  fetchesFiles,
  mayHaveSameName,
  mayRestoreBackupOf,
  snapshotFileOf,
  usesSnapshot,
} from "../commands/snapshots.ts";
import type { Outline, Proposal } from "./evidence.ts";
import type { NumberedText } from "./numbered-text.ts";
import { isAboutBackup, withPaths, type Backup, type Located } from "./sections.ts";
import { hasWord, wordList } from "./words.ts";

/** A copy for a way back, or of what is left. The recovery takes it. */
const DURING_RECOVERY = wordList("current, safety, surviv*, remaining, left, broken, before restor*, pre-restore");
const ROUTINE = wordList("nightly, daily, hourly, regular*, routine*, schedul*, cron*, periodic*, every night");

/** A block that copies the data and restores nothing, so that it can run before the fault. */
interface SavingBlock {
  readonly line: number;
  readonly block: Located;
  readonly file: string;
}

export function savingBlocksOf({ passages }: Outline): readonly SavingBlock[] {
  return withPaths(passages).flatMap((block) => {
    const save = block.commands.find(({ text }) => copiesData(text) || savesApplication(text));
    if (save === undefined || block.commands.some(({ text }) => mayRestoreBackupOf(save.text, text))) return [];
    return { line: save.line, block, file: fileOf("save", save, block.commands) };
  });
}

/** The file of the first `snapshot restore`. */
export function restoredFileOf({ commands }: Pick<Outline, "commands">): string | undefined {
  const restore = commands.find(isRestore);
  return restore && fileOf("restore", restore, commands);
}

/** @param isAllDataDestroyed whether the disaster leaves no member with data. Undefined if it is not chosen yet. */
export function proposeBackup(outline: Outline, isAllDataDestroyed: boolean | undefined): Proposal<Backup> {
  const { commands } = outline;
  const restore = commands.find(isRestore);
  if (restore === undefined) {
    const line = (dumpOf(outline) ?? dqliteBackupOf(outline, isAllDataDestroyed))?.line;
    if (line !== undefined) return { value: line, lines: [line] };
    if (commands.some(({ text }) => restoresApplication(text))) return { lines: [] };

    const mayRestore = commands.length === 0 || commands.some(({ text }) => /restore|\btar /.test(text));
    return { value: isAllDataDestroyed !== true && !mayRestore ? "none" : undefined, lines: [] };
  }

  const backup = backupBlockOf(outline, restore, isAllDataDestroyed);
  if (backup !== undefined) return { value: backup.line, lines: [backup.line] };

  const earlier = commands.filter(({ line }) => line <= restore.line);
  const save = earlier.find(({ text }) => copiesData(text));
  if (save !== undefined) {
    const isRestored = mayHaveSameName(fileOf("save", save, commands), fileOf("restore", restore, commands));
    const mayBeRoutine = savingBlocksOf(outline).some(({ block }) => isAboutBackup(block.path));
    const isFresh = isAllDataDestroyed === false && isRestored && !mayBeRoutine;
    return { value: isFresh ? "none" : undefined, lines: [save.line] };
  }

  // A bare snapshot is not what such a command expects.
  const fetch = earlier.findLast(({ text }) => fetchesFiles(text));
  return fetch === undefined ? { value: "snapshot", lines: [restore.line] } : { lines: [fetch.line] };
}

function dumpOf(outline: Outline): SavingBlock | undefined {
  const restore = outline.commands.find(({ text }) => restoresApplication(text));
  return restore && backupBlockOf(outline, restore, false);
}

function dqliteBackupOf(outline: Outline, isAllDataDestroyed: boolean | undefined): SavingBlock | undefined {
  const { commands } = outline;
  if (!commands.some(({ text }) => copiesDqlite(text))) return undefined;

  // Where a member is left, an archive may be a way back, or carry its data to the others.
  const restore = commands.find(({ text }) =>
    isAllDataDestroyed === true ? mayRestoreDqlite(text) : runsDbctl("restore", text),
  );
  return restore && backupBlockOf(outline, restore, isAllDataDestroyed);
}

function backupBlockOf(
  outline: Outline,
  restore: NumberedText,
  isAllDataDestroyed: boolean | undefined,
): SavingBlock | undefined {
  const restored = fileOf("restore", restore, outline.commands);
  const isRestored = ({ file }: SavingBlock): boolean => mayHaveSameName(file, restored);

  const backups = savingBlocksOf(outline).filter((saving) => {
    const { block, line } = saving;
    const headings = block.path.join(" ");
    if (hasWord(headings, DURING_RECOVERY)) return false;
    if (hasWord(headings, ROUTINE) || block.path.some((heading) => /^backups?$/i.test(heading))) return true;

    // Where a member is left, "Take a snapshot" may be the recovery's first step.
    if (isAllDataDestroyed === false) return false;
    return isAboutBackup(block.path) || (isAllDataDestroyed === true && line < restore.line && isRestored(saving));
  });
  return backups.find(isRestored) ?? backups[0];
}

function isRestore({ text }: NumberedText): boolean {
  return usesSnapshot("restore", text);
}

function fileOf(verb: "save" | "restore", command: NumberedText, commands: readonly NumberedText[]): string {
  const earlier = commands.filter(({ line }) => line < command.line).map(({ text }) => text);
  return snapshotFileOf(verb, command.text, earlier) ?? "*";
}
