/** Gives a new etcd cluster the history of elections that one in production has. */
import { hasFeature } from "../../sandbox/cluster/index.ts";
import { statusesOf } from "../observe/context.ts";
import { assertSteadyBeforeFault, awaitSteadyBeforeFault } from "./convergence.ts";
import type { PhaseContext } from "./stage.ts";

/** More than a recovery causes, even if it restarts each member. */
const ELECTION_COUNT = 10;

/**
 * A restore resets the Raft term to that of a new cluster. Without earlier elections, the drill would hide how an
 * application reacts to that (docs/explanation/findings/patroni.md).
 */
export async function raiseTermForApplication(ctx: PhaseContext): Promise<void> {
  const { application, platform } = ctx.drill;
  if (application === undefined || hasFeature(platform, "kubeadm")) return;

  await assertSteadyBeforeFault(ctx);
  for (let count = 0; count < ELECTION_COUNT; count++) {
    await causeElection(ctx);
    await awaitSteadyBeforeFault(ctx, 0);
  }
}

async function causeElection(ctx: PhaseContext): Promise<void> {
  const members = (await statusesOf(ctx)).filter(({ memberId }) => memberId !== null);
  const leader = members.find(({ leaderId, memberId }) => leaderId === memberId);
  const followerId = members.find((member) => member !== leader)?.memberId;

  if (leader !== undefined && followerId) await ctx.cluster.moveLeader?.(leader.node, followerId);
}
