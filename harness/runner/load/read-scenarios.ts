/** Imports drill.ts modules (scenarios) in a thread, so that one that hangs or crashes does not block the others. */
import { once } from "node:events";
import { extname } from "node:path";
import { Worker } from "node:worker_threads";
import { DrillError, finishesWithin, messageOf, systemClock, type Clock } from "../../core/index.ts";
import type { CatalogueEntry } from "./catalogue.ts";
import type { DrillCoverage } from "./drill-coverage.ts";

/** A drill, or a placeholder for a drill.ts that failed to load (`loadError`). */
export interface DrillSummary extends CatalogueEntry {
  readonly title?: string;
  readonly system?: string;
  readonly proves?: string;
  /** The absolute path of the runbook, if there is one. For an inline function, that of the drill. */
  readonly runbook?: string | undefined;
  /** What the drill needs from the host. */
  readonly needs?: readonly string[];
  readonly programs?: readonly string[];
  /** The Debian packages that it needs in Drillbook's image. */
  readonly packages?: readonly string[];
  /** Its site's `baseImage`. Docker builds that, but the drill runs in namespaces, and as quickly as on other sites. */
  readonly baseImage?: string | undefined;
  /** The absolute paths of the files that it names. */
  readonly files?: readonly string[];
  /** The members among which `--member` can choose. */
  readonly selectableMembers?: readonly string[];
  readonly expected?: "passed" | "failed";
  /** What `--size` and `--data` may give it. Undefined if it takes neither. */
  readonly startData?: { readonly maxBytes: number; readonly takesBackup: boolean } | undefined;
  /** Only if the request has `coverageFrom`. */
  readonly coverage?: DrillCoverage;
}

/** A drill.ts to import. */
export interface ScenarioRequest extends CatalogueEntry {
  /** Also reads each drill's runbook and site, which takes longer, and names them by their paths from this directory. */
  readonly coverageFrom?: string;
}

/** The timeout for importing a drill.ts. That normally takes half a second, but up to 10 s on a heavily loaded host. */
const IMPORT_TIMEOUT_MS = 60_000;

/** Sleeps in 10 ms steps. On an overloaded host each step runs late, so drills deliberately get longer to load. */
const LAGGING_CLOCK: Clock = {
  ...systemClock(),
  sleep: async (ms, signal) => {
    for (let remainingMs = ms; remainingMs > 0; remainingMs -= 10) await systemClock().sleep(10, signal);
  },
};

/** The module of the thread that imports drills. It has this file's extension: .ts in a clone, .js in the package. */
const WORKER_MODULE_URL = new URL(`./read-scenarios-worker${extname(import.meta.url)}`, import.meta.url);

/** Imports the drill.ts of each given folder and returns all their drills, in order. Only tests pass `clock`. */
export async function readScenarios(
  scenarios: readonly ScenarioRequest[],
  clock?: Clock,
): Promise<readonly DrillSummary[]> {
  const drills: DrillSummary[] = [];
  let thread: Worker | null = null;
  for (const scenario of scenarios) {
    thread ??= startThread();
    thread.postMessage(scenario);
    try {
      const [reply] = await withLoadTimeout(scenario.file, once(thread, "message"), clock);
      drills.push(...(reply as readonly DrillSummary[]));
    } catch (error) {
      const isBadInput = (error as Partial<DrillError> | null)?.code === "usage";
      drills.push({ ...scenario, isBadInput, loadError: messageOf(error) });
      await thread.terminate();
      thread = null;
    }
  }

  await thread?.terminate();
  return drills;
}

/** Discards what a drill.ts prints, because it may hold a secret. A run imports the file again, and filters its output. */
function startThread(): Worker {
  const thread = new Worker(WORKER_MODULE_URL, { name: "scenarios", stdout: true, stderr: true });
  thread.stdout.resume();
  thread.stderr.resume();
  return thread;
}

/**
 * Awaits `promise`, which loads the drill module `file`, with a timeout.
 * @throws DrillError `harness` on timeout, or the load error.
 */
export async function withLoadTimeout<T>(file: string, promise: Promise<T>, clock: Clock = LAGGING_CLOCK): Promise<T> {
  if (await finishesWithin(clock, promise, IMPORT_TIMEOUT_MS)) return promise;

  const hint = "look for an endless loop, an `await` that never resolves, or an overloaded host";
  throw new DrillError(
    "harness",
    "load scenario",
    `${file} was not loaded within ${IMPORT_TIMEOUT_MS / 1000} s: ${hint}.`,
  );
}
