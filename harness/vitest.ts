/** `drillbook/vitest`: makes each drill a test of a Vitest project. */
import { extname } from "node:path";
import { fileURLToPath } from "node:url";
import type * as catalogue from "./runner/catalogue.ts";
import type * as scenarios from "./runner/read-scenarios.ts";
import type { RunDrillOptions } from "./runner/run-drill.ts";

/** The options of `drills()`. Those of `runDrill` apply to every drill. */
export interface DrillsOptions extends Pick<RunDrillOptions, "controls" | "out" | "rate" | "seed" | "with"> {
  /** Patterns of the drill.ts files, relative to Vitest's root. Default: all below `drills/`. */
  readonly include?: readonly string[];
}

/** A project for Vitest's `test.projects`. */
export interface DrillsProject {
  readonly plugins: { readonly name: string; load(id: string): Promise<string | undefined> }[];
  readonly test: { readonly name: string; readonly include: string[] };
}

/** These modules are loaded by their URL. Otherwise Vite would bundle them with its configuration, at every start. */
const urlOf = (name: string): URL => new URL(`runner/${name}${extname(import.meta.url)}`, import.meta.url);

/**
 * Returns the Vitest project `drills`, with one test for each drill. A test fails with the verdict as its message, and
 * is skipped if this computer cannot run the drill. The drills run one at a time.
 *
 * @example export default defineConfig({ test: { projects: [drills()] } });
 */
export function drills({ include = ["drills/**/drill.ts"], ...options }: DrillsOptions = {}): DrillsProject {
  const load = async (file: string): Promise<string | undefined> => {
    if (!file.endsWith("/drill.ts")) return undefined;
    const { scenarioAtPath } = (await import(urlOf("catalogue").href)) as typeof catalogue;
    const { readScenarios } = (await import(urlOf("read-scenarios").href)) as typeof scenarios;
    // The names are literals, because IDEs and `vitest list` find tests statically.
    const tests = (await readScenarios([scenarioAtPath(file, process.cwd())])).map(
      ({ id }) =>
        `test(${JSON.stringify(id)}, (context) => runAsTest(${JSON.stringify({ id, file })}, context, ${JSON.stringify(options)}));`,
    );
    const imports = `import { test } from "vitest";\nimport { runAsTest } from ${JSON.stringify(fileURLToPath(urlOf("vitest")))};`;
    return [imports, ...tests].join("\n");
  };
  const test = {
    name: "drills",
    include: [...include],
    fileParallelism: false,
    // Drills measure time, so they run after all other projects.
    sequence: { groupOrder: 1000 },
    // Each drill runs in a process of its own, and enforces its own timeouts.
    isolate: false,
    testTimeout: 0,
    server: { deps: { external: [/\/harness\/runner\/vitest\.[jt]s$/] } },
  };
  return { plugins: [{ name: "drillbook", load }], test };
}
