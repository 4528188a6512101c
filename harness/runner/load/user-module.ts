/** Imports a drill.ts, a reporter, or a runbook that is a function. */
import { readFileSync } from "node:fs";
import { registerHooks, stripTypeScriptTypes, type ModuleHooks } from "node:module";
import { pathToFileURL } from "node:url";
import { SCENARIOS_DIR } from "./catalogue.ts";

const EXTENSION = import.meta.url.endsWith(".ts") ? "ts" : "js";

/** The modules of this installation that a drill can import, by specifier. */
export const PUBLIC_API_URLS: ReadonlyMap<string, string> = new Map([
  ["drillbook", new URL(`../../index.${EXTENSION}`, import.meta.url).href],
  ["drillbook/extend", new URL(`../../extend.${EXTENSION}`, import.meta.url).href],
]);

let registeredHooks: ModuleHooks | undefined;

/** Resolves "drillbook" to this installation, and loads .ts files as ES modules even in a CommonJS project. */
export async function importUserModule(file: string): Promise<{ readonly default?: unknown }> {
  // Node strips no types below node_modules, where the package has the functions of the built-in drills.
  const isPackaged = /\/node_modules\/.*\.ts$/.test(file);
  if (isPackaged || !file.startsWith(SCENARIOS_DIR)) {
    registeredHooks ??= registerUserHooks(isPackaged ? file : undefined);
  }

  return (await import(pathToFileURL(file).href)) as { readonly default?: unknown };
}

function registerUserHooks(packagedFile: string | undefined): ModuleHooks {
  return registerHooks({
    resolve: (specifier, context, nextResolve) => {
      const resolution = nextResolve(PUBLIC_API_URLS.get(specifier) ?? specifier, context);
      return resolution.url.endsWith(".ts") ? { ...resolution, format: "module-typescript" } : resolution;
    },
    load: (url, context, nextLoad) => {
      if (packagedFile === undefined || url !== pathToFileURL(packagedFile).href) return nextLoad(url, context);

      const source = stripTypeScriptTypes(readFileSync(packagedFile, "utf8"));
      return { format: "module", source, shortCircuit: true };
    },
  });
}
