/** Records what this thread reads and imports. The recording never ends, so use a thread that is thrown away. */
import fs from "node:fs";
import { registerHooks, syncBuiltinESMExports } from "node:module";
import { resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { tryOr } from "../../core/index.ts";
import { PUBLIC_API_URLS } from "../load/user-module.ts";

/** Loading a drill is synchronous, and checks every path in its options with one of these. */
const READING_FUNCTIONS = ["existsSync", "openSync", "readdirSync", "readFileSync", "statSync"] as const;

/**
 * Returns a growing set of absolute paths: the files that are read or looked for, and the directories that are listed.
 * Unlike a list of the options that name files, this also covers an option that is added later.
 */
export function recordReads(): ReadonlySet<string> {
  const paths = new Set<string>();
  const { statSync } = fs;

  for (const name of READING_FUNCTIONS) {
    const recordingFunction = new Proxy(fs[name], {
      apply(original, self, args: unknown[]): unknown {
        const path = args[0] instanceof URL ? fileURLToPath(args[0]) : args[0];

        if (typeof path === "string") {
          // Checking that a directory exists reads none of its files.
          const isDirectory = tryOr(() => statSync(path).isDirectory(), false);
          if (!isDirectory || name === "readdirSync") paths.add(resolve(path));
        }
        return Reflect.apply(original, self, args);
      },
    });
    Object.assign(fs, { [name]: recordingFunction });
  }

  syncBuiltinESMExports();
  return paths;
}

export interface Imports {
  /** The absolute paths of the user's own modules. */
  readonly modules: ReadonlySet<string>;
  /** The packages and Node modules that they import. */
  readonly packages: ReadonlySet<string>;
}

/** Returns the growing sets of what `entryFile` imports, directly or through other modules of the user's. */
export function recordImports(entryFile: string): Imports {
  const entryPath = fs.realpathSync(entryFile);
  const moduleUrls = new Set([pathToFileURL(entryPath).href]);
  const modules = new Set([entryPath]);
  const packages = new Set<string>();

  registerHooks({
    resolve(specifier, context, nextResolve) {
      const resolution = nextResolve(specifier, context);
      const { url } = resolution;
      if (!moduleUrls.has(context.parentURL ?? "")) return resolution;

      const entryPoint = PUBLIC_API_URLS.keys().find((name) => PUBLIC_API_URLS.get(name) === url);
      if (entryPoint !== undefined) {
        packages.add(entryPoint);
      } else if (url.startsWith("file:") && !url.includes("/node_modules/")) {
        moduleUrls.add(url);
        modules.add(fileURLToPath(url));
      } else {
        packages.add(specifier);
      }
      return resolution;
    },
  });

  return { modules, packages };
}
