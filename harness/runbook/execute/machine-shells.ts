/** The shells in which a Markdown runbook's steps run. */
import { runSecrets } from "../../core/index.ts";
import { ownToolsVariables, UNSET_LIST_VARIABLE, type ShellSession } from "../../sandbox/machine/index.ts";
import type { Runbook } from "./runbook.ts";
import type { RunbookStep } from "../plan/runbook-step.ts";
import { WORKSTATION_ROLE } from "../run-env.ts";
import { BackgroundJobs } from "./background-jobs.ts";
import type { NamedMachine, PartOptions, Target } from "./execute-options.ts";
import type { RebootCount } from "./reboots.ts";
import { restoreShellState } from "./shell-state.ts";
import { openStderrPipe } from "./stderr-pipe.ts";

type Options = PartOptions & { readonly runbook: Runbook };

/** The variables that describe the nodes and roles. */
export function variablesOf({ bindings, cluster, variables }: Target): Readonly<Record<string, string>> {
  const nodeNamesAsRoles = cluster.nodes.map((node) => ({ role: node.name, node: node.name, reason: "" }));
  return { ...cluster.roleEnvironment([...nodeNamesAsRoles, ...bindings]), ...variables };
}

/** Puts in the value of each `{{NAME}}` that the shell has. */
export function expandVariables(text: string, environment: MachineShell["environment"]): string {
  return text.replaceAll(/\{\{([A-Z\d_]+)\}\}/g, (match, variable: string) => environment[variable] ?? match);
}

/** A root shell on one machine. */
export interface MachineShell {
  readonly name: string;
  readonly session: ShellSession;
  readonly jobs: BackgroundJobs;
  readonly environment: Readonly<Record<string, string>>;
  /** If the run hides output, `session` delivers only stdout, and stderr goes to the listener here. */
  readonly stderr: StderrRelay;
}

interface StderrRelay {
  listener?: ((chunk: Uint8Array) => void) | undefined;
}

/** Keeps one open shell per machine, even if the runbook refers to that machine by several names. */
export class MachineShells implements AsyncDisposable {
  #options: Options;
  readonly #open = new Map<string, MachineShell>();
  /** For each shell, what `Reboots.countFor` returned at its last step. */
  readonly #rebootCounts = new WeakMap<MachineShell, RebootCount>();
  readonly #endedShells = new Set<string>();
  #stack = new AsyncDisposableStack();
  /** The cluster that the next step operates on. */
  currentTarget: Target;

  constructor(options: Options) {
    this.#options = options;
    this.currentTarget = options;
  }

  get hasBackgroundJob(): boolean {
    return this.#open.values().some(({ jobs }) => jobs.isAnyRunning);
  }

  /** Switches to the named cluster, with new shells. @returns false if it does not exist. */
  async switchToCluster(name: string): Promise<boolean> {
    const currentTarget = (await this.#options.findCluster?.(name)) ?? null;
    if (currentTarget === null) return false;

    const previousShells = this.#stack;
    this.#stack = new AsyncDisposableStack();
    this.#open.clear();
    this.currentTarget = currentTarget;
    await previousShells.disposeAsync();
    return true;
  }

  /** Goes on with an edited runbook. Where a step has ended its shell, a new one gets that shell's variables. */
  renew(options: Options, endedShells: readonly string[]): void {
    this.#options = options;

    for (const name of endedShells) {
      this.#open.delete(name);
      this.#open.delete(`${name} snapshot`);
      this.#endedShells.add(name);
    }
  }

  /** The shell for a step. After a reboot, it logs in again as an operator would, so earlier variables are gone. */
  async for(step: RunbookStep, host: NamedMachine): Promise<MachineShell> {
    const key = step.isSnapshot ? `${host.name} snapshot` : host.name;
    const count = this.#options.reboots?.countFor(host.name) ?? { own: 0, all: 0 };
    const lastShell = this.#open.get(key);
    const lastCount = (lastShell && this.#rebootCounts.get(lastShell)) ?? count;

    const hasRebooted = count.own > lastCount.own;
    if (hasRebooted) lastShell?.jobs[Symbol.dispose]();
    const shell = lastShell === undefined || hasRebooted ? await this.#openShell(key, step, host) : lastShell;

    if (count.all > lastCount.all) await this.#repeatLogins(step, shell);
    this.#rebootCounts.set(shell, count);
    return shell;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
  }

  /** Opens a step's nested shells again, such as `ssh n2`, if they have ended. If that fails, so will the step. */
  async #repeatLogins({ logins, timeoutMs }: RunbookStep, { environment, session }: MachineShell): Promise<void> {
    if (logins === undefined) return;

    const limits = { timeoutMs, signal: this.#options.run.signal, output: () => {} };
    const { exitCode } = await session.run(logins.probe, limits);
    if (exitCode !== 0) await session.run(expandVariables(logins.script, environment), limits);
  }

  async #openShell(
    key: string,
    { isSnapshot, timeoutMs }: RunbookStep,
    { name, machine }: NamedMachine,
  ): Promise<MachineShell> {
    const { unset, workstationFolder } = this.#options.runbook;
    const environment = { ...variablesOf(this.currentTarget) };
    if (isSnapshot) Object.assign(environment, ownToolsVariables(machine));
    if (!isSnapshot && unset.length > 0) environment[UNSET_LIST_VARIABLE] = unset.join(" ");

    const folder = name === WORKSTATION_ROLE ? workstationFolder : undefined;
    const session = this.#stack.use(await machine.openSession(environment, { folder, isLogin: !isSnapshot }));
    runSecrets.addVariables({ ...machine.environment, ...environment });
    if (this.#endedShells.delete(key)) await restoreShellState(session, this.#options.run);

    const stderr: StderrRelay = {};
    const { hidesOutput, signal } = this.#options.run;
    if (hidesOutput) {
      await using pipe = await openStderrPipe(machine, (chunk) => stderr.listener?.(chunk));
      // The spare descriptor keeps the pipe open for type-in-shell.sh, even if a step redirects its own stderr.
      const redirection = `__drillbook_stderr=${pipe.path}; exec 2>${pipe.path} 242>&2`;
      await session.run(redirection, { timeoutMs, signal, output: () => {} });
    }

    const jobs = this.#stack.use(new BackgroundJobs({ name, machine }, this.#options));
    const shell = { name, session, jobs, environment, stderr };
    this.#open.set(key, shell);
    return shell;
  }
}
