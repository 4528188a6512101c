/** What the supervisor and the worker are told about one run. */
import type { ObservedRecovery, WantedRunbook } from "../drill/phases/index.ts";
import type { ControlSpec } from "../ledger/index.ts";
import type { HostSupport, SubstrateKind } from "../sandbox/machine/index.ts";
import type { CatalogueEntry } from "./load/catalogue.ts";
import type { RunOptions } from "./options.ts";

/** The options for a single run of one drill. */
export interface RunRequest extends RunOptions {
  readonly runId: string;
  readonly drill: CatalogueEntry;
  /** The worker's working directory, if the drill is in a checkout of another version. Default: that of this process. */
  readonly cwd?: string;
  readonly seed: number;
  readonly substrate: SubstrateKind;
  /** Which control experiment to run (e.g. `no-fault`: the drill without its fault), or `none` for a normal run. */
  readonly control: ControlSpec["kind"];
  readonly runbookKind: WantedRunbook;
  /** For a retry: the ids of the runs that it repeats, oldest first. */
  readonly earlierAttempts?: readonly string[];
  /** The drill's longest recovery in earlier runs, if any. A run that omits the runbook waits at least this long. */
  readonly pastRecovery: ObservedRecovery | null;
}

/** What the child process that runs the drill receives as JSON, in its only command-line argument. */
export interface WorkerRequest extends RunRequest, Pick<HostSupport, "engine"> {
  /** The absolute path of the run's directory. */
  readonly runDir: string;
  /** The folder of each installation that the command has made so far, by the folder of its site. Default: none. */
  readonly installations?: Readonly<Record<string, string>>;
}
