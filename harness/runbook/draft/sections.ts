/** Guesses which sections of a runbook a drill executes. */
import { copiesData, mayRestoreBackupOf, usesSnapshot } from "../commands/snapshots.ts";
import { sectionOf, type Block } from "../markdown/blocks.ts";
import { isInSection, sectionsOf, type Section } from "../markdown/sections.ts";
import { UNANSWERED } from "../plan/plan-file.ts";
import type { RunEnv } from "../plan/values.ts";
import { hasWord, wordList } from "./words.ts";

const RECOVERY = /\b(?:restor|recover|procedure|replac|rebuild)/i;
const RESTORE = /\b(?:restor|recover)/i;
const BACKUP = /\b(?:back(?:ing)? ?ups?|snapshot(?:s|ting)?)\b/i;
const NUMBERED = /^\W*(?:step )?\d/i;
const SINGLE_MEMBER = /\bsingle|\bone[- ](?:node|member)/i;
const SEVERAL_MEMBERS = /\bHA\b|multi|high.avail/i;

const ASIDE_WORDS = wordList(`
  rollback*, roll back*, rolling back*, undo*, troubleshoot*, test, tests, testing, drill*, related*, reference*,
  see also, monitor*, automat*, schedul*, storage*, retention*`);
/** Unlike asides, these are no steps even if they have a number. */
const BACKGROUND_WORDS = wordList("routine, monthly, weekly, check the backups, traps, caveats");

/** The headings above a block, without the runbook's title and without a tab's. */
type Path = readonly string[];

interface Located extends Block {
  readonly path: Path;
}

/** What stands for the team's backup job: a snapshot that Drillbook saves, or a command that starts the job. */
export type BackupJob = { readonly on: string } & ({ readonly snapshot: string } | { readonly run: string });

/** Nothing; the team's backup job; or the line of a Markdown runbook that takes the backup. */
export type BackupChoice = "none" | BackupJob | number;

export interface Sections {
  /** The sections to skip, with the reasons. One that has shell commands gets a `?`, unless the user has left it out. */
  readonly skip: Record<string, string>;
  /** The first lines of the blocks that run before the fault. */
  readonly backupLines: ReadonlySet<number>;
  /** The first line of the one among them that takes the backup. */
  readonly savingLine: number | undefined;
}

/** @param section the only one to execute, apart from the backup's. Default: the whole page. */
export function chooseSections(
  blocks: readonly Block[],
  env: RunEnv | null,
  choice: BackupChoice | undefined,
  section?: Section,
): Sections {
  const page = withPaths(blocks);
  const backup =
    typeof choice === "number" ? page.findLast(({ kind, line }) => kind === "code" && line <= choice) : undefined;
  const backupLines = new Set(backup && blocksOfBackup(backup, page).map(({ line }) => line));

  const located = page.filter((block) => section === undefined || isInSection(section, block));
  const codeBlocks = located.filter(({ kind }) => kind === "code");
  const otherTopology = otherTopologyOf(codeBlocks, env);
  const restores = otherTopology === undefined ? restoreSections(codeBlocks) : [];

  const outside = section === undefined ? [] : sectionsOutside(section, blocks, backupLines);
  const skip = Object.fromEntries(outside.map((name) => [name, "outside the drilled section"]));

  const reasonOrQuestion = (heading: string, reason: string): string =>
    codeBlocks.some(({ commands, path }) => path.includes(heading) && commands.length > 0) ? UNANSWERED : reason;

  // Skipping a heading above the backup or the section would skip these.
  const keptHeadings = new Set([backup?.path, section?.headings].flat());
  for (const { kind, line, path } of located) {
    const skippable = path.filter((heading) => !keptHeadings.has(heading));
    if (skippable.length === 0) continue;

    const aside = skippable.find(isAside);
    const forOtherCluster = skippable.find((heading) => otherTopology?.test(heading));

    if (aside !== undefined) {
      skip[aside] = reasonOrQuestion(aside, "not part of the recovery");
    } else if (forOtherCluster !== undefined) {
      skip[forOtherCluster] = reasonOrQuestion(forOtherCluster, "for another kind of cluster");
    } else if (isAlternativeRestore(path, restores)) {
      skip[path.at(-1) ?? ""] = UNANSWERED;
    } else if (kind === "code" && isAboutBackup(path) && !backupLines.has(line) && choice !== "none") {
      skip[skippable[0] ?? ""] = UNANSWERED;
    }
  }

  const executedBlocks = codeBlocks.filter(({ path }) => !path.some((heading) => heading in skip));
  for (const tab of allButLastTabs(executedBlocks)) skip[tab] = UNANSWERED;
  return { skip, backupLines, savingLine: backup?.line };
}

/** The names under which a plan skips all but this section, the text above it, and the blocks at `keptLines`. */
export function sectionsOutside(
  section: Section,
  blocks: readonly Block[],
  keptLines: ReadonlySet<number> = new Set(),
): readonly string[] {
  const sections = sectionsOf(blocks);
  const others = sections.filter(
    (other) =>
      !isInSection(section, other) && ![section.line, ...keptLines].some((line) => isInSection(other, { line })),
  );
  return namesOfOutermost(others, sections);
}

/** The names under which a plan skips the chosen ones of a page's sections. */
export function namesOfOutermost(chosen: readonly Section[], sections: readonly Section[]): readonly string[] {
  const outermost = chosen.filter((inner) => !chosen.some((outer) => outer !== inner && isInSection(outer, inner)));

  return outermost.map(({ headings }) => {
    const isUnique = sections.filter((other) => other.headings.at(-1) === headings.at(-1)).length === 1;
    return headings.slice(isUnique ? -1 : -2).join(" > ");
  });
}

