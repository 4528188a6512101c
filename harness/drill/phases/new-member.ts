/** Lets a fresh member join the recovered cluster, to check that it gets the cluster's data. */
import { hasFeature, startDataBytes } from "../../sandbox/cluster/index.ts";
import { hostNameOf, messageOf } from "../../core/index.ts";
import type { EntryOf } from "../../ledger/index.ts";
import { currentMembers, statusesOf } from "../observe/context.ts";
import { storeOf } from "../../sandbox/store/index.ts";
import type { Drill } from "./drill.ts";
import { enterPhase, type PhaseContext } from "./stage.ts";

/** The leader sends its whole database, and the new member reads it once more to build its index. */
const JOIN_MS_PER_BYTE = 120_000 / 1e9;

/**
 * Records the result, if `new-member-gets-data` is checked. It must follow a hold, since etcd refuses a new member for
 * 5 s after a restart.
 */
export async function tryNewMember(ctx: PhaseContext, keepCluster: boolean): Promise<void> {
  const { cluster, drill, ledger, run, settings, spec } = ctx;
  if (!spec.checks.some(({ id }) => id === "new-member-gets-data")) return;

  const record = (attempt: EntryOf<"new-member">["attempt"]): void =>
    ledger.record({ kind: "new-member", atMs: run.clock.nowMs(), attempt });
  const skip = (reason: string): void => record({ status: "not-tried", reason });

  if (keepCluster) return skip("--keep preserves the cluster as the runbook left it");
  if (cluster.compareWithNewMember === undefined || !runsStoreAsService(drill)) {
    return skip("Drillbook can add one only where etcd itself runs as a systemd service");
  }

  const [members, statuses] = await Promise.all([currentMembers(ctx), statusesOf(ctx)]);
  if (statuses.some((status) => status.members?.some(({ isLearner }) => isLearner))) {
    return skip("the cluster already has a learner, and etcd allows only one by default");
  }

  const [node] = members;
  const start = node && cluster.starts?.latestOf(node);
  if (node === undefined || start === undefined) return skip("Drillbook has seen no member start");
  if (start.isScript) return skip(`the service on ${hostNameOf(run, node.name)} runs a script, and not etcd itself`);

  enterPhase(ctx, "new-member");
  const withinMs = settings.restartWithinMs + startDataBytes(drill.platform.data) * JOIN_MS_PER_BYTE;

  try {
    const keys = await cluster.compareWithNewMember({ node, start, withinMs, statuses: async () => statusesOf(ctx) });
    record({ status: "compared", node: node.name, keys });
  } catch (error) {
    run.signal.throwIfAborted();
    record({
      status: "failed",
      node: node.name,
      error: messageOf(error instanceof SuppressedError ? error.suppressed : error),
    });
  }
}

/** False for a distribution such as k3s, whose own program has etcd built in. */
function runsStoreAsService({ platform }: Drill): boolean {
  const isService = hasFeature(platform, "services") && !hasFeature(platform, "containers");
  const hasOwnProgram = storeOf(platform).program in platform.programs || platform.site?.install !== undefined;
  return isService && hasFeature(platform, "keys") && hasOwnProgram;
}
