/** The difference between two versions of the repository. */
import { hash } from "node:crypto";
import { lstatSync, readlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import { decodeText, fileHash, isInside, readTextFile, realPathOf, tryOr } from "../../core/index.ts";
import type { ShardOrigin } from "../../analysis/judge/index.ts";
import { git, gitList, repositoryRootOf, treeOf } from "./repository.ts";

/** Two git refs. Without `head`, the new version is the working tree. */
export interface Refs {
  readonly base: string;
  readonly head?: string;
}

export interface ChangedFile {
  /** Relative to the repository's root. */
  readonly path: string;
  readonly isDeleted: boolean;
  /** Whether it is a symlink in either version. */
  readonly isSymlink: boolean;
}

const SYMLINK_MODE = "120000";
/** A rename counts as a deletion and an addition, because a drill may use either path. */
const DIFF_OPTIONS = ["--no-renames", "--no-ext-diff", "--no-textconv", "--no-color", "--ignore-submodules=untracked"];

/** Lists the tracked files and submodules that differ. @throws DrillError `usage` for an unknown ref. */
export function changedFiles(refs: Refs, root: string): readonly ChangedFile[] {
  const output = git(root, ["diff", "--raw", "-z", ...DIFF_OPTIONS, ...treesOf(refs, root), "--"]);

  // See "Raw output format" in git-diff(1).
  const records = output.matchAll(/:(\d+) (\d+) \S+ \S+ (\w+)\0([^\0]+)\0/g);
  return [...records].map(([, oldMode, newMode, status, path = ""]) => ({
    path,
    isDeleted: status === "D",
    isSymlink: oldMode === SYMLINK_MODE || newMode === SYMLINK_MODE,
  }));
}

/** Undefined without git, outside a repository, or before its first commit. */
export function headCommitOf(cwd: string): string | undefined {
  return tryOr(() => git(repositoryRootOf(cwd), ["rev-parse", "--verify", "HEAD"]), undefined);
}

/** Whether a tracked file differs from HEAD, or a new file is neither ignored nor in the reports folder. */
export function hasUncommittedChanges(cwd: string, reportsDir: string): boolean {
  const root = repositoryRootOf(cwd);
  if (changedFiles({ base: "HEAD" }, root).length > 0) return true;

  const reports = realPathOf(resolve(cwd, reportsDir)) ?? reportsDir;
  const newFiles = gitList(root, "ls-files", ["--others", "--exclude-standard"]);
  return newFiles.some((path) => !isInside(reports, join(root, path)));
}

/** Identifies the contents of the tracked files. Null without git, outside a repository, or before its first commit. */
export async function gitStateOf(cwd: string): Promise<ShardOrigin["git"]> {
  const commit = headCommitOf(cwd);
  if (commit === undefined) return null;

  // The text of a diff would depend on each host's git configuration.
  const root = repositoryRootOf(cwd);
  const changes: unknown[] = [];
  for (const { isDeleted, path } of changedFiles({ base: commit }, root)) {
    changes.push({ path, contents: isDeleted ? null : await describeContents(join(root, path)) });
  }

  return { commit, changesSha256: hash("sha256", JSON.stringify(changes)) };
}

async function describeContents(path: string): Promise<unknown> {
  const stats = lstatSync(path);
  if (stats.isSymbolicLink()) return readlinkSync(path);
  if (stats.isFile()) return { sha256: await fileHash(path), isExecutable: (stats.mode & 0o100) !== 0 };

  const isCheckedOutSubmodule = repositoryRootOf(path) === path;
  return isCheckedOutSubmodule ? gitStateOf(path) : null;
}

/** Lists the paths that git does not track, ignored or not. A directory stands for all that it contains. */
export function untrackedPaths(root: string): readonly string[] {
  return gitList(root, "ls-files", ["--others", "--directory", "--no-empty-directory"]);
}

/** Returns a file's text in a ref, or else in the working tree. @throws if that version lacks the file. */
export function textAt(ref: string | undefined, path: string, root: string): string {
  if (ref === undefined) return readTextFile(join(root, path));
  return decodeText(Buffer.from(git(root, ["show", `${treeOf(ref, root)}:${path}`])), path);
}

/** Returns the hunks of one file's unified diff. Empty if no line has changed, as for a binary file or a new mode. */
export function hunksOf(path: string, refs: Refs, root: string): string {
  const diff = git(root, ["diff", "--unified=1", ...DIFF_OPTIONS, ...treesOf(refs, root), "--", path]);

  const start = diff.search(/^@@/m);
  return start === -1 ? "" : diff.slice(start);
}

function treesOf({ base, head }: Refs, root: string): readonly string[] {
  const refs = head === undefined ? [base] : [base, head];
  return refs.map((ref) => treeOf(ref, root));
}
