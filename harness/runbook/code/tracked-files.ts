/** The files of the user's repository that the workstation gets if the drill has a site or an application. */
import { lstatSync, realpathSync } from "node:fs";
import { basename, dirname, join, posix, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { execaSync } from "execa";
import {
  badInput,
  DrillError,
  isGitData,
  isInside,
  readTextFile,
  SAFE_GIT_OPTIONS,
  tryOr,
  workTreeOf,
} from "../../core/index.ts";
import type { Site } from "../../sandbox/site/index.ts";
import type { TrackedFiles } from "./code.ts";
import { DEFAULT_REPOSITORY_PATH } from "../run-env.ts";
import { COPY_LIMITS, exceedsLimits, filesIn } from "./folder.ts";

/** A built-in runbook needs nothing from the repository that Drillbook is installed in. */
const BUILT_IN_RUNBOOKS = fileURLToPath(new URL("../../../scenarios", import.meta.url));

/**
 * Lists the files for a runbook.
 * @param site the user's site, if there is one. With `install`, its files must be where its installer had them, so the
 * runbook's location does not count: pass the drill's own file.
 * @param allowOutside the files may hold real keys, so then only those count that the site lists.
 * @throws DrillError `usage` if the site lists a path without files, or if there is too much to copy.
 */
export function trackedFilesOf(site: Site | undefined, runbookFile: string, allowOutside = false): TrackedFiles {
  const folder = tryOr(() => realpathSync(dirname(runbookFile)), site?.folder);
  if (folder === undefined) throw badInput(`${runbookFile} does not exist.`);

  const isBuiltIn = isInside(BUILT_IN_RUNBOOKS, folder) && isInside(BUILT_IN_RUNBOOKS, site?.folder ?? folder);
  const workTree = isBuiltIn ? undefined : workTreeOf(folder);
  const root = workTree ?? commonFolderOf([folder, ...foldersOfInstall(site)]);

  const listed = site?.trackedFiles ?? (allowOutside ? [] : undefined);
  const candidates = workTree === undefined ? filesOutsideGit(root) : filesInGit(root);
  const wanted = listed?.flatMap((entry) => requireFiles(entry, candidates, root)) ?? candidates;

  const paths = [...new Set(wanted)].filter((path) => isFileOrLink(join(root, path)));
  if (exceedsLimits(paths.map((path) => join(root, path)))) {
    const problem = `there are over ${COPY_LIMITS} to copy to the workstation`;
    const fix = "List the paths that the runbook needs under trackedFiles in a site.yaml.";
    throw badInput(`${site?.file ?? runbookFile}: ${problem}. ${fix}`);
  }
  return { root, destination: site?.repositoryPath ?? DEFAULT_REPOSITORY_PATH, paths, isStrict: allowOutside };
}

function foldersOfInstall(site: Site | undefined): readonly string[] {
  if (site?.folder === undefined || site.install === undefined) return [];
  return [site.folder, ...site.install.map(({ options, path }) => resolve(dirname(path), options.cwd ?? "."))];
}

function commonFolderOf(folders: readonly string[]): string {
  let common = folders[0] ?? "/";
  while (folders.some((folder) => !isInside(common, folder))) common = dirname(common);
  return common;
}

/** Returns a test of whether git tracks a file of the host. Outside a work tree, every file counts as tracked. */
export function trackedFileFilter(): (file: string) => boolean {
  const pathsByWorkTree = new Map<string, ReadonlySet<string>>();

  return (file) => {
    const folder = tryOr(() => realpathSync(dirname(file)), dirname(file));
    const workTree = isInside(BUILT_IN_RUNBOOKS, folder) ? undefined : workTreeOf(folder);
    if (workTree === undefined) return true;

    const paths = pathsByWorkTree.get(workTree) ?? new Set(filesInGit(workTree));
    pathsByWorkTree.set(workTree, paths);
    return paths.has(relative(workTree, join(folder, basename(file))));
  };
}

/** Returns a filter for `Disk.copyIn` that passes these files, and the folders above them. */
export function filterOf(files: readonly string[]): (path: string) => boolean {
  const paths = new Set<string>();

  for (const file of files) {
    for (let path = file; !paths.has(path); path = dirname(path)) paths.add(path);
  }
  return (path) => paths.has(path);
}

/**
 * The texts of the Makefiles and scripts that the commands may call. A script can call another in ways that its text
 * does not show, so all of them count once the commands name one, its directory, or a program such as `make`.
 */
export function scriptsCalledBy(commands: readonly string[], { paths, root }: TrackedFiles): readonly string[] {
  const scripts = paths.filter((path) => tryOr(() => isScript(join(root, path)), false));

  const names = scripts.flatMap((path) => [posix.basename(path), `${posix.basename(posix.dirname(path))}/`]);
  const mayCallScript = (text: string): boolean =>
    /\bmake\b|\.sh\b/.test(text) || names.some((name) => text.includes(name));
  if (!commands.some(mayCallScript)) return [];

  return scripts.flatMap((path) => tryOr(() => [readTextFile(join(root, path))], []));
}

/** A symlink may lead anywhere, so it does not count. */
function isScript(file: string): boolean {
  const isExecutable = (lstatSync(file).mode & 0o100) !== 0;
  const hasScriptName = /(?:makefile|\.mk|\.sh|\.bash)$/i.test(file);
  return (isExecutable || hasScriptName) && realpathSync(file) === file;
}

function filesInGit(workTree: string): readonly string[] {
  // In a container, the work tree often belongs to another user.
  const args = [...SAFE_GIT_OPTIONS, "-c", "safe.directory=*", "ls-files", "-z", "--recurse-submodules"];
  const { failed, message, stdout } = execaSync("git", args, { cwd: workTree, reject: false });
  if (failed) throw new DrillError("environment", "prepare", `git could not list the tracked files. ${message}`);

  return stdout.split("\0").filter((path) => path !== "");
}

function filesOutsideGit(folder: string): readonly string[] {
  return [...filesIn(folder)].map((file) => relative(folder, file)).filter((path) => !isGitData(path));
}

function requireFiles(
  { path, place }: NonNullable<Site["trackedFiles"]>[number],
  candidates: readonly string[],
  root: string,
): readonly string[] {
  const files = candidates.filter((candidate) => isInside(posix.join("/", path), `/${candidate}`));
  if (files.length > 0) return files;

  const rootName = relative(process.cwd(), root) || ".";
  throw badInput(`${place}: trackedFiles: no tracked file is at ${path}. Paths start at ${rootName}/.`);
}

/** Git also lists a file that was deleted since the last commit. */
function isFileOrLink(path: string): boolean {
  const stats = tryOr(() => lstatSync(path), undefined);
  return stats !== undefined && (stats.isFile() || stats.isSymbolicLink());
}
