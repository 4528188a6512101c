/** `drillbook/vitest`: makes each drill a test of a Vitest project. */
import { extname } from "node:path";
import { fileURLToPath } from "node:url";
import type * as catalogue from "./runner/load/catalogue.ts";
import type * as scenarios from "./runner/load/read-scenarios.ts";
import type { RunDrillOptions } from "./from-code.ts";

/** The options of `drills()`. Those of `runDrill` apply to every drill. */
export interface DrillsOptions extends Pick<
  RunDrillOptions,
  "allowSkips" | "controls" | "out" | "rate" | "retries" | "seed" | "showData" | "with"
> {
  /** Patterns of the drill.ts files, relative to Vitest's root. Default: all below `drills/`. */
  readonly include?: readonly string[];
  /** Modules whose default export is a `Reporter`, relative to the working directory. `onEnd` follows each test. */
  readonly reporters?: readonly string[];
}

/** A project for Vitest's `test.projects`. */
export interface DrillsProject {
  readonly plugins: { readonly name: string; load(id: string): Promise<string | undefined> }[];
  readonly test: { readonly name: string; readonly include: string[] };
}

/** These modules are loaded by their URL. Otherwise Vite would bundle them with its configuration, at every start. */
const urlOf = (name: string): URL => new URL(`${name}${extname(import.meta.url)}`, import.meta.url);

/**
 * Returns the Vitest project `drills`, with one test for each drill. A test fails with the verdict as its message. If
 * the host cannot run the drill, it fails too, or is skipped with `allowSkips`. The drills run one at a time.
 *
 * @throws Error if Vitest runs on a version of Node before 24.4.
 * @example
 * import { defineConfig } from "vitest/config";
 * export default defineConfig({ test: { projects: [drills()] } });
 */
export function drills({ include = ["drills/**/drill.{ts,js}"], ...options }: DrillsOptions = {}): DrillsProject {
  requireNode24();

  const load = async (file: string): Promise<string | undefined> =>
    /\/drill\.[jt]s$/.test(file) ? testModuleOf(file, options) : undefined;

  const test = {
    name: "drills",
    include: [...include],
    fileParallelism: false,
    // Drills measure time, so they run after all other projects.
    sequence: { groupOrder: 1000 },
    // Each drill runs in a process of its own, and enforces its own timeouts.
    isolate: false,
    testTimeout: 0,
    server: { deps: { external: [/\/harness\/run-as-test\.[jt]s$/] } },
  };
  return { plugins: [{ name: "drillbook", load }], test };
}

/** Without `"type": "module"`, Vite loads this module with `require`, which bypasses the package's check for imports. */
function requireNode24(): void {
  const { node } = process.versions;
  if (node.localeCompare("24.4.0", "en", { numeric: true }) >= 0) return;

  throw new Error(`drillbook/vitest needs Node 24.4.0 or later, but Vitest is running on Node ${node}.`);
}

/** Returns the source that Vitest runs in place of a drill.ts. */
async function testModuleOf(file: string, options: DrillsOptions): Promise<string> {
  const { scenarioAtPath } = (await import(urlOf("runner/load/catalogue").href)) as typeof catalogue;
  const { readScenarios } = (await import(urlOf("runner/load/read-scenarios").href)) as typeof scenarios;
  const cases = await readScenarios([scenarioAtPath(file, process.cwd())]);

  const runAsTestPath = fileURLToPath(urlOf("run-as-test"));
  const lines = ['import { test } from "vitest";', `import { runAsTest } from ${JSON.stringify(runAsTestPath)};`];

  // The names are literals, because IDEs and `vitest list` find tests statically.
  for (const { id } of cases) {
    const call = `runAsTest(${JSON.stringify({ id, file })}, context, ${JSON.stringify(options)})`;
    lines.push(`test(${JSON.stringify(id)}, (context) => ${call});`);
  }

  return lines.join("\n");
}
