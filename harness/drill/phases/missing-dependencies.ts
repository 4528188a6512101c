/**
 * Checks the machines for the runbook's dependencies. A missing dependency stops the drill before the fault, or adds a
 * hint to the step whose output names it.
 */
import { posix } from "node:path";
import { inventoryOf, type Inventory } from "../../sandbox/cluster/index.ts";
import { DrillError, hostNameOf, listOf, redact, tryOr } from "../../core/index.ts";
import { hasSucceeded, type LedgerEntry, type StepEntry } from "../../ledger/index.ts";
import type { MachineDriver } from "../../sandbox/machine/index.ts";
import { machinesOf, type ObserverContext } from "../observe/context.ts";
import {
  DEFAULT_REPOSITORY_PATH,
  complaintsOf,
  dependenciesAtStop,
  describeHowToAdd,
  describeMissingDependency,
  hintFor,
  WORKSTATION_ROLE,
  type Dependency,
  type LocatedDependency,
  type NamedDependency,
  type Runbook,
} from "../../runbook/index.ts";
import { isPath, surveyMachines, type Survey } from "./survey.ts";

const SURVEY_TIMEOUT_MS = 30_000;

type DependencyContext = Pick<ObserverContext, "changeLog" | "cluster" | "ledger" | "run"> & {
  readonly drill: Pick<ObserverContext["drill"], "platform">;
};

export class DependencyWatch {
  readonly #ctx: DependencyContext;
  readonly #runbook: Runbook;
  readonly #machines: ReadonlyMap<string, MachineDriver>;
  readonly #inventory: Inventory;
  #before: ReadonlyMap<string, Survey> = new Map();

  constructor(ctx: DependencyContext, runbook: Runbook) {
    const { cluster } = ctx;
    const machines = [...machinesOf(cluster), ...(cluster.secondCluster ? machinesOf(cluster.secondCluster) : [])];

    this.#ctx = ctx;
    this.#runbook = runbook;
    this.#inventory = inventoryOf(ctx.drill.platform);
    // An operator's pod has no shell.
    this.#machines = new Map(machines.filter(([, machine]) => machine.commandPrefix !== undefined));
  }

