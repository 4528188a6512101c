/** Finds out what a failed step has missed, and whether any machine ever had it. */
import { posix } from "node:path";
import { hostNameOf, listOf, redact, unique } from "../../core/index.ts";
import { hasExitedWithError, hasSucceeded, type StepEntry } from "../../ledger/index.ts";
import {
  allCallsOf,
  DEFAULT_REPOSITORY_PATH,
  dependenciesAtStop,
  describeHowToAdd,
  describeMissingDependency,
  failureOf,
  folderOf,
  isDevice,
  isNegated,
  isPassive,
  isShellScript,
  isUpToInstaller,
  meansToCreate,
  suspectsOf,
  WORKSTATION_ROLE,
  type Dependency,
  type ExecutedCommand,
  type Failure,
  type NamedDependency,
  type Runbook,
} from "../../runbook/index.ts";
import type { Inventory } from "../../sandbox/cluster/index.ts";
import { isMarkedAbsent, type Site } from "../../sandbox/site/index.ts";
import type { ObserverContext } from "../observe/context.ts";
import type { MachineContents } from "./machine-contents.ts";

/** A `die` function prints a few lines at most. */
const MAX_STEPS_TO_EXIT = 10;

/** The programs of the operating system are not the team's scripts. */
const OWN_PROGRAM_FOLDERS = ["/usr/local/bin", "/usr/local/sbin"];

interface FailedStepOptions extends Pick<ObserverContext, "run"> {
  readonly runbook: Runbook;
  readonly contents: MachineContents;
  readonly inventory: Inventory;
  readonly site: Site | undefined;
  readonly machineNames: readonly string[];
  /** Whether the machines can reach the external network. */
  readonly allowsOutside: boolean;
}

/** What a step's entry says about its dependencies. */
export type DependencyFindings = Pick<StepEntry, "hint" | "missing" | "neverHad">;

interface EndedStep {
  readonly step: StepEntry;
  readonly command: ExecutedCommand;
}

export class FailedStepDependencies {
  readonly #options: FailedStepOptions;
  readonly #ended: EndedStep[] = [];

  constructor(options: FailedStepOptions) {
    this.#options = options;
  }

