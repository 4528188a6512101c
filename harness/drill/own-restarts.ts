/** A site's unit may restart its member by itself. That must neither hide the fault, nor be credited to the runbook. */
import type { MemberStatus } from "../ledger/index.ts";
import type { RestartHold } from "../machine/index.ts";
import { statusesOf } from "../observe/context.ts";
import { awaitSteadyBeforeFault } from "./convergence.ts";
import type { Context } from "./stage.ts";

/** With a longer `RestartSec=`, the runbook does not wait for the restart. */
const RESTART_WITHIN_MS = 60_000;
/**
 * Restarted members need an election or two. A member that keeps exiting uses up its starts, and systemd refuses further
 * ones for 10 s (`StartLimitIntervalSec=`). A person would arrive after that.
 */
const SETTLE_ELECTION_TIMEOUTS = 10;

/** An injected fault, after which members may restart. */
export interface Restartable {
  readonly statusesBefore: readonly MemberStatus[];
  /**
   * Once a permanent fault is proven, lets the members' own `Restart=` act.
   * @returns the nodes whose member has been restarted.
   */
  allowRestarts(): Promise<readonly string[]>;
}

/** Keeps the members down that a fault or the harness ends. */
export interface MemberHolds {
  readonly isEmpty: boolean;
  /**
   * Lets each unit's `Restart=` act, and waits for that. Later calls do nothing.
   * @returns the nodes whose member systemd has restarted.
   */
  release(): Promise<readonly string[]>;
}

export async function holdMembers({ cluster, drill }: Context): Promise<MemberHolds> {
  const nodes = drill.platform.site?.folder === undefined ? [] : cluster.nodes;
  const holds = new Map<string, RestartHold>();

  await Promise.all(
    nodes.map(async ({ machine, name, process }) => {
      const hold = await machine.holdRestarts?.(process);
      if (hold !== undefined) holds.set(name, hold);
    }),
  );

  return {
    isEmpty: holds.size === 0,
    release: async () => {
      const releases = [...holds].map(async ([name, hold]) => ((await hold.release(RESTART_WITHIN_MS)) ? [name] : []));
      holds.clear();
      return (await Promise.all(releases)).flat().toSorted();
    },
  };
}

/**
 * Lets the restarted members show what they do by themselves, as they would before a person arrives, and records it.
 * @returns false if the cluster has healed although the drill does not expect that. The runbook then has nothing to show.
 */
export async function needsRunbook(ctx: Context, fault: Restartable): Promise<boolean> {
  const { drill, ledger, run, spec } = ctx;
  const sinceMs = run.clock.nowMs();
  const nodes = await fault.allowRestarts();
  if (nodes.length === 0) return true;

  const { steady } = await awaitSteadyBeforeFault(ctx, 0, {
    withinMs: SETTLE_ELECTION_TIMEOUTS * spec.electionTimeoutMs,
  });
  // A cluster that has lost all its data may found itself again. It then counts its revisions from 1.
  const hasHealed = steady && revisionIn(await statusesOf(ctx)) >= revisionIn(fault.statusesBefore);
  const isExpected = drill.controls.selfHealing !== null || spec.control.kind !== "none";

  ledger.record({ kind: "own-restart", atMs: run.clock.nowMs(), sinceMs, nodes: [...nodes], hasHealed, isExpected });
  return !hasHealed || isExpected;
}

function revisionIn(statuses: readonly MemberStatus[]): number {
  return Math.max(0, ...statuses.map(({ revision }) => Number(revision)));
}
