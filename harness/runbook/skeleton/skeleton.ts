/** Writes a plan with a `?` wherever the user must say what the runbook means. It never reads the prose. */
import { isMap, type Document } from "yaml";
import { hasQuote, stripMarkup, withPossibleCommands, type Block } from "../markdown/blocks.ts";
import { blocksOf } from "../markdown/markdown.ts";
import { groupBySection, isInSection, sectionsOf, type Section } from "../markdown/sections.ts";
import { parsePlan, UNANSWERED, type Entry, type PlanPath, type RunbookSource } from "../plan/plan-file.ts";
import { buildPlan } from "../plan/plan.ts";
import { unskippedBlocks } from "../plan/skipped-text.ts";
import { quoteSearchIn } from "../plan/quote-index.ts";
import type { Question } from "../plan/question.ts";
import { resolvePlan } from "../plan/resolve.ts";
import type { RunEnv } from "../run-env.ts";
import { append, formatPlan, insert, parsePlanDocument, setNew, toComment } from "./document.ts";
import { likelyExamplesIn, unknownHostsIn } from "./examples.ts";
import { openingCommentFor } from "./opening-comment.ts";
import { sectionsOutside, skipNameOf } from "./sections.ts";
import { askAboutNewSections } from "./text-changes.ts";

/** What stands for the team's backup job: a snapshot that Drillbook saves, or a command that starts the job. */
export type BackupJob = { readonly on: string } & ({ readonly snapshot: string } | { readonly run: string });

/** Nothing; the team's backup job; or the line of a Markdown runbook that takes the backup. */
export type BackupChoice = "none" | BackupJob | number;

/** What the user has told `init` about a new plan. */
export interface SkeletonChoices {
  readonly backup?: BackupChoice | undefined;
  /** The sections of the recovery. Default: the whole page. */
  readonly sections?: readonly Section[] | undefined;
}

interface SkeletonOptions extends SkeletonChoices {
  /** Null if no drill uses the runbook. */
  readonly env: RunEnv | null;
  /** Set if the drill has only one machine on which a block can run. */
  readonly onlyMachine?: string | undefined;
}

/** How much of a block without commands its comment shows. */
const MAX_SAMPLE_LINES = 3;
const MAX_QUOTE_LENGTH = 80;

/**
 * Writes the skeleton into a plan that has no entries yet. In any other plan, adds the missing entries and values.
 * @param source a runbook whose plan has at least the field `runbook`.
 * @returns the plan's text.
 */
export function completeSkeleton(source: RunbookSource, options: SkeletonOptions): string {
  const planText = source.planText ?? "";
  const document = parsePlanDocument(planText);
  const unchanged = formatPlan(document);
  const currentSource = (): RunbookSource => ({ ...source, ...parsePlan(source.planFile, formatPlan(document)) });

  let addedBlocks: readonly Block[];
  if (source.plan.steps === undefined && source.plan.before === undefined) {
    addOpeningComment(document, options.env);
    skipOtherSections(document, source, options);
    addedBlocks = addAllEntries(document, currentSource(), options);
  } else {
    askAboutNewSections(document, source);
    addedBlocks = addMissingEntries(document, currentSource());
  }
  askAboutRootPrompts(document, currentSource());
  addNames(document, currentSource(), addedBlocks, options.env);

  const completed = formatPlan(document);
  return completed === unchanged ? planText : completed;
}

function addOpeningComment(document: Document, env: RunEnv | null): void {
  const comments = [document.commentBefore, toComment(openingCommentFor(env))];
  document.commentBefore = comments.filter(Boolean).join("\n");
}

function skipOtherSections(document: Document, source: RunbookSource, choices: SkeletonChoices): void {
  if (choices.sections === undefined) return;

  const page = blocksOf(source.text, source.file);
  const backupBlock = backupBlockOf(page, choices);

  for (const section of sectionsOutside(choices.sections, page, backupBlock && [backupBlock])) {
    setNew(document, ["skip", skipNameOf(section, page)], "not drilled");
  }
}

function isCode({ kind }: Block): boolean {
  return kind === "code";
}

function backupBlockOf(page: readonly Block[], { backup }: SkeletonChoices): Block | undefined {
  return typeof backup === "number" ? page.findLast(({ kind, line }) => kind === "code" && line <= backup) : undefined;
}

/** @returns the blocks that got an entry. */
function addAllEntries(document: Document, source: RunbookSource, options: SkeletonOptions): readonly Block[] {
  const { backup, onlyMachine = UNANSWERED, sections } = options;
  const blocks = unskippedBlocks(source);
  const codeBlocks = blocks.filter(isCode);
  const blocksWith = quoteSearchIn(codeBlocks);

  const backupBlock = backupBlockOf(blocks, options);
  const backupSection = backupBlock && sections && sectionAround(backupBlock, sections, blocks);

  if (typeof backup === "object") append(document, "before", "run" in backup ? { ...backup, backup: true } : backup);

  for (const block of codeBlocks) {
    const isBackup = block.line === backupBlock?.line;
    const isChosen = isBackup || (sections?.some((section) => isInSection(section, block)) ?? true);
    const isBeforeFault = isBackup || (backupSection !== undefined && isInSection(backupSection, block));

    // For any other block, the `?` also asks whether it runs at all. Tabs are usually alternatives.
    const isStep = isChosen && block.commands.length > 0 && block.tab === null;
    const entry: Entry = { block: quoteOf(block, blocksWith), on: isStep ? onlyMachine : UNANSWERED };
    if (isBackup) entry.backup = true;

    append(document, isBeforeFault ? "before" : "steps", entry, commentOn(block, blocks));
  }
  return codeBlocks;
}

