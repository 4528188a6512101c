/**
 * Checks the machines for the runbook's dependencies. A missing dependency stops the drill before the fault, or adds a
 * hint to the step whose output names it.
 */
import { posix } from "node:path";
import { hasFeature, inventoryOf, type Inventory } from "../../sandbox/cluster/index.ts";
import { DrillError, hostNameOf, listOf, redact, tryOr, unique } from "../../core/index.ts";
import { hasSucceeded, type LedgerEntry, type StepEntry } from "../../ledger/index.ts";
import type { MachineDriver, Substrate } from "../../sandbox/machine/index.ts";
import { machinesOf, type ObserverContext } from "../observe/context.ts";
import {
  complaintsOf,
  dependenciesAtStop,
  describeHowToAdd,
  describeMissingDependency,
  hintFor,
  isPath,
  siteEntryFor,
  WORKSTATION_ROLE,
  type Dependency,
  type Gap,
  type LocatedDependency,
  type NamedDependency,
  type Runbook,
} from "../../runbook/index.ts";
import { surveyMachines, type Survey } from "./survey.ts";

const SURVEY_TIMEOUT_MS = 30_000;

type DependencyContext = Pick<ObserverContext, "changeLog" | "cluster" | "ledger" | "run"> & {
  readonly drill: Pick<ObserverContext["drill"], "platform">;
  readonly substrate: Pick<Substrate, "engine">;
};

interface SurveyedGap extends Gap {
  /** The machines that need it, and lack it. */
  readonly machines: readonly string[];
}

interface ProgramLocation {
  readonly path: string;
  /** The machines that have the program at this path. */
  readonly machines: readonly string[];
}

/** Surveys the machines once, and answers from that survey for the rest of the drill. */
export class DependencyWatch {
  readonly #ctx: DependencyContext;
  readonly #runbook: Runbook;
  readonly #machines: ReadonlyMap<string, MachineDriver>;
  readonly #inventory: Inventory;
  /** An operator's pod has no shell, so nobody can ask it. */
  readonly #hasUnaskedMachines: boolean;
  #before: ReadonlyMap<string, Survey> = new Map();

  constructor(ctx: DependencyContext, runbook: Runbook) {
    const { cluster } = ctx;
    const machines = [...machinesOf(cluster), ...(cluster.secondCluster ? machinesOf(cluster.secondCluster) : [])];

    this.#ctx = ctx;
    this.#runbook = runbook;
    this.#inventory = inventoryOf(ctx.drill.platform);
    this.#machines = new Map(machines.filter(([, machine]) => machine.commandPrefix !== undefined));
    this.#hasUnaskedMachines = this.#machines.size < machines.length;
  }

