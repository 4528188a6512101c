/** Runs a drill as a Vitest test. harness/vitest.ts generates the calls. */
import type { TestContext } from "vitest";
import type { CatalogueEntry } from "./catalogue.ts";
import { runEntries } from "./run-drill.ts";

/** Passes only if `drillbook run` would exit with 0. Skips the test if the host cannot run the drill. */
export async function runAsTest(
  drill: CatalogueEntry,
  { onTestFinished, signal, skip }: TestContext,
  options: object,
): Promise<void> {
  // Print to stderr, because Vitest's reporters use stdout.
  const running = runEntries([drill], { ...options, signal, onOutput: (text) => void process.stderr.write(text) });
  // When a test is cancelled, Vitest exits without waiting for it. This hook makes Vitest wait for the teardown.
  onTestFinished(async () => void (await Promise.allSettled([running])), 0);
  const { outcome, verdict } = await running;
  if (outcome === "skipped") skip(verdict);
  // Drop the stack trace, which would point to this function and not to the cause of the failure.
  if (outcome !== "passed") throw Object.assign(new Error(verdict), { name: "Verdict", stack: "" });
}