/** The outermost section that contains the block, and nothing of the chosen sections. */
function sectionAround(block: Block, chosen: readonly Section[], blocks: readonly Block[]): Section | undefined {
  const overlapsChosen = (section: Section): boolean =>
    chosen.some((other) => isInSection(section, other) || isInSection(other, section));

  return sectionsOf(blocks).find((section) => isInSection(section, block) && !overlapsChosen(section));
}

/** A block that is new to a plan always gets a `?`, because it may be one that the plan used to skip. */
function addMissingEntries(document: Document, source: RunbookSource): readonly Block[] {
  const blocks = unskippedBlocks(source);
  const codeBlocks = blocks.filter(isCode);
  const blocksWith = quoteSearchIn(codeBlocks);
  const { plannedCommands, questions } = buildPlan(source);

  // A block that follows the backup in a section of its own belongs to the recovery.
  const firstsOfSections = new Set([...groupBySection(blocks).values()].map((own) => own.find(isCode)));
  const positionOf = (block: Block, after: PlanPath = []): PlanPath => {
    if (after[0] !== "before" || !firstsOfSections.has(block)) return after;

    const stepAbove = plannedCommands.findLast(({ line, part }) => part === "recovery" && line < block.line);
    return stepAbove?.commandPath ?? stepAbove?.path ?? [];
  };

  const missing = codeBlocks.flatMap((block) => {
    const question = questions.find(({ line, rule }) => rule === "unplanned-block" && line === block.line);
    return question === undefined ? [] : [{ block, after: positionOf(block, question.after) }];
  });

  // From the end, so that the paths of the other entries stay valid.
  const inPlanOrder = missing.toSorted((a, b) => Number(a.after[1] ?? -1) - Number(b.after[1] ?? -1));
  for (const { after, block } of inPlanOrder.toReversed()) {
    insert(document, after, { block: quoteOf(block, blocksWith), on: UNANSWERED }, commentOn(block, blocks));
  }
  return missing.map(({ block }) => block);
}

function askAboutRootPrompts(document: Document, source: RunbookSource): void {
  for (const { after = [], rule } of buildPlan(source).questions) {
    // An alias has the fields of another entry, and cannot get its own.
    const canAsk = rule === "root-prompt" && isMap(document.getIn(after));
    if (canAsk) setNew(document, [...after, "rootPrompt"], UNANSWERED);
  }
}

/** The first words of one of the block's commands. If possible, no other block has them. */
function quoteOf(block: Block, blocksWith: (quote: string) => readonly Block[]): string {
  const { commands } = withPossibleCommands(block);
  const texts = commands.length === 0 ? [block.text] : commands.map(({ text }) => text);
  const quotes = texts.flatMap((text) => [firstWordsOf(text, 4), firstWordsOf(text, 8)]);
  const candidates = quotes.filter((quote) => quote !== "" && hasQuote(block.text, quote));

  const isUnique = (quote: string): boolean => blocksWith(quote).length === 1;
  return candidates.find(isUnique) ?? candidates[0] ?? (firstWordsOf(block.text, 4) || "(empty)");
}

/** The first words of a command's first line, without a leading `sudo` or a trailing operator. */
function firstWordsOf(command: string, count: number): string {
  const [firstLine = ""] = command.trim().split("\n");
  const words = firstLine.replace(/^sudo (?!-|su\b)/, "").split(/\s+/);

  const quote = words.slice(0, count).join(" ").slice(0, MAX_QUOTE_LENGTH);
  return quote.replace(/ [\\|&]+$/, "");
}

/** The paragraph or heading above the block, and its commands. */
function commentOn(block: Block, blocks: readonly Block[]): readonly string[] {
  const above = blocks[blocks.indexOf(block) - 1];
  const introduction = above === undefined || above.kind === "code" ? [] : [stripMarkup(above.text)];

  const lines = block.text.trim().split("\n");
  const indent = (line: string): string => `  ${line}`;
  if (block.rootPrompt?.isPlausible === true) {
    const choice = 'Set "rootPrompt" to false if "#" starts a comment here, or to true if it is root\'s prompt.';
    return [...introduction, ...lines.map(indent), choice];
  }
  if (block.commands.length > 0) return [...introduction, ...lines.map(indent)];

  const hint = 'This block has no shell commands. Replace "on" with "skip", or add "run".';
  return [...introduction, ...lines.slice(0, MAX_SAMPLE_LINES).map(indent), hint];
}

/**
 * Adds a `?` for each placeholder, likely example and unknown host.
 * @param addedBlocks only these are searched for examples, so that a `?` that the user has deleted does not return.
 */
function addNames(document: Document, source: RunbookSource, addedBlocks: readonly Block[], env: RunEnv | null): void {
  const { questions } = resolvePlan(source, env);
  const subjectsOf = (...rules: readonly Question["rule"][]): readonly string[] =>
    questions.flatMap(({ rule, subject }) => (rules.includes(rule) ? (subject ?? []) : []));

  const examples = likelyExamplesIn(addedBlocks, blocksOf(source.text, source.file), env);
  const namesByList = {
    values: [...subjectsOf("placeholder", "member-id", "unset-variable"), ...examples],
    machines: [...unknownHostsIn(addedBlocks, source, env), ...subjectsOf("unknown-api-host")],
  };

  for (const [list, names] of Object.entries(namesByList)) {
    for (const name of names) {
      const isListed = document.hasIn(["values", name]) || document.hasIn(["machines", name]);
      if (!isListed) document.setIn([list, name], UNANSWERED);
    }
  }
}