  /**
   * Asks the machines for all that the runbook's text needs. Call it before the first step.
   * @param ask gets the machines' answers.
   * @throws DrillError `environment` if anything is certainly missing. The ledger then has it all.
   */
  async checkMachines(ask: typeof surveyMachines = surveyMachines): Promise<void> {
    const { dependencies = [], literalPaths = [] } = this.#runbook;
    const { drill, run, substrate } = this.#ctx;
    const platform = { ...drill.platform, sharesHostPrograms: substrate.engine === null };
    const limits = { signal: run.signal, timeoutMs: SURVEY_TIMEOUT_MS };

    const files = literalPaths.map((name): Dependency => ({ kind: "file", name }));
    const surveys = await ask(this.#machines, [...dependencies, ...files], platform, limits);
    // Without the answer of every machine, nothing is certainly missing.
    if (surveys.size === 0 || surveys.size < this.#machines.size) return;

    this.#before = surveys;
    const gaps = this.#findGaps(dependencies);
    if (gaps.length === 0) return;

    for (const gap of gaps) this.#record(gap, gaps);

    const count = gaps.length === 1 ? "1 dependency" : `${gaps.length} dependencies`;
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
    const describeIfMissing = (named: Dependency): string | undefined => {
      // The output shows that the step's shell, whichever it is, has not found the program.
      const [use] = this.#usesOf(named);
      const dependency = { ...use, ...named, form, searchPath: use?.searchPath ?? "shell" } as const;
      if (!this.#wasMissing(dependency, entry.node) || this.#isInChangeLog(dependency)) return undefined;

      const { fix, message } = this.#describe(dependency, this.#machinesWithout(dependency));
      return `${message} ${fix}`;
    };

    const hint = hintFor(entry, { code, describeIfMissing, inventory: this.#inventory });
    const hinted = complaintsOf(entry).find((dependency) => describeIfMissing(dependency) !== undefined);
    const missing = this.#listMissing(entry, hinted);
    return { ...entry, ...(hint !== undefined && { hint }), ...(missing !== "" && { missing }) };
  }

  #findGaps(dependencies: readonly LocatedDependency[]): readonly SurveyedGap[] {
    const missing = dependencies.filter((use) => use.isCertain && this.#machinesThatMiss(use).length > 0);

    return firstOfEach(missing).map((first) => {
      const uses = this.#usesOf(first);
      const machines = unique(
        uses.filter((use) => missing.includes(use)).flatMap((use) => this.#machinesThatMiss(use)),
      );
      const isOnOtherMachine = this.#machinesWithout(first).length < this.#before.size;
      return { ...first, uses, machines, isOnOtherMachine, foundAt: this.#locate(first, machines)?.path };
    });
  }

  #record(gap: SurveyedGap, gaps: readonly Gap[]): void {
    const { drill, ledger, run } = this.#ctx;
    const { site } = drill.platform;
    const { file, kind, line, machines, name } = gap;

    const isKind = hasFeature(drill.platform, "pods");
    const entry = site?.folder === undefined ? undefined : siteEntryFor(gap, { site, isKind, gaps });
    const { fix, message } = this.#describe(gap, machines);
    const answer =
      entry === undefined
        ? { advice: redact(`${message} ${fix}`) }
        : { advice: redact(message), siteEntry: { ...entry, value: redact(entry.value) } };

    ledger.record({ kind: "missing-dependency", atMs: run.clock.nowMs(), need: kind, name, file, line, ...answer });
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
        kind === "user" ? `The drill's machines have no user "${name}".` : `The machine ${hostName} never had ${name}.`;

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
    return existsNow === false && !this.#isInChangeLog(dependency, machine);
  }

  #usesOf({ kind, name }: Dependency): readonly LocatedDependency[] {
    const { dependencies = [] } = this.#runbook;
    return dependencies.filter((other) => other.kind === kind && other.name === name);
  }

  /** Lists the machines on which the command may run, unless one of them has the dependency. */
  #machinesThatMiss(dependency: LocatedDependency): readonly string[] {
    const candidates = this.#candidatesFor(dependency);
    const without = this.#machinesWithout(dependency);
    return candidates.every((machine) => without.includes(machine)) ? candidates : [];
  }

  /** A program must be on the command's own machine. Anything else may be on any, since the fault decides the roles. */
  #candidatesFor({ kind, machine }: LocatedDependency): readonly string[] {
    const all = [...this.#before.keys()];
    if (kind !== "program" || machine === undefined) return all;
    if (all.includes(machine)) return [machine];

    // A role such as `survivor` is never the workstation's.
    return this.#hasUnaskedMachines ? all : all.filter((name) => name !== WORKSTATION_ROLE);
  }

  #machinesWithout(dependency: Dependency): readonly string[] {
    return [...this.#before].filter(([, survey]) => !survey.has(dependency)).map(([name]) => name);
  }

  /** Finds a program of the same name on these machines. */
  #locate(dependency: Dependency, machines: readonly string[]): ProgramLocation | undefined {
    const pathOn = (machine: string): string | undefined => this.#before.get(machine)?.locate(dependency);
    const [path] = machines.flatMap((machine) => pathOn(machine) ?? []);

    return path === undefined ? undefined : { path, machines: machines.filter((machine) => pathOn(machine) === path) };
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

  /** A step may have made a program, a unit or a file, which is gone again. @param machine default: any. */
  #isInChangeLog({ kind, name }: Dependency, machine?: string): boolean {
    if (kind === "host" || kind === "user") return false;

    const changes = this.#ctx.changeLog?.changes.filter(({ node }) => node === (machine ?? node)) ?? [];
    const paths = changes.flatMap(({ from, path }) => (from === undefined ? [path] : [path, from]));
    if (posix.isAbsolute(name)) {
      const movedPaths = changes.flatMap(({ from, path }) => (from === undefined ? [] : [path, from]));
      return paths.includes(posix.resolve(name)) || movedPaths.some((path) => name.startsWith(`${path}/`));
    }

    const isOwnFile = (path: string): boolean => kind === "unit" || name.includes("/") || path.includes("bin/");
    return paths.some((path) => posix.basename(path) === posix.basename(name) && isOwnFile(path));
  }

  /** @param machines those that need it, and lack it. */
  #describe(
    dependency: Dependency & Pick<LocatedDependency, "form">,
    machines: readonly string[],
  ): ReturnType<typeof describeMissingDependency> {
    const location = this.#locate(dependency, machines);
    const isNowhere = location === undefined && this.#machinesWithout(dependency).length === this.#before.size;
    if (isNowhere) return describeMissingDependency(dependency, this.#inventory);

    const hosts = listOf((location?.machines ?? machines).map((machine) => hostNameOf(this.#ctx.run, machine)));
    return describeMissingDependency(dependency, this.#inventory, { hosts, foundAt: location?.path });
  }
}

/** One answer holds for every line that has the dependency. */
function firstOfEach<Item extends Dependency>(dependencies: readonly Item[]): readonly Item[] {
  const groups = Map.groupBy(dependencies, ({ kind, name }) => `${kind} ${name}`);
  return [...groups.values()].flatMap((repeats) => repeats.slice(0, 1));
}
