/** What `init` calls a new drill. */
import { join } from "node:path";
import { listScenariosIn, NAME, projectDrillsDir } from "../../runner/load/catalogue.ts";
import type { Interview } from "./interview.ts";

/** The name is typed in every command, and is part of each run's folder. */
const MAX_SUGGESTED_LENGTH = 30;

const DEFAULT_NAME = "recovery";

/**
 * Asks for the name, and suggests one. Without a terminal, takes the suggestion.
 * @param titles what the drill may be named after, the best first.
 */
export async function chooseName(titles: readonly string[], cwd: string, interview: Interview): Promise<string> {
  const suggestion = suggestName(titles, (name) => isTaken(name, cwd));
  if (interview.prompts === undefined) {
    interview.say(`Name: ${suggestion}. Use --name to change this.`);
    return suggestion;
  }

  const findProblem = (name: string): string | undefined => describeNameProblem(name, cwd);
  return interview.prompts.askUntilValid("What should the drill be called?", suggestion, findProblem);
}

/** Says why a new drill cannot have this name. Undefined if it can. */
export function describeNameProblem(name: string, cwd: string): string | undefined {
  const example = suggestName([name], (candidate) => isTaken(candidate, cwd));

  if (!NAME.test(name)) return `Use lowercase letters, digits and single hyphens, as in ${example}.`;
  return isTaken(name, cwd) ? `Another drill is called ${name}. Choose a free name, such as ${example}.` : undefined;
}

/** Takes the first title that is short enough, or else the first words of the last. Adds a number if that is taken. */
export function suggestName(titles: readonly string[], isUsed: (name: string) => boolean): string {
  const names = titles.map(toKebabCase).filter((name) => name !== "");
  const fitting = names.find(({ length }) => length <= MAX_SUGGESTED_LENGTH);
  const base = fitting ?? firstWordsOf(names.at(-1) ?? DEFAULT_NAME);

  let name = base;
  for (let number = 2; isUsed(name); number++) name = `${base}-${number}`;
  return name;
}

function toKebabCase(title: string): string {
  // NFKD splits "é" into "e" and an accent.
  const withoutAccents = title.normalize("NFKD").replaceAll(/\p{M}/gu, "");
  const words = withoutAccents.toLowerCase().match(/[\p{L}\d]+/gu) ?? [];

  const asciiWords = words.map((word) => word.replaceAll(/[^a-z\d]/g, ""));
  return asciiWords.filter((word) => word !== "").join("-");
}

function firstWordsOf(name: string): string {
  if (name.length <= MAX_SUGGESTED_LENGTH) return name;

  const lastHyphen = name.lastIndexOf("-", MAX_SUGGESTED_LENGTH);
  return name.slice(0, lastHyphen === -1 ? MAX_SUGGESTED_LENGTH : lastHyphen);
}

/** A drill of the project would hide a built-in one with the same name, and a group's folder would lose its drills. */
function isTaken(name: string, cwd: string): boolean {
  const drillsDir = projectDrillsDir(cwd);
  const folder = join(drillsDir, name);
  const isGroup = listScenariosIn(folder).length > 0;

  return isGroup || [...listScenariosIn(drillsDir), ...listScenariosIn()].some(({ id }) => id === name);
}
