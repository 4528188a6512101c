/** Asks the cluster and its machines whether a failure can still end without another step. */
import { isUnitActive, isUnitFrozen, isUnitStarting } from "../../../analysis/changes/index.ts";
import { findDeadEnd } from "../../../analysis/measure/index.ts";
import { runTimeOf, tryOr } from "../../../core/index.ts";
import type { LedgerEntry, UnitState } from "../../../ledger/index.ts";
import { hasFeature } from "../../../sandbox/cluster/index.ts";
import { manifestsOf, runOn, startTimeOf, type MachineDriver, type Substrate } from "../../../sandbox/machine/index.ts";
import { storeOf, type ClusterNode } from "../../../sandbox/store/index.ts";
import { machinesOf, runsCommands, type ObserverContext } from "../context.ts";
import { firstToAnswer } from "../kubernetes/application.ts";
import { listPendingTasks } from "../kubernetes/backup-jobs.ts";
import { listShellProcesses } from "../machines/left-running.ts";
import { readUnits } from "../machines/services.ts";
import type { Prospects, ProspectsQuery } from "./deadline.ts";
import { MemberHistory } from "./member-history.ts";
import { busyUnitsOf, listDueTimers, type TimerQuery } from "./pending-work.ts";

const COMMAND_TIMEOUT_MS = 5000;
/** logind keeps this file from a command such as `shutdown -r +1` until the reboot. */
const SCHEDULED_SHUTDOWN = "/run/systemd/shutdown/scheduled";
/** After `systemctl start --no-block`, a usual unit has its process by then. */
const USUAL_START_MS = 300;

interface Context extends Pick<ObserverContext, "cluster" | "drill" | "ledger" | "run" | "spec"> {
  readonly substrate: Pick<Substrate, "leftRunning">;
}

interface MachineReading {
  /** Empty if the machine is off or does not answer. */
  readonly units: readonly UnitState[];
  /** The units that are starting or running, and the timers that are due. The member's own units are left out. */
  readonly work: readonly string[];
  /** Set if the machine is on, but does not answer. It may be booting. */
  readonly isSilent?: true;
}

interface MachinesReading {
  readonly readings: ReadonlyMap<string, MachineReading>;
  /** That of all machines, and the background jobs of the steps. */
  readonly work: readonly string[];
}

/** Create it before the probes start. */
export class ProspectsWatch implements Disposable {
  readonly #ctx: Context;
  readonly #subscriptions = new DisposableStack();
  readonly #history: MemberHistory;
  readonly #servicesBeforeFault = new Map<string, readonly string[]>([["workstation", []]]);
  /** Each as `NODE: UNIT`. */
  readonly #timersBeforeFault = new Set<string>();
  #faultAtMs = Infinity;
  #runbookEndMs = Infinity;
  #lastPoll: Promise<unknown> = Promise.resolve();

  constructor(ctx: Context) {
    this.#ctx = ctx;
    this.#history = this.#subscriptions.use(new MemberHistory(ctx));
    this.#subscriptions.use(ctx.ledger.subscribe((entry) => this.#observe(entry)));
  }

  /** Polls run one at a time, so that none takes another's commands for a step's background job. */
  readonly poll = async (query: ProspectsQuery): Promise<Prospects> => {
    const polling = this.#lastPoll.then(async () => this.#pollNow(query));
    this.#lastPoll = polling.catch(() => undefined);
    return polling;
  };

