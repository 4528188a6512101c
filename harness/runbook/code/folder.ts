/** The files around a script, a playbook or a function: which are copied with it, and which are part of it. */
import { hash } from "node:crypto";
import { globSync, lstatSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, join, matchesGlob, relative } from "node:path";
import { formatBytes, isInside, LIMITS, readScriptFile, readTextFile, tryOr } from "../../core/index.ts";
import { stateFolderPath } from "../../sandbox/machine/index.ts";
import type { Code } from "./code.ts";
import { inventoryFileOf } from "./inventory.ts";

const NOT_COPIED = new Set([".git", ".venv", ".drillbook-cache", "node_modules", "reports", "drill-history"]);

/** The limits on the files that are copied to a machine, for messages. */
export const COPY_LIMITS: string = `${LIMITS.copiedFiles.toLocaleString("en")} files or ${formatBytes(LIMITS.totalBytes)}`;

const PARTS = "**/{*.{sh,bash,env,py,yml,yaml,j2,ts,js},*_vars/*,*_vars/*/*}";
const ROLE_FOLDERS = new Set(["tasks", "handlers", "vars", "defaults", "templates", "meta"]);

/** Whether this is one of the folders that are not copied with the code. */
export function isLeftOut(path: string): boolean {
  return NOT_COPIED.has(basename(path));
}

/**
 * Returns a filter for paths below `root` that rejects the folders in `NOT_COPIED` and Drillbook's state folder.
 * The state folder holds the machines' disks, so copying it to a machine would never end.
 */
export function userFilesFilter(root: string): (path: string) => boolean {
  // Before the first drill, the state folder does not exist.
  const statePath = tryOr(() => stateFolderBelow(root), undefined);
  const isState = (path: string): boolean => statePath !== undefined && isInside(statePath, path);

  return (path) => !isLeftOut(path) && !isState(path);
}

/** The state folder is below `root` if, for example, a script is in the home directory. `root` may contain symlinks. */
function stateFolderBelow(root: string): string | undefined {
  const realRoot = realpathSync(root);
  const state = realpathSync(stateFolderPath());

  return isInside(realRoot, state) ? join(root, relative(realRoot, state)) : undefined;
}

/** Finds the user's files below `root` that match the patterns. The paths are relative to `root`. */
export function globUserFiles(root: string, patterns: string | readonly string[]): string[] {
  const isUserFile = userFilesFilter(root);
  const matches = globSync(patterns, { cwd: root, exclude: isLeftOut });

  return matches.filter((name) => isUserFile(join(root, name)));
}

/** Whether the folder has more to copy than `COPY_LIMITS`. */
export function isTooLarge(folder: string): boolean {
  return exceedsLimits(filesIn(folder));
}

/** The same for these files. */
export function exceedsLimits(files: Iterable<string>): boolean {
  let count = 0;
  let bytes = 0;

  for (const file of files) {
    count++;
    bytes += lstatSync(file).size;
    if (count > LIMITS.copiedFiles || bytes > LIMITS.totalBytes) return true;
  }
  return false;
}

/** The paths below a folder that are copied with it, other than folders. Follows no link. */
export function* filesIn(folder: string, isUserFile = userFilesFilter(folder)): Generator<string> {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);

    if (!entry.isDirectory()) {
      yield path;
    } else if (isUserFile(path)) {
      yield* filesIn(path, isUserFile);
    }
  }
}

/**
 * The texts of the files that the code names, directly or through each other, by their path below its root: sourced files,
 * child scripts, modules, task files and roles. A playbook also has its inventory's file, `group_vars` and `host_vars`.
 * @param former Paths that an earlier version had. The text of one that is gone is empty.
 * @param mayRead The text of a path that it rejects is empty, too.
 */
export function partsOf(
  code: Code,
  former: readonly string[] = [],
  mayRead: (name: string) => boolean = () => true,
): ReadonlyMap<string, string> {
  const { form, path, root, text } = code;
  const inventoryFile = inventoryFileOf(code);
  const presentNames = globUserFiles(root, PARTS);
  if (inventoryFile !== undefined) presentNames.push(inventoryFile);

  const formerNames = former.filter((name) => matchesGlob(name, PARTS));
  const names = [...presentNames, ...formerNames].filter((name) => join(root, name) !== path).sort();

  const impliedWords = form === "playbook" ? `group_vars host_vars ${inventoryFile ?? ""}` : "";
  const sources = [`${relative(root, path)}\n${impliedWords}\n${text}`];
  const parts = new Map<string, string>();
  const unreadByReference = Map.groupBy(new Set(names), referenceTo);

  // The loop also visits the sources that it adds.
  for (const source of sources) {
    const references = [...unreadByReference.keys()].filter((reference) => source.includes(reference));
    const named = references.flatMap((reference) => unreadByReference.get(reference) ?? []);
    for (const reference of references) unreadByReference.delete(reference);

    for (const name of named.sort()) {
      const part = mayRead(name) ? readPart(join(root, name)) : "";
      parts.set(name, part);
      sources.push(part);
    }
  }
  return parts;
}

/** Empty for what the patterns also match: a directory, a file that is gone, or large data such as a bundle of manifests. */
function readPart(path: string): string {
  const stats = tryOr(() => statSync(path), undefined);
  if (stats?.isFile() !== true || stats.size > LIMITS.textBytes) return "";

  const name = relative(process.cwd(), path);
  return /\.(?:ba)?sh$/.test(path) ? readScriptFile(path, name) : readTextFile(path, name);
}

/** The word by which code refers to a file: its role, its folder of variables, or else its own name. */
function referenceTo(path: string): string {
  const folders = path.split("/").slice(0, -1);

  for (const [index, folder] of folders.entries()) {
    if (ROLE_FOLDERS.has(folders[index + 1] ?? "")) return folder;

    const varsFolder = /\w+_vars$/.exec(folder)?.[0];
    if (varsFolder !== undefined) return varsFolder;
  }
  return basename(path);
}

/** The SHA-256 of the code's text and its parts together. */
export function digestOf(code: Code): string {
  return hash("sha256", [code.text, ...partsOf(code).values()].join(""));
}
