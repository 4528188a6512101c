/** Records whether the other units of each machine are back after Drillbook's reboot. */
import {
  hasUnitEnded,
  isSettledAfterBoot,
  isUnitActive,
  unitsDueAtBoot,
  unitsStartedByHand,
  unitsToStartAgain,
} from "../../../analysis/changes/index.ts";
import { shellQuote, waitUntil } from "../../../core/index.ts";
import type { UnitState } from "../../../ledger/index.ts";
import { hasFeature } from "../../../sandbox/cluster/index.ts";
import type { ClusterNode } from "../../../sandbox/store/index.ts";
import { currentMembers, withWorkers, type ObserverContext } from "../context.ts";
import type { Observer } from "../observer.ts";
import { followMachineStates } from "./machine-states.ts";
import { readUnits, UNIT_WAIT } from "./services.ts";

/** The units of a machine just after the last reboot. */
interface EarlyPoll {
  readonly atMs: number;
  readonly units: readonly UnitState[];
}

export function watchUnitsAfterBoot(ctx: ObserverContext): Observer {
  const { cluster, ledger, run } = ctx;
  const subscriptions = new DisposableStack();
  const states = subscriptions.use(followMachineStates(ledger));

  const rebootedNodes = new Set<string | null>();
  const listRebooted = (): readonly ClusterNode[] =>
    withWorkers(cluster).nodes.filter(({ name }) => rebootedNodes.has(name));
  const earlyPolls = new Map<string, Promise<EarlyPoll | undefined>>();

  // A kubelet that starts before containerd crashes once, and then needs a hold. That can run while the pods return.
  const pollEarly = (): void => {
    if (!hasFeature(ctx.drill.platform, "kubeadm")) return;

    for (const node of listRebooted()) {
      const poll = readUnits(node, unitsDueAtBoot(states.of(node.name)))
        .then((units) => ({ atMs: run.clock.nowMs(), units }))
        // The hold then begins at the next poll.
        .catch(() => undefined);
      earlyPolls.set(node.name, poll);
    }
  };

  subscriptions.use(
    ledger.subscribe((entry) => {
      if (entry.kind === "restart" && entry.event === "restarted" && entry.isReboot) rebootedNodes.add(entry.node);
      if (entry.kind === "restart" && entry.event === "all-restarted") pollEarly();
    }),
  );

  const record = async (node: ClusterNode, members: readonly ClusterNode[]): Promise<void> => {
    // Drillbook starts such units again only on a host without a member.
    const isOtherHost = cluster.nodes.includes(node) && !members.includes(node);
    const startedByHand = isOtherHost ? unitsStartedByHand(states.of(node.name)) : [];

    const names = [...unitsDueAtBoot(states.of(node.name)), ...startedByHand];
    if (names.length === 0) return;

    const units = await awaitSettled(ctx, node, names, await earlyPolls.get(node.name));
    const retried = await startAgain(ctx, node, unitsToStartAgain(units));
    const reading = { node: node.name, units, retried, ...(startedByHand.length > 0 && { startedByHand }) };
    ledger.record({ kind: "units-after-boot", atMs: run.clock.nowMs(), ...reading });
  };

  return {
    afterRestart: async () => {
      const members = await currentMembers(ctx);
      await Promise.all(listRebooted().map(async (node) => record(node, members)));
    },
    [Symbol.asyncDispose]: async () => subscriptions.dispose(),
  };
}

/** Polls the units until each has failed or runs steadily, or the time is up. */
async function awaitSettled(
  { deadline, run, spec }: ObserverContext,
  node: ClusterNode,
  names: readonly string[],
  earlyPoll: EarlyPoll = { atMs: 0, units: [] },
): Promise<readonly UnitState[]> {
  let firstPoll: readonly UnitState[] | undefined;
  const settled = new Map<string, UnitState>();
  const latest = new Map<string, UnitState>();
  const upSinceMs = new Map<string, number>();

  // As without an early poll, a unit that has crashed must outlast the cluster's hold and then its own.
  for (const unit of earlyPoll.units.filter(({ name }) => names.includes(name))) {
    latest.set(unit.name, unit);
    upSinceMs.set(unit.name, earlyPoll.atMs + spec.holdForMs);
  }

  const haveSettled = async (): Promise<boolean> => {
    const units = await readUnits(node, names);
    const nowMs = run.clock.nowMs();
    firstPoll ??= units;

    for (const unit of units.filter(({ name }) => !settled.has(name))) {
      const { name, restartCount } = unit;
      const previous = latest.get(name);
      const wasUp = previous !== undefined && isUnitActive(previous) && previous.restartCount === restartCount;
      if (!wasUp) upSinceMs.set(name, nowMs);
      latest.set(name, unit);

      const hasHeld = nowMs - (upSinceMs.get(name) ?? nowMs) >= spec.holdForMs;
      if (isSettledAfterBoot(unit, firstPoll, hasHeld)) settled.set(name, unit);
    }
    return settled.size === latest.size;
  };

  await deadline.waitFor(UNIT_WAIT, async () => ({ isDone: await haveSettled(), state: [...settled.keys()] }));
  return [...latest.values()];
}

/**
 * A client without `Restart=` fails at every boot if it starts before its member. A second start, with the cluster
 * healthy, tells such a unit from one that can no longer run.
 * @returns the units' states once they have ended again, or have outlasted their first run by the hold.
 */
async function startAgain(
  ctx: ObserverContext,
  node: ClusterNode,
  ended: readonly UnitState[],
): Promise<readonly UnitState[]> {
  if (ended.length === 0) return [];

  const names = ended.map(({ name }) => name);
  const list = names.map(shellQuote).join(" ");
  await using _starts = node.machine.attributeShellsTo?.("harness");
  await node.run(`systemctl reset-failed -- ${list} || true; systemctl start --no-block -- ${list} || true`);

  const watchForMs = Math.max(...ended.map(({ ranForMs }) => ranForMs ?? 0)) + ctx.spec.holdForMs;
  const haveAllEnded = async (): Promise<boolean> => (await readUnits(node, names)).every(hasUnitEnded);
  await waitUntil(ctx.run, watchForMs, haveAllEnded, UNIT_WAIT.pauseMs);

  return awaitSettled(ctx, node, names);
}
