/** `run`: runs the selected drills and returns one exit code. */
import { randomInt } from "node:crypto";
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { DrillError, EXIT_USAGE, exitCodeOf } from "../core/index.ts";
import type { ControlKind, Shard } from "../ledger/index.ts";
import type { Footing, SubstrateKind } from "../substrate/index.ts";
import { knownScenarios, type CatalogueEntry } from "./catalogue.ts";
import { runDrills, type WantedVersions } from "./each-drill.ts";
import { watchInterrupts } from "./interrupts.ts";
import type { RunSession } from "./run-one.ts";
import { selectDrills } from "./select-drills.ts";
import { writeText, type Terminal } from "./terminal.ts";
import type { WorkerModule } from "./worker-process.ts";

/** What was said on the command line. */
export interface RunCommand {
  readonly wanted: readonly string[];
  readonly seed?: number;
  /** Each drill with each of these instead. */
  readonly seeds?: readonly number[];
  readonly out: string;
  readonly runbook?: string;
  /** A k6 script instead of the drill's own load. */
  readonly load?: string;
  readonly rate?: number;
  /** What people are taken to need before they begin with the runbook, in milliseconds; for the report alone. */
  readonly reaction?: number;
  /** Where the nodes live. Default: processes, or containers for a drill that needs what only those have. */
  readonly substrate?: SubstrateKind;
  readonly keep: boolean;
  /** One control instead of the drill itself. */
  readonly control?: ControlKind;
  /** The drill with all its controls. */
  readonly controls?: boolean;
  /** Each drill with so many consecutive seeds. */
  readonly repeat?: number;
  /** The versions of programs, by the name of their family, e.g. `{ etcd: "3.5.21" }`. */
  readonly with?: Readonly<Record<string, string>>;
  /** Whether the next minor version, which the recovered cluster is upgraded to, is built where it is not. */
  readonly upgrade?: boolean;
  /** Each drill against each of these versions. */
  readonly matrix?: WantedVersions;
  /**
   * So many drills at once; 1 when if omitted: what runs beside a drill takes from its machine, and may make its time
   * inconclusive.
   */
  readonly jobs?: number;
  /** Of each scenario one case only, which the seed chooses. */
  readonly oneCase?: boolean;
  /** This part of the drills only. */
  readonly shard?: Shard;
  readonly json: boolean;
  /** Tests replace these two. */
  readonly workerModule?: WorkerModule;
  readonly scenariosDir?: string;
}

/**
 * Runs the drills that were asked for.
 * @returns the exit code of the worst outcome; an interruption is one of them.
 * @throws DrillError `usage` before anything is started.
 */
export async function run(command: RunCommand, terminal: Terminal): Promise<number> {
  refuseTwoVersions(command);
  const seeds = seedsOf(command);
  const drills = oneCaseOf(await drillsOf(command, terminal), command, seeds[0] ?? 0);
  refuseEmptyShard(command, drills);
  const runbookFile = givenRunbook(command, drills, terminal);
  // Probes the substrate in the background.
  const found = new Map<SubstrateKind, Promise<Footing>>();
  const footing = async (kind: SubstrateKind): Promise<Footing> => {
    const finding =
      found.get(kind) ?? import("../substrate/index.ts").then(async ({ SUBSTRATES }) => SUBSTRATES[kind].find());
    found.set(kind, finding);
    return finding;
  };
  footing(command.substrate ?? "process").catch(() => {}); // each run says why there is none
  using interrupts = watchInterrupts();
  const shown = command.json ? terminal.stderr : terminal.stdout;
  const session: RunSession = { command, terminal, shown, seeds, runbookFile, footing, interrupts, documents: [] };
  const suite = await runDrills(drills, session);
  const runs = suite.drills.flatMap((drill) => drill.runs);
  if (runs.length > 0 && runs.every(({ outcome }) => outcome === "refused")) return EXIT_USAGE;
  // A single run needs no suite report.
  const isAlone = runs.length <= 1 && suite.asked.drills.length === 1 && command.shard === undefined;
  let [document = ""] = session.documents;
  if (!isAlone) {
    const { showSuite } = await import("./suite-folder.ts");
    document = await showSuite(suite, resolve(terminal.cwd, command.out), shown, terminal);
  }
  if (command.json) await writeText(terminal.stdout, document);
  return exitCodeOf(suite.outcome);
}

const SEEDS = 2 ** 32;

/** Consecutive seeds wrap around to 0. */
function seedsOf({ repeat = 1, seed = randomInt(SEEDS), seeds }: RunCommand): readonly number[] {
  return seeds ?? Array.from({ length: repeat }, (_, index) => (seed + index) % SEEDS);
}

/** Leaves loading a single drill to the worker where possible, to keep startup fast. */
async function drillsOf(command: RunCommand, { cwd }: Terminal): Promise<readonly CatalogueEntry[]> {
  const isPlain = command.runbook === undefined && command.shard === undefined && command.oneCase !== true;
  return selectDrills(command.wanted, {
    known: knownScenarios(cwd, command.scenariosDir),
    cwd,
    expand: !isPlain,
    drillsIn: async (scenarios) => (await import("./read-scenarios.ts")).readScenarios(scenarios),
  });
}

/** Consecutive seeds cycle through all cases. */
function oneCaseOf(
  drills: readonly CatalogueEntry[],
  { oneCase }: RunCommand,
  seed: number,
): readonly CatalogueEntry[] {
  if (oneCase !== true) return drills;
  return [...Map.groupBy(drills, ({ file }) => file).values()].flatMap((cases) => cases[seed % cases.length] ?? []);
}

function refuseEmptyShard({ shard }: RunCommand, { length }: readonly CatalogueEntry[]): void {
  if (shard === undefined || shard.of <= length) return;
  const message = `--shard ${shard.index}/${shard.of}: ${length} drills were asked for, and some of ${shard.of} shards would have none.`;
  throw new DrillError("usage", "command line", message);
}

/** Validates `--runbook` and returns its absolute path. */
function givenRunbook(command: RunCommand, drills: readonly CatalogueEntry[], terminal: Terminal): string | null {
  if (command.runbook === undefined) return null;
  if (drills.length !== 1) {
    throw new DrillError(
      "usage",
      "command line",
      `--runbook gives the runbook of one drill, and ${drills.length} were asked for.`,
    );
  }
  const file = resolve(terminal.cwd, command.runbook);
  if (statSync(file, { throwIfNoEntry: false })?.isFile() !== true) {
    throw new DrillError(
      "usage",
      "command line",
      `--runbook ${command.runbook}: there is no such file. Nothing was started.`,
    );
  }
  return file;
}

function refuseTwoVersions({ matrix, with: versions = {} }: RunCommand): void {
  if (matrix === undefined || !Object.hasOwn(versions, matrix.program)) return;
  const message = `--with and --matrix both give versions of ${matrix.program}: leave one of them out.`;
  throw new DrillError("usage", "command line", message);
}
