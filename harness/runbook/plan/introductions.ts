/** Finds the text that leads to the drilled sections of a page, but is not part of them. */
import type { Block } from "../markdown/blocks.ts";
import { groupBySection, isInSection, type Section } from "../markdown/sections.ts";
import type { PlannedCommand } from "./planned-command.ts";

/**
 * If a plan drills "Quorum loss" and skips "Disk full", the text below the page's title introduces both. So does the
 * text of a heading "etcd" above the two. But if the plan runs several subsections of a heading other than the title,
 * that heading's text belongs to the procedure. A plan that skips no section drills the whole page.
 * @returns the first line of each section whose own text is such an introduction.
 */
export function introductionLinesOf(
  page: readonly Block[],
  unskipped: readonly Block[],
  plannedCommands: readonly PlannedCommand[],
): ReadonlySet<number> {
  const blocksBySection = groupBySection(page);
  const sections = [...blocksBySection.keys()].filter(({ headings }) => headings.length > 0);

  const unskippedLines = new Set(unskipped.map(({ line }) => line));
  const skipped = sections.filter(({ line }) => !unskippedLines.has(line));
  if (skipped.length === 0) return new Set();

  const steps = plannedCommands.filter(({ how }) => how !== "skipped");
  const stepLines = new Set(steps.map(({ block }) => block));
  const hasRecovery = (section: Section): boolean =>
    steps.some((step) => step.part === "recovery" && isInSection(section, step));

  const introducesOthers = (section: Section): boolean => {
    if (section.headings.length === 0) return true;
    if (!skipped.some((other) => isInSection(section, other))) return false;

    const inner = sections.filter((other) => isInSection(section, other));
    const subsections = inner.filter(({ headings }) => headings.length === section.headings.length + 1);
    const isTitle = inner.length === sections.length;
    return isTitle || subsections.filter(hasRecovery).length <= 1;
  };

  const withoutSteps = [...blocksBySection].filter(([, blocks]) => !blocks.some(({ line }) => stepLines.has(line)));
  return new Set(withoutSteps.flatMap(([section]) => (introducesOthers(section) ? section.line : [])));
}
