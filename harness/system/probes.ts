/** Frequent write probes through each member, and slower status probes of the whole cluster. */
import type { RunContext } from "../core/index.ts";
import {
  HARNESS_STOOD_STILL,
  type GridPlan,
  type JudgementPlan,
  type MemberView,
  type Recorder,
  type UnsupportedFeatures,
} from "../ledger/index.ts";
import type { Cluster, ProbeAccess } from "./cluster.ts";
import { runGrid, runServiceProbes, stalledTooLong, watchLoopLag } from "./service-probes.ts";
import { runProbeThread } from "./probe-thread.ts";

export interface ProbeOptions {
  readonly cluster: Cluster;
  readonly plan: Pick<JudgementPlan, "serviceProbe" | "clusterProbe" | "store">;
  readonly run: RunContext;
  readonly recorder: Recorder;
}

/** Disposing waits for probes in flight and rethrows ledger errors. */
export function startProbes(options: ProbeOptions): AsyncDisposable {
  const { cluster, plan, recorder, run } = options;
  const { clock } = run;
  const stopping = new AbortController();
  const signal = AbortSignal.any([stopping.signal, run.signal]);
  const record: Recorder["record"] = (entry) => recorder.record(entry);
  const watch = watchLoopLag({ loop: "drill", clock, record, signal });
  const { stalledMs } = watch;
  const access = threadAccess(cluster);
  const running = [
    watch.ended,
    runClusterProbes({
      cluster,
      grid: plan.clusterProbe,
      unsupported: plan.store.unsupported,
      run,
      recorder,
      stalledMs,
      signal,
    }),
    access === null || clock.baseInstantNs === null
      ? runServiceProbes({
          members: cluster.nodes.map(({ name }) => ({
            node: name,
            client: cluster.openClient(name, { timeoutMs: plan.serviceProbe.timeoutMs }),
          })),
          grid: plan.serviceProbe,
          clock,
          record,
          stalledMs,
          signal,
        })
      : runProbeThread({
          members: access,
          grid: plan.serviceProbe,
          baseInstantNs: clock.baseInstantNs,
          record,
          signal,
        }),
  ];
  const ended = Promise.all(running);
  // Avoids an unhandled rejection before disposal.
  ended.catch(() => undefined);
  return {
    [Symbol.asyncDispose]: async () => {
      stopping.abort();
      await Promise.allSettled(running);
      await ended;
    },
  };
}

/** Null if any member cannot be probed from another thread. */
function threadAccess(cluster: Cluster): readonly { readonly node: string; readonly access: ProbeAccess }[] | null {
  const members = [];
  for (const { name } of cluster.nodes) {
    const access = cluster.probeAccess(name);
    if (access === null) return null;
    members.push({ node: name, access });
  }
  return members;
}

interface ClusterProbesOptions {
  readonly cluster: Cluster;
  readonly grid: GridPlan;
  readonly unsupported: UnsupportedFeatures;
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** Total event-loop stall so far. */
  readonly stalledMs: () => number;
  readonly signal: AbortSignal;
}

async function runClusterProbes(options: ClusterProbesOptions): Promise<void> {
  const { cluster, grid, unsupported, recorder, run, signal, stalledMs } = options;
  const { timeoutMs } = grid;
  let hashAtRevision: string | undefined;
  const onTick = async (): Promise<void> => {
    const stalledBeforeMs = stalledMs();
    const sentAtMs = run.clock.nowMs();
    const viewOptions = hashAtRevision === undefined ? { timeoutMs } : { timeoutMs, hashAtRevision };
    const seen = await Promise.all(cluster.nodes.map(async (node) => cluster.view(node.name, viewOptions)));
    hashAtRevision = commonRevision(seen);
    const views = stalledTooLong(stalledMs() - stalledBeforeMs, timeoutMs)
      ? seen.map((view) => markStalled(view, unsupported))
      : seen;
    recorder.record({ kind: "cluster-probe", atMs: run.clock.nowMs(), sentAtMs, views });
  };
  await runGrid({ clock: run.clock, signal, grid, what: "looks at the whole cluster", onTick });
}

/** Do not blame a member for a reply that the stalled harness may have missed. */
function markStalled(view: MemberView, unsupported: UnsupportedFeatures): MemberView {
  return isComplete(view, unsupported) ? view : { ...view, reason: HARNESS_STOOD_STILL };
}

function isComplete(
  { alarms, answered, clusterId, leaderId, memberId, members }: MemberView,
  unsupported: UnsupportedFeatures,
): boolean {
  const told = [leaderId, memberId, members, unsupported.alarms ?? alarms, unsupported["cluster-id"] ?? clusterId];
  return answered && told.every((one) => one !== null);
}

/** The lowest revision seen, so that every member can hash at it. */
function commonRevision(views: readonly MemberView[]): string | undefined {
  const revisions = views.flatMap((view) => (view.revision === null ? [] : [BigInt(view.revision)]));
  const [first, ...rest] = revisions;
  if (first === undefined) return undefined;
  return String(rest.reduce((smallest, revision) => (revision < smallest ? revision : smallest), first));
}
