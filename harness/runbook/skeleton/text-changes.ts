/** Adapts a plan to a runbook whose text has changed. */
import { isDeepStrictEqual } from "node:util";
import { isAlias, isMap, type Document } from "yaml";
import type { Block } from "../markdown/blocks.ts";
import { blocksOf } from "../markdown/markdown.ts";
import { groupBySection, isInSection, outermostOf, sectionsOf } from "../markdown/sections.ts";
import type { ChangedStep } from "../plan/changed-steps.ts";
import { entryAt, parsePlan, UNANSWERED, type RunbookSource } from "../plan/plan-file.ts";
import { buildPlan, type Plan } from "../plan/plan.ts";
import { blocksNamed } from "../plan/section-names.ts";
import { unskippedBlocks } from "../plan/skipped-text.ts";
import { formatPlan, parsePlanDocument, removeEntry, removeKey, toComment } from "./document.ts";
import { skipNameOf } from "./sections.ts";

/** Returns the plan's text with the digests of the prose as it stands. */
export function acceptPlan(planText: string, { digests }: Plan): string {
  const document = parsePlanDocument(planText);
  document.set("reviewed", document.createNode(digests));
  return formatPlan(document);
}

/** Returns the plan's text with a `?` as the `on` of these steps, and the old value in a comment. */
export function resetMachines(planText: string, steps: readonly ChangedStep[]): string {
  const document = parsePlanDocument(planText);

  for (const { on, path } of steps.flatMap(({ entries }) => entries)) {
    // An alias is replaced by a copy, so that its anchor keeps its machine.
    const node = document.getIn(path, true);
    const entry = isAlias(node) ? node.resolve(document)?.clone() : node;
    if (!isMap(entry)) continue;

    if (entry !== node) delete entry.anchor;
    entry.set("on", document.createNode(UNANSWERED));
    entry.comment = (entry.comment ?? "") + toComment([`was "on: ${on}" before the text changed`]);
    document.setIn(path, entry);
  }
  return formatPlan(document);
}

/** If a skipped heading has gone, replaces it with a question about each new section. */
export function askAboutNewSections(document: Document, source: RunbookSource): void {
  const gone = buildPlan(source).questions.filter(({ rule }) => rule === "unknown-section");
  if (gone.length === 0) return;

  for (const name of newSectionsOf(source)) document.setIn(["skip", name], UNANSWERED);
  for (const { subject = "" } of gone) removeKey(document, "skip", subject);
}

function newSectionsOf(source: RunbookSource): readonly string[] {
  const { newSections, plannedCommands } = buildPlan(source);
  const page = blocksOf(source.text, source.file);
  const plannedLines = new Set(plannedCommands.map(({ block }) => block));
  const hasEntry = ({ line }: Block): boolean => plannedLines.has(line);

  const unknownBlocks = [...groupBySection(page)].flatMap(([{ line }, blocks]) => {
    const newSection = newSections.find((section) => section.line === line);
    const goesByEntries = source.plan.reviewed === undefined || newSection?.isRenamed === true;
    if (goesByEntries) return blocks.filter((block) => !hasEntry(block));

    return newSection === undefined ? [] : blocks;
  });
  const unknownLines = new Set(unknownBlocks.map(({ line }) => line));

  const codeBlocks = unskippedBlocks(source).filter(({ kind }) => kind === "code");
  const added = sectionsOf(page).filter((section) => {
    const own = codeBlocks.filter((block) => isInSection(section, block));
    return own.length > 0 && own.every(({ line }) => unknownLines.has(line));
  });
  return outermostOf(added).map((section) => skipNameOf(section, page));
}

/**
 * Returns the plan's text with the changes that need no decision. A skipped section stays skipped if only its heading has
 * changed, and the entries for deleted text go, unless they have a command of their own.
 * @param committed the runbook and its plan as they were when the plan was last committed.
 */
export function followTextChanges(source: RunbookSource, committed: RunbookSource | null): string {
  const document = parsePlanDocument(source.planText ?? "");
  const currentSource = (): RunbookSource => ({ ...source, ...parsePlan(source.planFile, formatPlan(document)) });

  askAboutNewSections(document, source);
  if (committed !== null) keepRenamedSectionsSkipped(document, currentSource(), committed);

  // In a plan that was never confirmed, such an entry is more likely to have a typo.
  if (source.plan.reviewed !== undefined) removeEntriesOfDeletedText(document, currentSource());
  return formatPlan(document);
}

function keepRenamedSectionsSkipped(document: Document, source: RunbookSource, committed: RunbookSource): void {
  const { skip = {} } = source.plan;
  const gone = Object.entries(committed.plan.skip ?? {}).filter(([name]) => !(name in skip));

  for (const name of Object.keys(skip).filter((section) => skip[section] === UNANSWERED)) {
    const content = contentOf(name, source);
    const [, reason] = gone.find(([oldName]) => isDeepStrictEqual(contentOf(oldName, committed), content)) ?? [];
    if (reason !== undefined) document.setIn(["skip", name], document.createNode(reason));
  }
}

function contentOf(name: string, { file, text }: RunbookSource): readonly string[] {
  const blocks = blocksNamed(name, blocksOf(text, file)).filter(({ kind }) => kind !== "markup");
  return blocks.map((block) => block.text);
}

function removeEntriesOfDeletedText(document: Document, source: RunbookSource): void {
  const stale = buildPlan(source).questions.filter(
    ({ rule }) => rule === "unknown-block" || rule === "unknown-paragraph",
  );

  // From the end, so that the paths of the other entries stay valid.
  for (const { path = [] } of stale.toReversed()) {
    const { run } = entryAt(source.plan, path);
    if (run === undefined) removeEntry(document, path);
  }
}
