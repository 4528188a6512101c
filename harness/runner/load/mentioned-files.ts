/** Finds the files that a drill only names, as in a plan's `run: bash seed.sh`. Nothing reads those while it loads. */
import { readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { isInside, tryOr } from "../../core/index.ts";

/** A text that may name files, and the directory from which its relative paths may start. */
export interface MentioningText {
  readonly text: string;
  readonly directory: string;
}

/** Where to look for the files. */
export interface MentionScope {
  /** The repository's root on this computer. */
  readonly root: string;
  /** The same directory on the drill's machines. */
  readonly rootOnMachines: string;
  /** The runbooks. Neither they nor the files that only they name are listed. */
  readonly ignoredFiles: readonly string[];
}

const PATH_LIKE_WORD = /[\w@+./-]+/g;
/** A larger file is data, such as a backup, and names no other file. */
const MAX_SCANNED_BYTES = 256 * 1024;

/** Lists the files that the texts name, and those that these name in turn. A path that is computed is not found. */
export function findMentionedFiles(texts: readonly MentioningText[], scope: MentionScope): readonly string[] {
  const found = new Set<string>();
  const queue = [...texts];

  for (const { directory, text } of queue) {
    const words = new Set(text.match(PATH_LIKE_WORD));

    for (const file of [...words].flatMap((word) => possiblePathsOf(word, directory, scope))) {
      const stats = tryOr(() => statSync(file, { throwIfNoEntry: false }), undefined);
      if (!stats?.isFile() || found.has(file) || scope.ignoredFiles.includes(file)) continue;

      found.add(file);
      queue.push(textOf(file));
    }
  }
  return [...found];
}

/** The text is empty if the file is large or cannot be read. */
export function textOf(file: string): MentioningText {
  const text = tryOr(() => (statSync(file).size > MAX_SCANNED_BYTES ? "" : readFileSync(file, "utf8")), "");
  return { text, directory: dirname(file) };
}

/** A word that begins with a slash may follow a variable, as in `"$(dirname "$0")/lib.sh"`. */
function possiblePathsOf(word: string, directory: string, { root, rootOnMachines }: MentionScope): readonly string[] {
  if (!/[./]/.test(word)) return [];

  const fromRoot = word.startsWith(`${rootOnMachines}/`) ? word.slice(rootOnMachines.length) : word;
  return [join(directory, word), join(root, fromRoot)].filter((path) => isInside(root, path));
}
