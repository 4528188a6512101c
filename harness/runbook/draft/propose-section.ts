/** Finds the procedures of a page that has several, and proposes one. */
import { isInSection, sectionsOf, type Section } from "../markdown/sections.ts";
import { outlineOfSection, type Outline, type Proposal } from "./evidence.ts";
import { proposeDisaster } from "./propose-disaster.ts";
import { isInAside, withPaths } from "./sections.ts";
import { hasWord, leadingWord, wordList } from "./words.ts";

const LABEL = /^(?:scenario|case|situation|option|procedure) \w{1,2}\b/i;
const TROUBLES = wordList("fails, failed, failure, lost, loss, stuck, is down, are down, is full, corrupt*, expired");
/** "Remove the failed member" is a step. */
const STEP_VERBS = wordList(`
  check, confirm, verify, ensure, make, find, identify, determine, wait, stop, start, restart, remove, delete, clean,
  wipe, move, add, copy, save, back, keep`);

/** The sections that each recover from something else. Empty if the page is one procedure. */
export function proceduresOf(outline: Outline): readonly Section[] {
  const blocks = withPaths(outline.passages).filter((passage) => passage.commands.length > 0 && !isInAside(passage));
  const candidates = sectionsOf(outline.passages).filter(
    (section) => namesTrouble(section, outline) && blocks.some((block) => isInSection(section, block)),
  );

  const siblings = Map.groupBy(candidates, ({ headings }) => headings.slice(0, -1).join("\n"));
  return [...siblings.values()].filter(({ length }) => length > 1).flat();
}

/**
 * Proposes the anchor of the only procedure whose heading states a disaster.
 * @param fault the disaster, if it is chosen already.
 */
export function proposeSection(outline: Outline, fault: string | undefined): Proposal<string> {
  const procedures = proceduresOf(outline);
  const fitting = procedures.filter((section) => {
    const { value } = disasterOf(section, outline, fault);
    return value !== undefined && value === (fault ?? value);
  });

  const [section, second] = fitting;
  return section === undefined || second !== undefined
    ? { lines: [] }
    : { value: section.anchor, lines: [section.line] };
}

function namesTrouble(section: Section, outline: Outline): boolean {
  const heading = section.headings.at(-1) ?? "";
  if (LABEL.test(heading)) return true;

  const isStep = /^step \d/i.test(heading) || leadingWord(heading.replace(/^[\d.) ]+/, ""), STEP_VERBS) !== undefined;
  return !isStep && (hasWord(heading, TROUBLES) || disasterOf(section, outline).lines.length > 0);
}

function disasterOf(section: Section, outline: Outline, fault?: string): Proposal<string> {
  const ofHeading = { ...outlineOfSection(outline, section), statements: [] };
  return proposeDisaster(ofHeading, fault === undefined ? [] : [fault]);
}