  /**
   * Call this at the runbook's end. If a member starts much later, the judge needs to know whether the runbook has
   * arranged that, for example with a slow unit, a timer or a background job.
   */
  async recordLeftPending(): Promise<void> {
    const { cluster, drill, ledger, run } = this.#ctx;
    if (!hasFeature(drill.platform, "services")) return;

    await run.clock.sleep(USUAL_START_MS, run.signal);
    const listed = cluster.nodes.filter((node) => this.#history.factsOf(node, 0).isListed);
    if (listed.every(({ machine, process }) => machine.isRunning(process))) return;

    const { readings, work } = await this.#readMachines({ lastChangeAtMs: Infinity, untilMs: Infinity });
    const startingMembers = listed.filter(({ name, process }) =>
      readings.get(name)?.units.some((unit) => unit.name === `${process}.service` && isUnitStarting(unit)),
    );

    const ownWork = work.filter((item) => !this.#timersBeforeFault.has(item));
    const starts = startingMembers.map(({ name, process }) => `${name}: ${process}.service`);
    ledger.record({ kind: "left-pending", atMs: run.clock.nowMs(), work: [...starts, ...ownWork] });
  }

  [Symbol.dispose](): void {
    this.#subscriptions.dispose();
  }

  async #pollNow(query: ProspectsQuery): Promise<Prospects> {
    const { cluster, drill } = this.#ctx;
    // An operator may repair its members at any time.
    if (!hasFeature(drill.platform, "machines")) return {};
    if (!this.#history.isFailing && query.hasNoController !== true) return {};

    const { readings, work } = await this.#readMachines(query);
    const silentMachines = [...readings].filter(([, { isSilent }]) => isSilent).map(([name]) => `${name}: no answer`);
    const pendingWork = [...work, ...silentMachines, ...(await this.#listKubernetesWork())];
    if (query.hasNoController) return { pendingWork, deadEnd: { state: "no-controller", nodes: [] } };

    const members = cluster.nodes.map((node) => ({
      ...this.#history.factsOf(node, query.startMs),
      isStopped: this.#isStopped(node, readings.get(node.name)?.units ?? []),
    }));
    const deadEnd = findDeadEnd({
      members,
      voters: this.#history.voters,
      mayJoinAtStart: !hasFeature(drill.platform, "pods"),
      promotesLearners: storeOf(drill.platform).promotesLearners,
    });
    return { pendingWork, deadEnd };
  }

  #observe(entry: LedgerEntry): void {
    if (entry.kind === "phase" && entry.phase === "fault") this.#faultAtMs = entry.atMs;
    if (entry.kind === "phase" && entry.phase === "convergence") this.#runbookEndMs = entry.atMs;
    if (entry.kind === "workstation-units") this.#servicesBeforeFault.set("workstation", entry.activeServices);

    if (entry.kind === "machine-state" && entry.when === "before") {
      this.#servicesBeforeFault.set(entry.node, entry.activeServices ?? []);
      for (const timer of entry.activeTimers ?? []) this.#timersBeforeFault.add(`${entry.node}: ${timer}`);
    }
  }

  async #readMachines(times: TimerQuery): Promise<MachinesReading> {
    // This comes first, because the commands below are processes of a shell, too.
    const processes = this.#listLeftRunning();

    const readings = new Map<string, MachineReading>();
    for (const [name, machine] of machinesOf(this.#ctx.cluster)) {
      readings.set(name, await this.#read(name, machine, times));
    }

    return { readings, work: [...processes, ...[...readings.values()].flatMap(({ work }) => work)] };
  }

  /** The background jobs of the recovery's steps. */
  #listLeftRunning(): readonly string[] {
    return listShellProcesses(this.#ctx, this.#runbookEndMs)
      .filter(({ pid }) => runTimeOf(this.#ctx.run.clock, startTimeOf(pid)) >= this.#faultAtMs)
      .map(({ command, node }) => `${node}: ${command}`);
  }

  async #read(name: string, driver: MachineDriver, times: TimerQuery): Promise<MachineReading> {
    const { run, spec } = this.#ctx;
    const isOn = tryOr(() => driver.commandPrefix?.({}), undefined) !== undefined;
    const hasSystemd = tryOr(() => driver.disk.exists("/run/systemd/system"), true);
    if (!isOn || (name === "workstation" && !hasSystemd)) return { units: [], work: [] };

    const limits = { signal: run.signal, timeoutMs: COMMAND_TIMEOUT_MS };
    const machine = { run: async (command: string) => runOn(driver, command, limits) };

    try {
      const units = await readUnits(machine);
      const otherUnits = units.filter((unit) => !spec.memberServices?.includes(unit.name.replace(/\.service$/, "")));
      const busyUnits = busyUnitsOf(otherUnits, this.#servicesBeforeFault.get(name));
      const timers = await listDueTimers(machine, run.clock, times);
      const shutdowns = driver.disk.exists(SCHEDULED_SHUTDOWN) ? ["a scheduled shutdown"] : [];

      return { units, work: [...busyUnits, ...timers, ...shutdowns].map((unit) => `${name}: ${unit}`) };
    } catch {
      run.signal.throwIfAborted();
      return { units: [], work: [], isSilent: true };
    }
  }

  /** No Job starts while the API is down. */
  async #listKubernetesWork(): Promise<readonly string[]> {
    const { cluster, drill } = this.#ctx;
    const { callApi } = cluster;
    if (callApi === undefined || !hasFeature(drill.platform, "kubeadm")) return [];

    const call = firstToAnswer(cluster.nodes.filter(runsCommands), async ({ name }, request) => callApi(name, request));
    return listPendingTasks(call).catch(() => []);
  }

  #isStopped(node: ClusterNode, units: readonly UnitState[]): boolean {
    const { drill, spec } = this.#ctx;
    const { machine, process } = node;
    if (!runsCommands(node)) return !machine.isRunning(process);

    // Docker's restart policy is not known, so only a crash loop shows that a container stays down.
    if (hasFeature(drill.platform, "containers")) return false;

    const isAlive = (service: string): boolean =>
      units.some(
        (unit) =>
          unit.name === `${service}.service` && !isUnitFrozen(unit) && (isUnitActive(unit) || isUnitStarting(unit)),
      );
    if (!hasFeature(drill.platform, "pods")) return !(spec.memberServices ?? [process]).every(isAlive);

    const isStartedByKubelet = isAlive("kubelet") && manifestsOf(process, machine.disk).length > 0;
    return !machine.isRunning(process) && !isStartedByKubelet;
  }
}
