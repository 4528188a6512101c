/** Looks for English words in prose. */

/** Splits a list that is written with commas. */
export function wordList(list: string): readonly string[] {
  return list.split(",").map((word) => word.trim());
}

/** Whether the text has one of the words or phrases, in any case. `restor*` stands for all words that begin so. */
export function hasWord(text: string, words: readonly string[]): boolean {
  return words.some((word) => {
    const pattern = word.endsWith("*") ? RegExp.escape(word.slice(0, -1)) : `${RegExp.escape(word)}\\b`;
    return new RegExp(`\\b${pattern}`, "i").test(text);
  });
}

/** The word or phrase with which the text begins, in any case. */
export function leadingWord(text: string, words: readonly string[]): string | undefined {
  const lowerCase = text.toLowerCase();
  return words.find((word) => lowerCase.startsWith(word) && !/\w/.test(lowerCase.charAt(word.length)));
}
