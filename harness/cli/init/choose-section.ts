/** Which sections of a page `init` drills, and where their plan goes. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { badInput, plural, unknownName } from "../../core/index.ts";
import {
  anchorOf,
  defaultPlanPath,
  isInSection,
  parsePlan,
  sectionsOf,
  unskippedBlocks,
  type Block,
  type Section,
} from "../../runbook/index.ts";
import { sectionsOutside } from "../../runbook/skeleton/index.ts";
import type { OutlinedRunbook } from "../read/outline.ts";
import type { Project } from "../read/project.ts";
import type { Interview } from "./interview.ts";

/** In a link, this stands for the page itself. */
const WHOLE_PAGE = "top";

/** Splits `FILE#heading`, unless a file has that name. */
export function splitLink(link: string, cwd: string): { readonly file: string; readonly headings: readonly string[] } {
  const index = link.indexOf("#");
  if (index <= 0 || existsSync(resolve(cwd, link))) return { file: link, headings: [] };
  return { file: link.slice(0, index), headings: [link.slice(index + 1)] };
}

/**
 * @returns the sections in the page's order, or undefined for the whole page.
 * @throws DrillError `usage` if the page lacks one of the headings.
 */
export function findSections(
  { blocks, code, file }: OutlinedRunbook,
  headings: readonly string[],
): readonly Section[] | undefined {
  if (code !== undefined) throw badInput(`${file} is not a Markdown file, so it has no sections to choose from.`);

  const sections = sectionsOf(blocks);
  const known = sections.map(({ anchor }) => anchor);
  const anchors = new Set(headings.map(anchorOf));

  const unknown = headings.filter((heading) => !known.includes(anchorOf(heading)));
  const mistyped = unknown.find((heading) => heading !== WHOLE_PAGE);
  if (mistyped !== undefined) throw badInput(`${file}: ${unknownName("heading", mistyped, known)}`);

  return unknown.length > 0 ? undefined : sections.filter(({ anchor }) => anchors.has(anchor));
}

/** Asks for the headings, unless all commands are under the same one. @returns undefined if that stays open. */
export async function chooseHeadings(
  { blocks }: OutlinedRunbook,
  interview: Interview,
): Promise<readonly string[] | undefined> {
  const steps = blocks.filter(({ commands }) => commands.length > 0);
  const stepsIn = (section: Section): readonly Block[] => steps.filter((block) => isInSection(section, block));

  const sections = sectionsOf(blocks).filter((section) => stepsIn(section).length > 0);
  const hasAllSteps = (section: Section): boolean => stepsIn(section).length === steps.length;
  if (sections.every(hasAllSteps)) return [WHOLE_PAGE];

  const choices = sections.map((section) => {
    const indent = "  ".repeat(section.headings.length - 1);
    const size = plural(stepsIn(section).length, "block");
    return { value: section.anchor, description: `${indent}${section.headings.at(-1)} (${size})` };
  });
  const wholePage = sections.some(hasAllSteps) ? [] : [{ value: WHOLE_PAGE, description: "the whole page" }];

  return interview.settleSeveral({
    label: "Sections",
    text: "Which sections does a reader follow after the disaster? A section includes those below it.",
    flag: "--section",
    choices: [...wholePage, ...choices],
  });
}

/** Whether the page has a plan already, for more than these sections or for others. They then need their own. */
export function hasOtherPlan(page: OutlinedRunbook, sections: readonly Section[], project: Project): boolean {
  const { blocks, file, text } = page;
  const planFile = defaultPlanPath(file);
  if (!existsSync(resolve(project.cwd, planFile))) return false;

  const source = { file, text, scripts: {}, ...parsePlan(planFile, project.read(planFile)) };
  const unskippedLines = new Set(unskippedBlocks(source).map(({ line }) => line));
  const isUnskipped = ({ line }: Section): boolean => unskippedLines.has(line);

  // The backup may be in one of the other sections.
  const allowedCount = source.plan.before?.some(({ block }) => block !== undefined) ? 1 : 0;
  const unskippedOthers = sectionsOutside(sections, blocks).filter(isUnskipped);
  return !sections.every(isUnskipped) || unskippedOthers.length > allowedCount;
}
