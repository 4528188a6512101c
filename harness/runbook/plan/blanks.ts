/** Finds the words that an author has left for the reader to fill in without naming them, as in `--token ...`. */
import { assignmentsOf, programOf, redirectedFilesOf, type ProgramCall } from "../commands/list-calls.ts";

/** Such as `db-XX_XXXXXX.db`, `10.0.0.xxx` or `db-YYYYMMDD`. `-XX` is an option of java and tcpdump. */
const MASKED_NAME = /^(?!-XX)[\w.-]*?(?<![A-Za-z])(?:X{2,}|x{3,}|YYYY(?:MM(?:DD)?)?)(?![A-Za-z\d])[\w.-]*$/;

/** Matches `--token ...` and `--token=...`. Its group is the text before the dots. */
const OPTION_WITH_DOTS = /^(-[\w-]+[ =])\.{3}$/;

/** These programs only print their arguments, or replace the letters themselves. */
const TAKES_TEXT = new Set(["echo", "printf", "logger", "mktemp"]);

/** Lists the blanks of a call as keys for `values`. Dots come with their option, so that each can get its own value. */
export function blanksIn(call: ProgramCall): readonly string[] {
  const words = TAKES_TEXT.has(programOf(call)) ? [] : call.words;
  const assignments = assignmentsOf(call).filter((assignment) => !assignment.includes("mktemp"));

  const dots = [...words, ...assignments].flatMap((word, index) => {
    const withOption = [`${words[index - 1]} ${word}`, word].find((text) => OPTION_WITH_DOTS.test(text));
    if (withOption !== undefined && call.text.includes(withOption)) return withOption;
    return /(?:^|=)\.{3}$/.test(word) ? "..." : [];
  });

  // A word with a space is a sentence or a program, such as a query.
  const plainWords = [...words, ...assignments, ...redirectedFilesOf(call)].filter((word) => !/\s/.test(word));
  const names = plainWords.flatMap((word) => word.split(/[^\w.$-]+/));
  return [...dots, ...names.filter((name) => MASKED_NAME.test(name))];
}

/** Whether a key of `values` is such a blank, and not text that was meant to run. */
export function isBlank(key: string): boolean {
  return key === "..." || OPTION_WITH_DOTS.test(key) || MASKED_NAME.test(key);
}

/** The option that stays if the value of a key such as `--token ...` fills in only the dots. Otherwise empty. */
export function optionKeptBy(key: string, value: string): string {
  const replacesOption = value === "" || value.startsWith("-");
  return replacesOption ? "" : (OPTION_WITH_DOTS.exec(key)?.[1] ?? "");
}
