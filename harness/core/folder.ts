import { existsSync, readdirSync, statSync } from "node:fs";

/** Lists the names of a folder's entries. Returns an empty list if `dir` does not exist or is a file. */
export function namesIn(dir: string): string[] {
  return existsSync(dir) && statSync(dir).isDirectory() ? readdirSync(dir) : [];
}
