import { fileURLToPath } from "node:url";
import { readTextFile } from "../core/index.ts";

/** Returns a script of this folder as a command for a machine's shell. The arguments must need no quoting. */
export function shellProgram(name: string, args: readonly string[]): string {
  const path = fileURLToPath(new URL(name, import.meta.url));

  return `set -- ${args.join(" ")}\n${readTextFile(path, name)}`;
}
