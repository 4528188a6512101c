/** Repeats one drill for the statistical tests of `compare` and `rto`. */
import { resolve } from "node:path";
import { badInput, DrillError } from "../../core/index.ts";
import { availableDrills } from "../load/catalogue.ts";
import { drillUsesRunbook } from "../load/load-scenario.ts";
import { readScenarios, type DrillSummary } from "../load/read-scenarios.ts";
import type { RunOptions } from "../options.ts";
import { runWithRetries } from "../suite/run-with-retries.ts";
import type { RunSpec } from "../supervisor/run-once.ts";
import { selectDrills } from "../load/select-drills.ts";
import { Session } from "../session.ts";
import type { JudgedRun } from "../results/stored-run.ts";

/** Returns the named drill or, without a name, the drill that uses the given runbook. */
export async function selectOneDrill(
  name: string | undefined,
  { runbook = "", scenariosDir }: RunOptions,
  cwd: string,
): Promise<DrillSummary> {
  const selection = { known: availableDrills(cwd, scenariosDir), cwd, expandCases: true, loadDrills: readScenarios };
  const candidates: DrillSummary[] = [];

  for (const entry of await selectDrills([name ?? "*"], selection)) {
    const isWanted = name !== undefined || (await drillUsesRunbook(entry, resolve(cwd, runbook)));
    if (isWanted) candidates.push(entry);
  }

  const [drill] = candidates;
  if (drill === undefined) throw badInput(`No drill follows ${runbook}. Name one, such as: compare etcd-quorum-loss`);
  if (candidates.length > 1) throw badInput(`Name one of these drills: ${candidates.map(({ id }) => id).join(", ")}.`);
  return drill;
}

/** A signal has ended a run of a series. */
export class InterruptedRunError extends DrillError {
  /** What the run had recorded until then. Undefined if it had not started. */
  readonly run: JudgedRun | undefined;

  constructor(run?: JudgedRun) {
    super("interrupted", "repeat", "Interrupted before there was a result.");
    this.run = run;
  }
}

/** A session whose runs must be comparable. */
export class Series extends Session {
  readonly #firstRunbookByPath = new Map<string, string>();

  /** @throws DrillError if the run has no result, or its runbook has changed since an earlier run. */
  async run(heading: string, spec: RunSpec): Promise<JudgedRun> {
    this.events.info(`\n${heading}`);
    // A series has no `--retries`, so this repeats only a run that `--resume` finds interrupted.
    const { errorCode = "environment", run } = await runWithRetries(this, spec);

    if (this.isInterrupted) throw new InterruptedRunError(run);
    if (run === undefined || run.problems.length > 0) {
      throw new DrillError(errorCode, "repeat", "Stopped without a result.");
    }

    // The verdicts of parallel runs do not follow their headings.
    if (this.jobs > 1) this.events.info(`${heading} has ended (run ${run.result.runId}).`);

    const runbook = JSON.stringify(run.ledger.header.runbook);
    const path = spec.runbook ?? spec.drill.file;
    const firstRunbook = this.#firstRunbookByPath.get(path) ?? runbook;
    if (runbook !== firstRunbook) {
      throw new DrillError(
        "environment",
        "repeat",
        "The runbook or its plan was edited between the runs. Start again.",
      );
    }

    this.#firstRunbookByPath.set(path, runbook);
    return run;
  }

  /** @throws InterruptedRunError after a signal, since a series has no result without the runs that it left out. */
  override async runJobs<Item, Result>(
    items: readonly Item[],
    job: (item: Item) => Promise<Result>,
  ): Promise<Result[]> {
    const results = await super.runJobs(items, job);
    if (results.length < items.length) throw new InterruptedRunError();
    return results;
  }
}
