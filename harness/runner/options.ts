/** The options of `drillbook run`. Each property is named after its command-line flag. */
import type { ControlKind, Shard } from "../ledger/index.ts";
import type { SubstrateKind } from "../sandbox/machine/index.ts";

/** The random generator takes a 32-bit seed, so a larger seed would repeat the run of a smaller one. */
export const SEED_COUNT: number = 2 ** 32;

/** The highest `--retries`. A host that spoils more runs in a row is too small for the drill. */
export const MAX_RETRIES = 10;

/** The parsed flags. A session makes the paths absolute. An omitted option leaves the drill's own setting in force. */
export interface RunOptions {
  /** The seed for the workload and the fault. Random by default. */
  readonly seed?: number;
  /** The member that a fault with `targets: "one"` hits. Default: the seed decides. */
  readonly member?: string | undefined;
  /** Runs a drill with such a fault once for each member. `without-docker` exempts the drills that need Docker. */
  readonly eachMember?: boolean | "without-docker";
  /** Runs each drill with this many consecutive seeds. */
  readonly repeat?: number;
  /** How often a run is repeated if it has no verdict because of the host, or its cluster was never healthy. */
  readonly retries?: number;
  /** Lets the result pass although this computer cannot run some of the drills. */
  readonly allowSkips?: boolean;
  /** The reports folder. */
  readonly out: string;
  /** The path of a runbook or of its plan. */
  readonly runbook?: string | undefined;
  /** The path of a k6 script that generates load during the drill. */
  readonly load?: string | undefined;
  /** The path of a backup that the cluster starts from. */
  readonly data?: string | undefined;
  /** The gigabytes of generated data that replace the drill's start data. */
  readonly size?: number;
  /** Keeps output and key names in the reports, although the run has a backup, or secrets from outside. */
  readonly showData?: boolean;
  /** The workload's writes per second. Default: the drill's own. */
  readonly rate?: number;
  /** Assumed time from the alert to the start of the runbook, in milliseconds. Only the report uses it. */
  readonly reaction?: number;
  /** Where the nodes run. Defaults to `process`, or to `docker` if the drill needs containers. */
  readonly substrate?: SubstrateKind;
  /** Whether to run in Drillbook's image. Default: as DRILLBOOK_IMAGE says. */
  readonly image?: boolean;
  /** Leaves the cluster running after the drill. */
  readonly keep?: boolean;
  /** Pauses for the user at a failed step, and before the cleanup of a failed drill. */
  readonly debug?: boolean;
  /** Leaves the recovery to the user. */
  readonly practice?: boolean;
  /** True also runs the drill's control experiments, which omit the fault or the runbook. A kind runs only that one. */
  readonly controls?: boolean | ControlKind;
  /** The program versions to use, e.g. `{ etcd: "3.5.21" }`. On MicroK8s, also the files `snap` and `base`. */
  readonly with?: Readonly<Record<string, string>>;
  /** Checks that the recovered cluster starts on the store's next minor version, as a drill's `checkUpgrade` does. */
  readonly upgrade?: boolean;
  readonly matrix?: { readonly program: string; readonly versions: readonly string[] };
  /** How many runs are under way at once. Defaults to 1, except for `rto`. */
  readonly jobs?: number;
  readonly shard?: Shard;
  /** Continues the shard in `out`, if the same command was stopped there. */
  readonly resume?: boolean;
  /** Only tests set `workerModule` and `scenariosDir`. */
  readonly workerModule?: { readonly file: string };
  readonly scenariosDir?: string;
}
