/** Worker thread that imports drill.ts modules one at a time. An error ends the thread and reaches the parent. */
import { setImmediate } from "node:timers/promises";
import { parentPort } from "node:worker_threads";
import type { CatalogueEntry } from "./catalogue.ts";
import { summarizeScenario } from "./summarize-scenario.ts";

parentPort?.on("message", (scenario: CatalogueEntry) => void loadAndReply(scenario));

async function loadAndReply(scenario: CatalogueEntry): Promise<void> {
  const drills = await summarizeScenario(scenario);
  // Yield once, so that an unhandled rejection surfaces now and is not blamed on the next drill.ts.
  await setImmediate();
  parentPort?.postMessage(drills);
}
