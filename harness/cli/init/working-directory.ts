/** Finds the directory in which a script or a playbook is started, by where its files are. */
import { existsSync } from "node:fs";
import { dirname, join, posix, relative } from "node:path";
import { isInside } from "../../core/index.ts";
import { isLiteralPath, isRole, snippetsOf, type Code } from "../../runbook/index.ts";

/**
 * Gives the code a `cwd` if what it expects in its working directory lies only in a folder above it.
 * @param project the highest folder that may be chosen.
 */
export function withProposedCwd(code: Code, project: string): Code {
  if (isRole(code)) return code;

  const expected = code.form === "playbook" ? ["ansible.cfg", "roles"] : relativeScriptsOf(code);
  for (let root = code.root; isInside(project, root) && root !== dirname(root); root = dirname(root)) {
    if (!expected.some((path) => existsSync(join(root, path)))) continue;

    return root === code.root ? code : { ...code, root, cwd: relative(code.root, root) };
  }
  return code;
}

/** The files that a script runs or sources on its own machine, if their paths start in the working directory. */
function relativeScriptsOf(code: Code): readonly string[] {
  const calls = code.form === "script" ? snippetsOf(code, "recovery").flatMap((snippet) => snippet.calls) : [];
  const localCalls = calls.filter(({ host, isFunction }) => host === undefined && !isFunction);

  return localCalls.flatMap(({ words: [program = "", argument = ""] }) => {
    const path = ["source", ".", "bash", "sh"].includes(program) ? argument : program;
    return path.includes("/") && isLiteralPath(path) && !posix.isAbsolute(path) ? [path] : [];
  });
}