export function withPaths(blocks: readonly Block[]): readonly Located[] {
  const hasTitle = new Set(blocks.flatMap(({ headings }) => headings.slice(0, 1))).size === 1;

  return blocks.map((block) => {
    const headings = block.tab === null ? block.headings : block.headings.slice(0, -1);
    return { ...block, path: hasTitle ? headings.slice(1) : headings };
  });
}

export function isInAside({ path }: Located): boolean {
  return path.some(isAside);
}

function isAside(heading: string): boolean {
  const isExplanation = /\b(?:how \w+ works?|where \w+ \w+ are)\b/i.test(heading);
  if (isExplanation || hasWord(heading, BACKGROUND_WORDS)) return true;

  const isRemedy = /\bif\b.*(?:fails?|wrong|not|n't)/i.test(heading);
  return !NUMBERED.test(heading) && (isRemedy || hasWord(heading, ASIDE_WORDS));
}

function isAboutBackup(path: Path): boolean {
  const namesBackup = path.some((heading) => BACKUP.test(heading) && !NUMBERED.test(heading));
  const namesRecovery = path.some((heading) => RECOVERY.test(heading) && !/^backup/i.test(heading));
  return namesBackup && !namesRecovery;
}

/** The widest section around the backup that has no restore and no other backup; or else all up to its block. */
function blocksOfBackup(backup: Located, blocks: readonly Located[]): readonly Located[] {
  const save = backup.commands.find(({ text }) => copiesData(text))?.text;
  const isInSameSection = ({ path }: Located): boolean => path.join() === backup.path.join();
  const doesMore = (block: Located): boolean =>
    block.commands.some(
      ({ text }) => mayRestoreBackupOf(save ?? "", text) || (copiesData(text) && !isInSameSection(block)),
    );

  const codeBlocks = blocks.filter((block) => block.commands.length > 0 && !isInAside(block));

  for (const [depth, heading] of backup.path.entries()) {
    const section = blocks.filter(({ path }) => path[depth] === heading);
    if (section.some(doesMore)) continue;

    // An application's restore can use any program, so only the page's structure shows where it is.
    const hasRestoreHeading = section.some(({ path }) => RESTORE.test(path.slice(depth).join()));
    const hasAllBlocks = codeBlocks.every((block) => section.includes(block));
    const mayRestoreApplication = save === undefined && (hasRestoreHeading || hasAllBlocks);
    if (!mayRestoreApplication) return section;
  }
  return blocks.filter((block) => isInSameSection(block) && block.line <= backup.line);
}

/** If the runbook has sections for one member and for several, matches the headings that do not fit the drill. */
function otherTopologyOf(codeBlocks: readonly Located[], env: RunEnv | null): RegExp | undefined {
  const hasSection = (topology: RegExp): boolean => codeBlocks.some(({ path }) => topology.test(path.join()));
  if (!hasSection(SINGLE_MEMBER) || !hasSection(SEVERAL_MEMBERS)) return undefined;
  return env?.members.length === 1 ? SEVERAL_MEMBERS : SINGLE_MEMBER;
}

interface RestoreSection {
  /** Its path, joined with commas. */
  readonly name: string;
  /** Whether it also starts etcd. */
  readonly isComplete: boolean;
}

function restoreSections(codeBlocks: readonly Located[]): readonly RestoreSection[] {
  const sections = Map.groupBy(codeBlocks, ({ path }) => path.join());

  return [...sections].flatMap(([name, sectionBlocks]) => {
    const code = sectionBlocks.map(({ text }) => text).join("\n");
    const restores = sectionBlocks
      .flatMap(({ commands }) => commands)
      .some(({ text }) => usesSnapshot("restore", text));
    return restores ? [{ name, isComplete: startsEtcd(code) }] : [];
  });
}

function startsEtcd(code: string): boolean {
  const startsService = /systemctl (?:re)?start etcd(?![\w-])/.test(code);
  const startsProcess = /^\W*etcd \\/m.test(code);
  const startsStaticPod = /\bmv \S+ \/etc\/kubernetes\/manifests\/?$/m.test(code);
  return startsService || startsProcess || startsStaticPod;
}

/** If one section restores and starts etcd by itself, the others that restore are alternatives to it. */
function isAlternativeRestore(path: Path, restores: readonly RestoreSection[]): boolean {
  const chosen = restores.find(({ isComplete }) => isComplete)?.name;
  if (chosen === undefined) return false;

  const name = path.join();
  const isAboveOrBelowChosen = chosen.startsWith(`${name},`) || name.startsWith(chosen);
  if (isAboveOrBelowChosen) return false;

  const hasRestoreHeading = /^[\d. ]*(?:restor(?:e|ing)(?::| on| with| from)|repairing)/i.test(path.at(-1) ?? "");
  return hasRestoreHeading || restores.some((restore) => restore.name === name);
}

/** The tabs under one heading are alternatives. The draft chooses the last. */
function allButLastTabs(codeBlocks: readonly Block[]): readonly string[] {
  const tabbed = codeBlocks.filter(({ tab }) => tab !== null);
  const groups = Map.groupBy(tabbed, ({ headings }) => headings.at(-2));
  return [...groups.values()].flatMap((group) => group.filter(({ tab }) => tab !== group.at(-1)?.tab).map(sectionOf));
}
