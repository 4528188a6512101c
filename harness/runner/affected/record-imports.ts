/** Records what a drill.ts imports, and gives it an API that records its calls. */
import { realpathSync } from "node:fs";
import { registerHooks } from "node:module";
import { fileURLToPath } from "node:url";
import { PUBLIC_API_URLS } from "../load/user-module.ts";
import { recordCalls } from "./record-calls.ts";

export interface Imports {
  /** The user's own modules, each with those of them that it imports. The paths are absolute. */
  readonly modules: ReadonlyMap<string, ReadonlySet<string>>;
  /** The specifiers of the packages and Node modules that they import. */
  readonly packages: ReadonlySet<string>;
}

/** Returns the growing lists of what `entryFile` imports, directly or through other modules of the user's. */
export async function recordImports(entryFile: string): Promise<Imports> {
  const modules = new Map([[realpathSync(entryFile), new Set<string>()]]);
  const packages = new Set<string>();

  const apiByUrl = new Map<string, { readonly name: string; readonly url: string }>();
  for (const [name, url] of PUBLIC_API_URLS) apiByUrl.set(url, { name, url: await recordingModuleOf(url) });

  registerHooks({
    resolve(specifier, context, nextResolve) {
      const resolution = nextResolve(specifier, context);
      const { url } = resolution;
      const { parentURL = "" } = context;
      const imported = parentURL.startsWith("file:") ? modules.get(fileURLToPath(parentURL)) : undefined;
      if (imported === undefined) return resolution;

      const api = apiByUrl.get(url);
      if (api !== undefined) {
        packages.add(api.name);
        return { url: api.url, format: "module" };
      }

      if (url.startsWith("file:") && !url.includes("/node_modules/")) {
        const path = fileURLToPath(url);
        imported.add(path);
        modules.set(path, modules.get(path) ?? new Set());
      } else {
        packages.add(specifier);
      }
      return resolution;
    },
  });

  return { modules, packages };
}

/** Returns the URL of a module with the same exports, whose functions record their calls. */
async function recordingModuleOf(apiUrl: string): Promise<string> {
  // The package bundles `recordCalls`, so it has no URL to import.
  Object.assign(globalThis, { drillbookRecordCalls: recordCalls });

  const names = Object.keys((await import(apiUrl)) as object);
  const source = `
    import * as api from ${JSON.stringify(apiUrl)};
    export const { ${names.join(", ")} } = drillbookRecordCalls(api);`;

  return `data:text/javascript,${encodeURIComponent(source)}`;
}
