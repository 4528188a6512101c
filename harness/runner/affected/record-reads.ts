/** Records what this process reads. The recording never ends, so use a process that is thrown away. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { tryOr } from "../../core/index.ts";

/** Loading a drill is synchronous, and checks every path in its options with one of these. */
const READING_FUNCTIONS = ["existsSync", "openSync", "readdirSync", "readFileSync", "statSync"] as const;

/** The absolute paths of the files that were read or looked for, and of the directories that were listed, in order. */
export const recordedReads: string[] = [];

/** Starts the recording. Unlike a list of the options that name files, it also covers an option that is added later. */
export function recordReads(): void {
  const { statSync } = fs;

  for (const name of READING_FUNCTIONS) {
    const recordingFunction = new Proxy(fs[name], {
      apply(original, self, args: unknown[]): unknown {
        const path = args[0] instanceof URL ? fileURLToPath(args[0]) : args[0];

        if (typeof path === "string") {
          // Checking that a directory exists reads none of its files.
          const isDirectory = tryOr(() => statSync(path).isDirectory(), false);
          if (!isDirectory || name === "readdirSync") recordedReads.push(resolve(path));
        }
        return Reflect.apply(original, self, args);
      },
    });
    Object.assign(fs, { [name]: recordingFunction });
  }

  syncBuiltinESMExports();
}
