/** Loads a runbook of any form, as far as `init` and `read` need it before there is a drill. */
import { resolve } from "node:path";
import { blocksOf, formOf, loadCode, withPossibleCommands, type Block, type Code } from "../../runbook/index.ts";
import { withinLimits } from "../../runner/load/within-limits.ts";

export interface OutlinedRunbook {
  /** As the command line names it. */
  readonly file: string;
  readonly text: string;
  /** Undefined for Markdown. */
  readonly code: Code | undefined;
  /** Empty for code. */
  readonly blocks: readonly Block[];
}

export function loadOutline(file: string, text: string, cwd: string): OutlinedRunbook {
  const path = resolve(cwd, file);

  return withinLimits(file, () => {
    const code = formOf(path) === null ? undefined : loadCode(path, file);
    return { file, text, code, blocks: code === undefined ? blocksOf(text, file).map(withPossibleCommands) : [] };
  });
}
