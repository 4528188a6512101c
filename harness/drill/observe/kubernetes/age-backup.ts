/**
 * Adds revisions after the backup, to simulate a backup that is hours old. A client that waits for its old revision
 * catches up once the restored store has passed it, so a fresh backup would hide the effects of a revision rollback.
 */
import { DrillError } from "../../../core/index.ts";
import type { ClusterNode } from "../../../sandbox/store/index.ts";
import { SLOW_RATES } from "../../workload/index.ts";
import { withWorkers, type ObserverContext } from "../context.ts";

/** The scheduler and the controller manager each renew a lease every 2 s. */
const LEADER_WRITES_PER_SECOND = 1;
/** A kubelet and an API server renew three leases in 10 s. The rest is for statuses and events. */
const NODE_WRITES_PER_SECOND = 1;
/** Assumes that a runbook ends at most this long after the API is back, whatever the RTO. */
const MAX_RUNBOOK_MS = 300_000;
const WRITER_COUNT = 32;

/** Makes this many revisions, and records the last. A check that holds only once a restored store has passed it does not count. */
export async function ageBackup(ctx: ObserverContext, { name }: ClusterNode, revisionCount: number): Promise<void> {
  const { cluster, ledger, run, settings } = ctx;
  await using client = (cluster.openMemberClient ?? cluster.openClient)(name, { timeoutMs: settings.steadyWithinMs });

  const makeRevision = async (): Promise<string> => {
    const { outcome, reason, revision } = await client.put("drillbook/age", "");
    if (outcome === "acknowledged" && revision !== null) return revision;

    throw new DrillError(
      "environment",
      "application",
      `could not write to the cluster to simulate an older backup: ${reason}`,
    );
  };

  let missing = revisionCount;
  const write = async (): Promise<void> => {
    while (missing > 0 && !run.signal.aborted) {
      missing--;
      await makeRevision();
    }
  };
  await Promise.all(Array.from({ length: WRITER_COUNT }, write));

  const toRevision = await makeRevision();
  ledger.record({ kind: "backup-aged", atMs: run.clock.nowMs(), toRevision });
}

/** More revisions than Kubernetes, the probes and the slowed workload write from a restore until the checks end. */
export function revisionsAfterRestore({ cluster, spec, settings }: ObserverContext): number {
  const kubernetesRate = LEADER_WRITES_PER_SECOND + NODE_WRITES_PER_SECOND * withWorkers(cluster).nodes.length;
  const probeRate = (cluster.nodes.length * 1000) / spec.serviceProbe.periodMs;
  const observedForMs = Math.min(spec.objectives.rtoMs, MAX_RUNBOOK_MS) + settings.kubernetesWithinMs;

  return ((kubernetesRate + probeRate + SLOW_RATES.writesPerSecond) * observedForMs) / 1000;
}
