/** Compares a runbook with an earlier version of it. */
import { dirname, relative, resolve } from "node:path";
import { diff } from "node:util";
import { badInput, exec, messageOf, SAFE_GIT_OPTIONS } from "../../core/index.ts";

export interface Numbered {
  readonly line: number;
  readonly text: string;
}

/** Lists what was removed (`-`) and added (`+`). Ignores changed line numbers. */
export function diffItems(oldItems: readonly Numbered[], newItems: readonly Numbered[]): readonly string[] {
  if (oldItems.length + newItems.length === 0) return [];

  const oldTexts = oldItems.map(({ text }) => text);
  const newTexts = newItems.map(({ text }) => text);
  const changes: string[] = [];
  let oldIndex = 0;
  let newIndex = 0;

  // `side` is 1 for what only the old version has, and -1 for what only the new one has.
  for (const [side, text] of diff(oldTexts, newTexts)) {
    if (side > 0) changes.push(formatChange("-", oldItems[oldIndex]?.line, text));
    if (side < 0) changes.push(formatChange("+", newItems[newIndex]?.line, text));
    if (side >= 0) oldIndex++;
    if (side <= 0) newIndex++;
  }
  return changes;
}

function formatChange(sign: "+" | "-", line: number | undefined, text: string): string {
  const markedText = text.replaceAll("\n", `\n${sign}   `);
  return `${sign} line ${line}, ${markedText}`;
}

/** The content of each file in a git revision, or null where it has none. The first file decides the repository. */
export async function textsAt(base: string, files: readonly string[], cwd: string): Promise<(string | null)[]> {
  const folder = dirname(resolve(cwd, files[0] ?? ""));
  const git = async (...args: string[]): Promise<string> => exec("git", [...SAFE_GIT_OPTIONS, "-C", folder, ...args]);
  await git("rev-parse", "--verify", "--end-of-options", `${base}^{commit}`).catch((error: unknown) => {
    throw badInput(`--base ${base} is not a git revision in this repository. Fetch it first. ${messageOf(error)}`);
  });

  const paths = files.map((file) => relative(folder, resolve(cwd, file)));
  return Promise.all(paths.map(async (path) => git("show", `${base}:./${path}`).catch(() => null)));
}

/** The last commit that has changed the file. Undefined if git does not know it. */
export async function lastCommitOf(file: string, cwd: string): Promise<string | undefined> {
  const args = ["rev-list", "--max-count=1", "HEAD", "--", file];
  const commit = await exec("git", [...SAFE_GIT_OPTIONS, "-C", cwd, ...args]).catch(() => "");
  return commit.trim() || undefined;
}

/** The paths below a folder that a git revision has, and the folder no longer has. */
export async function deletedSince(base: string, folder: string): Promise<string[]> {
  const args = ["diff", "-z", "--name-only", "--no-renames", "--diff-filter=D", "--relative", "--end-of-options", base];
  const names = await exec("git", [...SAFE_GIT_OPTIONS, "-C", folder, ...args, "--"]).catch(() => "");
  return names.split("\0");
}
