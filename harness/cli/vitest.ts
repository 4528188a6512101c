/** Runs drills as Vitest tests. See vitest.config.ts. */
import { randomInt } from "node:crypto";
import { basename, dirname, join } from "node:path";
import type { TestContext } from "vitest";
import { DrillError } from "../core/index.ts";
import type { SuiteDrill } from "../judge/index.ts";
import { outcomeReasons } from "../report/index.ts";
import { SUBSTRATES } from "../machine/index.ts";
import type { CatalogueEntry } from "./catalogue.ts";
import { runDrills, type RunSession } from "./each-drill.ts";
import { readScenarios } from "./read-scenarios.ts";
import type { RunOptions } from "./request.ts";
import { printableLines, currentTerminal } from "./terminal.ts";

/** The folder for the runs' reports. It is the default of `--out`. */
const REPORTS_DIR = "reports";

/** Options that only Drillbook's own tests set. */
export type DrillTestOptions = Pick<RunOptions, "workerModule">;

/**
 * Generates the tests for a drill.ts. Test names are literals, because IDEs and `vitest list` find tests statically.
 * @param file absolute path of the drill.ts
 */
export async function testFileOf(file: string, options: DrillTestOptions = {}): Promise<string> {
  const drills = await readScenarios([{ id: basename(dirname(file)), file }]);
  const testSourceLines = drills.map(({ id }) => {
    const drill: CatalogueEntry = { id, file };
    return `test(${JSON.stringify(id)}, (context) => runAsTest(${JSON.stringify(drill)}, context, ${JSON.stringify(options)}));`;
  });
  const imports = [
    `import { test } from "vitest";`,
    `import { runAsTest } from ${JSON.stringify(import.meta.filename)};`,
  ];
  return [...imports, ...testSourceLines].join("\n");
}

/**
 * Passes only if `drillbook run` would exit with 0. Skips the test if the host cannot run the drill.
 * @throws Error with the failure and the report's path.
 */
export async function runAsTest(
  drill: CatalogueEntry,
  { onTestFinished, signal, skip }: TestContext,
  options: DrillTestOptions,
): Promise<void> {
  const terminal = currentTerminal();
  const session: RunSession = {
    options: { out: join(terminal.cwd, REPORTS_DIR), keep: false, ...options },
    terminal,
    // Print to stderr, because Vitest's reporters use stdout.
    output: terminal.stderr,
    seeds: [randomInt(2 ** 32)],
    hostSupport: async (kind) => SUBSTRATES[kind].find(),
    interrupts: { graceful: signal, forced: new AbortController().signal, [Symbol.dispose]: () => {} },
    resultJsonTexts: [],
  };
  const pendingSuite = runDrills([drill], session);
  // When a test is cancelled, Vitest exits without waiting for it. This hook makes Vitest wait for the teardown.
  onTestFinished(async () => void (await Promise.allSettled([pendingSuite])), 0);
  const [drillResult] = (await pendingSuite).drills;
  if (drillResult === undefined) throw new DrillError("interrupted", "run", "the drill was not begun");
  if (drillResult.outcome === "skipped") skip(outcomeReasons(drillResult).join(" "));
  if (drillResult.outcome !== "passed" || signal.aborted) throw testFailureError(drillResult);
}

function testFailureError(drillResult: SuiteDrill): Error {
  const reportPathLines = drillResult.runs.flatMap(({ runId }) =>
    runId === null ? [] : [`report: ${join(REPORTS_DIR, runId, "report.html")}`],
  );
  const error = new Error([...outcomeReasons(drillResult), ...reportPathLines].map(printableLines).join("\n"));
  error.name = reportPathLines.length === 0 ? "NOT RUN" : drillResult.outcome.toUpperCase();
  // Drop the stack trace, which would point to this function and not to the cause of the failure.
  error.stack = "";
  return error;
}
