/** Runs git in the user's repository. */
import { realpathSync } from "node:fs";
import { execaSync } from "execa";
import { badInput, SAFE_GIT_OPTIONS, workTreeOf } from "../../core/index.ts";

/** Git sets these for a hook. They would redirect a command from a temporary checkout to the user's repository. */
const WITHOUT_HOOK_VARIABLES = { GIT_DIR: undefined, GIT_INDEX_FILE: undefined, GIT_WORK_TREE: undefined };

/** Returns the root of the work tree around `cwd`, without symlinks. @throws DrillError `usage` if there is none. */
export function repositoryRootOf(cwd: string): string {
  const root = workTreeOf(realpathSync(cwd));
  if (root === undefined) throw badInput(`${cwd} is not in a git repository, so it has no versions to compare.`);
  return root;
}

/** Returns the output of a git command. Paths in `args` are not patterns. */
export function git(root: string, args: readonly string[], env: Readonly<Record<string, string>> = {}): string {
  // In a container, the work tree often belongs to another user.
  const options = [...SAFE_GIT_OPTIONS, "-c", "safe.directory=*", "--literal-pathspecs"];
  return execaSync("git", [...options, ...args], { cwd: root, env: { ...WITHOUT_HOOK_VARIABLES, ...env } }).stdout;
}

/** Returns the NUL-separated items that a git command prints with `-z`. */
export function gitList(root: string, command: string, args: readonly string[]): readonly string[] {
  const items = git(root, [command, "-z", ...args]).split("\0");
  return items.filter((item) => item !== "");
}

/** Returns the id of a ref's tree. @throws DrillError `usage` if the repository does not have it. */
export function treeOf(ref: string, root: string): string {
  try {
    return git(root, ["rev-parse", "--verify", "--end-of-options", `${ref}^{tree}`]);
  } catch (error) {
    const { message, stderr } = error as Error & { stderr?: string };
    throw badInput(`git cannot read ${ref} in ${root}: ${stderr || message}\nIn a shallow clone, fetch it first.`);
  }
}
