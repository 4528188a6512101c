/** Applies the pattern of a `saveOutput` to a command's output. */
import { runInNewContext } from "node:vm";
import { messageOf } from "../../core/index.ts";

const FLAGS = "gm";
const TIMEOUT_MS = 1000;

/** Says why a plan cannot use the pattern. Undefined if it can. */
export function describePatternProblem(pattern: string): string | undefined {
  try {
    const matchesNothing = new RegExp(pattern, FLAGS).test("");
    return matchesNothing ? "expected a pattern that does not match empty text." : undefined;
  } catch (error) {
    return `${messageOf(error)}.`;
  }
}

/** Returns the first group of each match, or else the whole match. Undefined if the search takes too long. */
export function findMatches(pattern: string, output: string): readonly string[] | undefined {
  const search = (): readonly string[] =>
    [...output.matchAll(new RegExp(pattern, FLAGS))].map((match) => (match.length > 1 ? (match[1] ?? "") : match[0]));

  try {
    // A pattern such as `(a+)+$` can backtrack for years, and only `vm` can interrupt it.
    return runInNewContext("search()", { search }, { timeout: TIMEOUT_MS }) as readonly string[];
  } catch {
    return undefined;
  }
}
