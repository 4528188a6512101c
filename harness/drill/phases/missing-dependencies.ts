/**
 * Checks the machines for the runbook's dependencies. A missing one stops the drill before the fault, or is recorded
 * with the step that has stopped on it.
 */
import { hasFeature, inventoryOf, type Inventory } from "../../sandbox/cluster/index.ts";
import { DrillError, hostNameOf, listOf, redact, unique } from "../../core/index.ts";
import { hasSucceeded, type LedgerEntry, type StepEntry } from "../../ledger/index.ts";
import type { MachineDriver, Substrate } from "../../sandbox/machine/index.ts";
import { machinesOf, type ObserverContext } from "../observe/context.ts";
import {
  complaintsOf,
  describeMissingDependency,
  functionsIn,
  hintForCode,
  isUpToInstaller,
  listLiteralPaths,
  siteEntryFor,
  WORKSTATION_ROLE,
  type Dependency,
  type ExecutedCommand,
  type Gap,
  type LocatedDependency,
  type Runbook,
} from "../../runbook/index.ts";
import { isMarkedAbsent } from "../../sandbox/site/index.ts";
import type { Drill } from "./drill.ts";
import { FailedStepDependencies, firstOfEach } from "./failed-step-dependencies.ts";
import { MachineContents } from "./machine-contents.ts";
import { surveyMachines, type Survey } from "./survey.ts";

const SURVEY_TIMEOUT_MS = 30_000;

type DependencyContext = Pick<ObserverContext, "changeLog" | "cluster" | "ledger" | "run"> & {
  readonly drill: Pick<Drill, "allowOutside" | "platform">;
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
  readonly #before = new Map<string, Survey>();
  readonly #contents: MachineContents;
  readonly #failedSteps: FailedStepDependencies;
  #executed: ExecutedCommand | undefined;

  constructor(ctx: DependencyContext, runbook: Runbook) {
    const { cluster } = ctx;
    const machines = [...machinesOf(cluster), ...(cluster.secondCluster ? machinesOf(cluster.secondCluster) : [])];

    this.#ctx = ctx;
    this.#runbook = runbook;
    this.#inventory = inventoryOf(ctx.drill.platform);
    this.#machines = new Map(machines.filter(([, machine]) => machine.commandPrefix !== undefined));
    this.#hasUnaskedMachines = this.#machines.size < machines.length;

    const listChanges = () => ctx.changeLog?.changes ?? [];
    this.#contents = new MachineContents({ machines: this.#machines, surveys: this.#before, listChanges });
    // The subscription ends with the ledger.
    ctx.ledger.subscribe((entry) => this.#contents.observe(entry));

    this.#failedSteps = new FailedStepDependencies({
      runbook,
      run: ctx.run,
      contents: this.#contents,
      inventory: this.#inventory,
      site: ctx.drill.platform.site,
      machineNames: [...this.#machines.keys()],
      allowsOutside: ctx.drill.allowOutside === true,
    });
  }

  /**
   * Asks the machines for all that the runbook's text needs. Call it before the first step.
   * @param ask gets the machines' answers.
   * @throws DrillError `environment` if anything is certainly missing. The ledger then has it all.
   */
  async checkMachines(ask: typeof surveyMachines = surveyMachines): Promise<void> {
    const { dependencies = [], snippets = [], workstationFolder } = this.#runbook;
    const { drill, run, substrate } = this.#ctx;
    const sharesHostPrograms = substrate.engine === null && drill.platform.site?.baseImage === undefined;
    const platform = { ...drill.platform, sharesHostPrograms, workstationFolder };
    const limits = { signal: run.signal, timeoutMs: SURVEY_TIMEOUT_MS };

    const files = listLiteralPaths(snippets).map((name): Dependency => ({ kind: "file", name }));
    const surveys = await ask(this.#machines, [...dependencies, ...files], platform, limits);
    // Without the answer of every machine, nothing is certainly missing.
    if (surveys.size === 0 || surveys.size < this.#machines.size) return;

    for (const [machine, survey] of surveys) this.#before.set(machine, survey);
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

  /** Takes the command of the step that is recorded next. */
  readonly noteExecuted = (command: ExecutedCommand): void => {
    this.#executed = command;
  };

  /** Adds to a step what it has missed. Returns any other entry as it is. */
  withFindings(entry: LedgerEntry): LedgerEntry {
    if (entry.kind !== "step") return entry;

    const findings = this.#failedSteps.examine(entry, this.#executed);
    this.#executed = undefined;
    if (entry.hint !== undefined) return entry;

    const hint = findings.hint ?? this.#findHintInOutput(entry, findings.missing ?? "");
    return { ...entry, ...findings, ...(hint !== undefined && { hint }) };
  }

  /** @param said what the entry says already. */
  #findHintInOutput(step: StepEntry, said: string): string | undefined {
    const code = step.number === undefined ? undefined : this.#runbook.code?.find(({ part }) => part === step.part);
    const form = code === undefined ? "markdown" : "code";

    // The output shows that the step's shell, whichever it is, has not found the program.
    const outputTail = step.stderrTail ?? step.outputTail;
    const missing = complaintsOf({ outputTail })
      .filter(({ name }) => !this.#isOwnFunction(name))
      .map((named) => ({ ...named, form, searchPath: this.#usesOf(named)[0]?.searchPath ?? "shell" }) as const)
      .find((dependency) => this.#wasMissing(dependency, step.node) && !this.#contents.isInChangeLog(dependency));
    if (missing !== undefined && !said.includes(missing.name)) {
      const { fix, message } = this.#describe(missing, this.#machinesWithout(missing));
      return `${message} ${fix}`;
    }

    return code === undefined || hasSucceeded(step) ? undefined : hintForCode(code, outputTail);
  }

  /** A shell lacks the runbook's function after a reboot, or on another machine. No package of the site would cure that. */
  #isOwnFunction(name: string): boolean {
    const { snippets = [] } = this.#runbook;
    return snippets.some(({ text }) => functionsIn(text).has(name));
  }

  /**
   * What the site's installer leaves out, or the site marks as `absent`, is missing in production, too. The drill shows
   * what follows from that.
   */
  #isGap(use: LocatedDependency): boolean {
    if (isUpToInstaller(use, this.#inventory)) return false;

    const machines = this.#machinesThatMiss(use);
    const hosts = use.kind === "program" ? (this.#ctx.drill.platform.site?.hosts ?? []) : [];
    const markedHosts = hosts.filter((host) => isMarkedAbsent(host, use.name));
    const marked = new Set(markedHosts.map(({ name }) => this.#inventory.hosts.get(name)));

    return machines.some((machine) => !marked.has(machine));
  }

  #findGaps(dependencies: readonly LocatedDependency[]): readonly SurveyedGap[] {
    const missing = dependencies.filter((use) => use.isCertain && this.#isGap(use));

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
    const surveys = [...this.#before.values()];
    if (surveys.length === 0 || !surveys.every((survey) => survey.wasAskedFor(dependency))) return false;

    // If the step's own machine had it, then the fault or a step has removed it.
    if (node !== null && this.#before.get(node)?.has(dependency)) return false;

    // The workstation's programs are our choice. But a unit of another machine was used on the wrong one.
    const lacksIt = (survey: Survey): boolean => !survey.has(dependency);
    return dependency.kind === "program" ? surveys.some(lacksIt) : surveys.every(lacksIt);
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
