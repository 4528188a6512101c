/** Creates a temporary copy of the repository as it is in a git ref. */
import { cpSync, existsSync, mkdirSync, mkdtempDisposableSync, readdirSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, relative, sep } from "node:path";
import { isInside, realPathOf, tryOr } from "../../core/index.ts";
import { isLeftOut } from "../../runbook/index.ts";
import { untrackedPaths } from "./changes.ts";
import { git, gitList, treeOf } from "./repository.ts";

/** What a drill reads from the working tree, as absolute paths. */
interface SharedInputs {
  readonly paths: readonly string[];
  readonly snapshot?: string | undefined;
}

/**
 * Checks out `ref` into the new directory `target`, without changing the repository at `root`. Installed packages and
 * the `inputs` that git ignores belong to no version, so they come from the working tree.
 * @throws DrillError `usage` if the ref, or its commit of a submodule, has not been fetched.
 */
export function checkOut(ref: string, root: string, target: string, ...inputs: readonly SharedInputs[]): void {
  writeFilesOf(ref, root, target);

  // A drill asks git for the project's root and its tracked files, so the copy must be a work tree of its own.
  git(target, ["init", "--quiet", "--template="]);
  git(target, ["add", "--all", "--force", "--intent-to-add"]);

  shareUnversionedFiles(root, target, inputs);
}

function writeFilesOf(ref: string, root: string, target: string): void {
  const tree = treeOf(ref, root);
  using indexDir = mkdtempDisposableSync(join(tmpdir(), "drillbook-index-"));
  const env = { GIT_INDEX_FILE: join(indexDir.path, "index") };

  mkdirSync(target, { recursive: true });
  git(root, ["read-tree", "--no-recurse-submodules", tree], env);
  git(root, ["checkout-index", "--all", `--prefix=${target}/`], env);

  for (const entry of gitList(root, "ls-tree", ["-r", tree])) {
    const [, commit, path] = /^\d+ commit (\w+)\t(.+)/s.exec(entry) ?? [];
    if (commit === undefined || path === undefined) continue;

    // A submodule that is not initialized is empty in the working tree, too.
    if (existsSync(join(root, path, ".git"))) writeFilesOf(commit, join(root, path), join(target, path));
  }
}

function shareUnversionedFiles(root: string, target: string, inputs: readonly SharedInputs[]): void {
  function share(path: string, create: (source: string, destination: string) => void): void {
    // The ref can have a symlink that leads out of the checkout.
    const destination = realPathOf(join(target, path));
    if (destination === undefined || !isInside(target, destination) || existsSync(destination)) return;

    mkdirSync(dirname(destination), { recursive: true });
    create(join(root, path), destination);
  }

  const untracked = untrackedPaths(root);

  // A workspace package is a symlink to tracked files, so each version has its own.
  function linkPackage(source: string, destination: string): void {
    const realPath = realPathOf(source) ?? source;
    const isVersioned = isInside(root, realPath) && !untracked.some((path) => isInside(join(root, path), realPath));
    symlinkSync(isVersioned ? join(target, relative(root, realPath)) : source, destination);
  }

  for (const directory of untracked.filter((path) => basename(path) === "node_modules")) {
    for (const name of packagesIn(join(root, directory))) share(join(directory, name), linkPackage);
  }

  // A backup is large, and a killed process must not leave a copy of its data behind.
  for (const { snapshot } of inputs) {
    if (snapshot !== undefined) share(relative(root, snapshot), symlinkSync);
  }

  // These must be copies: on the drill's machines, a symlink to the working tree would lead nowhere.
  const paths = inputs.flatMap((input) => input.paths);
  for (const path of ignoredFilesAmong(paths, root)) {
    share(path, (source, destination) => cpSync(source, destination, { recursive: true, verbatimSymlinks: true }));
  }
}

/** Lists the entries of a node_modules, with `@scope/name` for the packages of a scope. */
function packagesIn(directory: string): readonly string[] {
  const namesIn = (path: string): readonly string[] => tryOr(() => readdirSync(path), []);

  return namesIn(directory).flatMap((name) =>
    name.startsWith("@") ? namesIn(join(directory, name)).map((scoped) => join(name, scoped)) : name,
  );
}

function ignoredFilesAmong(paths: readonly string[], root: string): readonly string[] {
  return gitList(root, "ls-files", ["--others", "--ignored", "--exclude-standard"])
    .filter((file) => !file.split(sep).some(isLeftOut))
    .filter((file) => paths.some((path) => isInside(path, join(root, file))));
}