  /**
   * Call it for every step, in their order. Only the step that stops the runbook has findings.
   * @param executed what has run, if the step's own `command` does not show it.
   */
  examine(step: StepEntry, executed: ExecutedCommand | undefined): DependencyFindings {
    const command = executed ?? { text: step.command ?? "" };
    this.#ended.push({ step, command });
    if (hasSucceeded(step) || !hasExitedWithError(step) || this.#ranInContainer(step)) return {};

    const failure = this.#findFailure({ step, command });
    const suspects = firstOfEach(failure === undefined ? [] : suspectsOf(failure));
    const lacking = suspects.filter((suspect) => this.#isLacking(suspect, step));

    // If the step lacks something else, too, that may have stopped it first.
    const [first] = lacking;
    if (first !== undefined && lacking.every((suspect) => this.#isGapOfMachines(suspect))) {
      const form = step.number === undefined ? "markdown" : "code";
      const { fix, message } = describeMissingDependency({ ...first, form }, this.#options.inventory);
      return { neverHad: { need: first.kind, name: first.name }, hint: redact(`${message} ${fix}`) };
    }

    const named = firstOfEach([...suspects, ...dependenciesAtStop(step.command ?? "")]);
    const missing = named.flatMap((dependency) => this.#describeAbsence(dependency, step) ?? []);
    return missing.length === 0 ? {} : { missing: redact(missing.join("\n")) };
  }

  /** The commands in a container use its programs and files, which nobody has listed. */
  #ranInContainer({ line, number }: StepEntry): boolean {
    const { snippets = [] } = this.#options.runbook;
    const inContainers = snippets.filter(({ isInContainer }) => isInContainer === true);
    return number === undefined && inContainers.some(({ calls }) => calls.some((call) => call.line === line));
  }

  /** In `tool || die`, and in `if ! tool; then exit 1; fi`, a script stops at `exit` because `tool` has failed. */
  #findFailure(stop: EndedStep): Failure | undefined {
    const ownFailure = this.#failureOf(stop);
    if (!ownFailure.calls.every(isPassive) || this.#scriptOf(stop.step) === undefined) return ownFailure;

    const earlier = this.#ended.filter(({ step }) => step.node === stop.step.node && step.part === stop.step.part);
    for (const ended of earlier.slice(-MAX_STEPS_TO_EXIT, -1).toReversed()) {
      const failure = this.#failureOf(ended);
      if (failure.calls.every(isPassive)) continue;

      return hasExitedWithError(ended.step) || failure.calls.some(isNegated) ? failure : undefined;
    }
    return undefined;
  }

  #failureOf({ command, step }: EndedStep): Failure {
    const text = this.#scriptOf(step);
    const script = text === undefined ? undefined : { text, line: step.line };
    return failureOf({ exitCode: step.exitCode ?? 0, ...command, script }, this.#failureContext());
  }

  /** The text of the shell script of which the step is a line. */
  #scriptOf({ command, file, number, part }: StepEntry): string | undefined {
    const { runbook } = this.#options;
    const code = runbook.code?.find(
      (candidate) => candidate.part === part && candidate.file === (file ?? runbook.file),
    );
    const isLineOfCode = code !== undefined && number !== undefined && command !== undefined;
    return isLineOfCode && isShellScript(code) ? code.text : undefined;
  }

  #failureContext(): Parameters<typeof failureOf>[1] {
    const { contents, inventory, runbook, site } = this.#options;
    const workingFolders = ["/root", runbook.workstationFolder ?? site?.repositoryPath ?? DEFAULT_REPOSITORY_PATH];
    const folders = [...workingFolders, ...(runbook.code ?? []).map((code) => folderOf(code))];

    const readScripts = (path: string): readonly string[] => {
      const searched = path.includes("/") ? folders : [...folders, ...OWN_PROGRAM_FOLDERS];
      return contents.readScripts(unique(searched.map((folder) => posix.resolve(folder, path))));
    };
    return { snippets: runbook.snippets ?? [], stubs: inventory.stubs, variables: site?.variables ?? {}, readScripts };
  }

  /** Whether a machine on which the command may have run does not have it. */
  #isLacking(dependency: NamedDependency, step: StepEntry): boolean {
    const { allowsOutside, contents, inventory } = this.#options;
    if (dependency.kind === "repository") return !allowsOutside && !inventory.canDownload;
    if (isOnNetwork(dependency)) return true;

    return this.#machinesOf(dependency, step).some((machine) => contents.hasNow(machine, dependency) === false);
  }

  /** Whether it is missing only because the test machines differ from the user's. */
  #isGapOfMachines(dependency: Dependency): boolean {
    const { contents, inventory, runbook } = this.#options;
    if (isUpToInstaller(dependency, inventory)) return false;
    // No step can have been meant to create a device.
    if (isDevice(dependency)) return true;

    const neverHad = isOnNetwork(dependency) || contents.neverHad(dependency);
    if (!neverHad || this.#hostsWithout(dependency).length > 0) return false;

    const context = this.#failureContext();
    const texts = [...(runbook.snippets ?? []), ...this.#ended.map(({ command }) => command)].map(({ text }) => text);
    return !allCallsOf(unique(texts), context).some((call) => meansToCreate(call, dependency));
  }

  /** The hosts on which the site marks it as `absent`. */
  #hostsWithout({ kind, name }: Dependency): readonly string[] {
    const hosts = kind === "program" ? (this.#options.site?.hosts ?? []) : [];
    return hosts.filter((host) => isMarkedAbsent(host, name)).map((host) => host.name);
  }

  /** All machines, if a variable names the host. */
  #machinesOf({ host }: NamedDependency, { node }: StepEntry): readonly string[] {
    const { inventory, machineNames } = this.#options;
    const machine = host === undefined ? node : (inventory.hosts.get(host) ?? host);
    return machine !== null && machineNames.includes(machine) ? [machine] : machineNames;
  }

  /** Says why the step's machine does not have it. Undefined if it does, or if a step is the reason. */
  #describeAbsence(dependency: NamedDependency, step: StepEntry): string | undefined {
    const { contents, inventory, run } = this.#options;
    const machines = this.#machinesOf(dependency, step);
    const namesOf = (some: readonly string[]): string => listOf(some.map((machine) => hostNameOf(run, machine)));

    const losers = machines.filter((machine) => contents.hasLostToFault(machine, dependency));
    if (losers.length > 0) return `The fault removed ${labelOf(dependency)} from ${namesOf(losers)}.`;

    const marked = this.#hostsWithout(dependency).filter((host) => machines.includes(inventory.hosts.get(host) ?? ""));
    if (marked.length > 0) return `Your site marks ${dependency.name} as absent on ${listOf(marked)}.`;

    // A program may be in another directory, which the hint says.
    const isBareProgram = dependency.kind === "program" && !dependency.name.includes("/");
    if (isBareProgram || !machines.every((machine) => contents.hasAlwaysLacked(machine, dependency))) return undefined;

    const [machine] = machines.length === 1 ? machines : [];
    const subject = machine === undefined ? "The drill's machines" : `The machine ${namesOf([machine])}`;
    const absence = `${subject} never had ${labelOf(dependency)}.`;

    // A directory that a step has made, such as the backup's, does not come from the site.
    const directory: Dependency = { kind: "file", name: posix.dirname(dependency.name) };
    if (dependency.kind === "file" && contents.isInChangeLog(directory, machine)) return absence;

    const howToAdd = describeHowToAdd(dependency, inventory, machine === WORKSTATION_ROLE ? undefined : machine);
    return `${absence} If it exists there in production, ${howToAdd}.`;
  }
}

/** A suspect of these kinds is one that no machine can reach. */
function isOnNetwork({ kind }: Dependency): boolean {
  return kind === "repository" || kind === "host" || kind === "url";
}

function labelOf({ kind, name }: Dependency): string {
  return kind === "file" ? name : `the ${kind} ${name}`;
}

/** One answer holds for every line that has the dependency. */
export function firstOfEach<Item extends Dependency>(dependencies: readonly Item[]): readonly Item[] {
  const groups = Map.groupBy(dependencies, ({ kind, name }) => `${kind} ${name}`);
  return [...groups.values()].flatMap((repeats) => repeats.slice(0, 1));
}
