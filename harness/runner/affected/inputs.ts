/** Finds out which files a drill depends on. */
import { once } from "node:events";
import { extname } from "node:path";
import { Worker } from "node:worker_threads";
import type { CatalogueEntry } from "../load/catalogue.ts";
import { withLoadTimeout } from "../load/read-scenarios.ts";

/** Paths are absolute, and need not exist. A directory stands for all that it contains. */
export interface DrillInputs {
  /** What the drill imports or reads, and the directories that are copied with its scripts and playbooks. */
  readonly paths: readonly string[];
  /** The paths whose tracked files the workstation receives. */
  readonly trackedPaths: readonly string[];
  /** The backup that the cluster starts from. */
  readonly snapshot?: string | undefined;
  /** Why the drill may also depend on any other file, as a clause such as "it imports node:fs". */
  readonly whyIncomplete?: string | undefined;
}

const WORKER_MODULE_URL = new URL(`./inputs-worker${extname(import.meta.url)}`, import.meta.url);

/**
 * Loads the drill in a new thread. In a shared one, a module that several drills import would count only for the first.
 * @param runbook the absolute path of a runbook that replaces the drill's own.
 */
export async function findInputs(entry: CatalogueEntry, runbook?: string): Promise<DrillInputs> {
  const thread = new Worker(WORKER_MODULE_URL, { name: "inputs", workerData: { entry, runbook } });

  try {
    const [inputs] = await withLoadTimeout(entry.file, once(thread, "message"));
    return inputs as DrillInputs;
  } catch {
    // Running the drill reports the error.
    return { paths: [], trackedPaths: [], whyIncomplete: "its files could not all be loaded" };
  } finally {
    await thread.terminate();
  }
}