  /**
   * Asks the machines for all that the runbook's text needs. Call it before the first step.
   * @throws DrillError `environment` if anything is certainly missing. The ledger then has it all.
   */
  async checkMachines(): Promise<void> {
    const { dependencies = [], literalPaths = [] } = this.#runbook;
    const { ledger, run } = this.#ctx;
    const repositoryPath = this.#ctx.drill.platform.site?.repositoryPath ?? DEFAULT_REPOSITORY_PATH;
    const limits = { signal: run.signal, timeoutMs: SURVEY_TIMEOUT_MS };

    const files = literalPaths.map((name): Dependency => ({ kind: "file", name }));
    const surveys = await surveyMachines(this.#machines, [...dependencies, ...files], repositoryPath, limits);
    // Without the answer of every machine, nothing is certainly missing.
    if (surveys.size === 0 || surveys.size < this.#machines.size) return;

    this.#before = surveys;
    const missingDependencies = dependencies.filter(
      (dependency) => dependency.isCertain && this.#isMissingFor(dependency),
    );
    const firsts = firstOfEach(missingDependencies);
    if (firsts.length === 0) return;

    for (const dependency of firsts) {
      const { file, kind, line, name } = dependency;
      const advice = redact(this.#describe(dependency));
      ledger.record({ kind: "missing-dependency", atMs: run.clock.nowMs(), need: kind, name, file, line, advice });
    }

    const count = firsts.length === 1 ? "1 dependency" : `${firsts.length} dependencies`;
    throw new DrillError(
      "environment",
      "preflight",
      `the drill's machines are missing ${count} that the runbook needs, so no fault was injected.`,
    );
  }

  /** Adds the missing dependencies that a step's output or failed command names. Returns any other entry as it is. */
  withHint(entry: LedgerEntry): LedgerEntry {
    if (entry.kind !== "step" || entry.hint !== undefined) return entry;

    const code = entry.number === undefined ? undefined : this.#runbook.code?.find(({ part }) => part === entry.part);
    const form = code === undefined ? "markdown" : "code";
    const describeIfMissing = (dependency: Dependency): string | undefined =>
      this.#wasMissing(dependency, entry.node) && !this.#isInChangeLog(dependency)
        ? this.#describe({ ...this.#usesOf(dependency)[0], ...dependency, form, machine: undefined })
        : undefined;

    const hint = hintFor(entry, { code, describeIfMissing, inventory: this.#inventory });
    const hinted = complaintsOf(entry).find((dependency) => describeIfMissing(dependency) !== undefined);
    const missing = this.#listMissing(entry, hinted);
    return { ...entry, ...(hint !== undefined && { hint }), ...(missing !== "" && { missing }) };
  }

  /** Returns a line for each path and user of a failed command that its machine has never had, except the hint's. */
  #listMissing(step: StepEntry, hinted: Dependency | undefined): string {
    const { command, node, outputTail } = step;
    if (hasSucceeded(step) || command === undefined || node === null) return "";

    const named = dependenciesAtStop(command, outputTail).filter(({ name }) => name !== hinted?.name);
    const missing = named.filter((dependency) => this.#isMissingOn(this.#machineOf(dependency, node), dependency));

    const lines = firstOfEach(missing).map((dependency) => {
      const { kind, name } = dependency;
      const machine = this.#machineOf(dependency, node);
      const hostName = hostNameOf(this.#ctx.run, machine);
      const fact =
        kind === "user" ? `The drill's machines have no user "${name}".` : `There is no ${name} on ${hostName}.`;

      const host = machine === WORKSTATION_ROLE ? undefined : machine;
      return `${fact} If it exists there in production, ${describeHowToAdd(dependency, this.#inventory, host)}.`;
    });
    return redact(lines.join("\n"));
  }

  #machineOf({ host }: NamedDependency, node: string): string {
    return host === undefined ? node : (this.#inventory.hosts.get(host) ?? host);
  }

  #isMissingOn(machine: string, dependency: Dependency): boolean {
    if (dependency.kind === "user") {
      const mayBeAdded = this.#usesOf(dependency).some(({ mayBeProvided }) => mayBeProvided);
      return !mayBeAdded && this.#wasMissing(dependency, null);
    }

    const { name } = dependency;
    const wasAsked = this.#runbook.literalPaths?.includes(name) === true;
    if (!wasAsked || this.#before.get(machine)?.has(dependency) !== false) return false;

    const existsNow = tryOr(() => this.#machines.get(machine)?.disk.exists(name), undefined);
    return existsNow === false && !this.#isInChangeLog(dependency);
  }

  #usesOf({ kind, name }: Dependency): readonly LocatedDependency[] {
    const { dependencies = [] } = this.#runbook;
    return dependencies.filter((other) => other.kind === kind && other.name === name);
  }

  /** A program must be on the command's own machine. Anything else may be on any, since the fault decides the roles. */
  #isMissingFor(dependency: LocatedDependency): boolean {
    const own = dependency.kind === "program" ? this.#before.get(dependency.machine ?? "") : undefined;
    const surveys = own === undefined ? [...this.#before.values()] : [own];
    return !surveys.some((survey) => survey.has(dependency));
  }

  #wasMissing(dependency: Dependency, node: string | null): boolean {
    const wasAsked = !isPath(dependency) || this.#usesOf(dependency).length > 0;
    const answers = [...this.#before.values()].map((survey) => survey.has(dependency));
    if (!wasAsked || answers.length === 0) return false;

    // If the step's own machine had it, then the fault or a step has removed it.
    if (node !== null && this.#before.get(node)?.has(dependency)) return false;

    // The workstation's programs are our choice. But a unit or a user of another machine was used on the wrong one.
    return dependency.kind === "program" && !isPath(dependency) ? answers.includes(false) : !answers.includes(true);
  }

  /** A step may have made a program, a unit or a file, which is gone again. */
  #isInChangeLog({ kind, name }: Dependency): boolean {
    if (kind === "host" || kind === "user") return false;

    const changes = this.#ctx.changeLog?.changes ?? [];
    const paths = changes.flatMap(({ from, path }) => (from === undefined ? [path] : [path, from]));
    const isOwnFile = (path: string): boolean => kind === "unit" || name.includes("/") || path.includes("bin/");
    return paths.some((path) => posix.basename(path) === posix.basename(name) && isOwnFile(path));
  }

  #describe(dependency: Dependency & Pick<LocatedDependency, "form" | "machine">): string {
    const { fix, message } = describeMissingDependency(dependency, this.#inventory);
    const lacking = [...this.#before].filter(([, survey]) => !survey.has(dependency)).map(([name]) => name);
    if (lacking.length === this.#before.size) return `${message} ${fix}`;

    const machines = dependency.machine === undefined ? lacking : [dependency.machine];
    const hosts = listOf(machines.map((machine) => hostNameOf(this.#ctx.run, machine)));
    return `Other machines have the program "${dependency.name}", but not ${hosts}. ${fix}`;
  }
}

/** One answer holds for every line that has the dependency. */
function firstOfEach<Item extends Dependency>(dependencies: readonly Item[]): readonly Item[] {
  const groups = Map.groupBy(dependencies, ({ kind, name }) => `${kind} ${name}`);
  return [...groups.values()].flatMap((repeats) => repeats.slice(0, 1));
}
