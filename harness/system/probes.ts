/**
 * The probes of a drill: a fast grid of writes through each member, in a thread of its own where the cluster allows it, and
 * a slow grid of looks at the whole cluster. They record what they see and decide nothing.
 */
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
import { runGrid, runServiceProbes, stoodStillTooLong, watchLoopLag } from "./service-probes.ts";
import { runProbeThread } from "./probe-thread.ts";

export interface ProbeOptions {
  readonly cluster: Cluster;
  readonly plan: Pick<JudgementPlan, "serviceProbe" | "clusterProbe" | "store">;
  readonly run: RunContext;
  readonly recorder: Recorder;
}

/**
 * Starts both grids and the watches on the event loops. Disposing ends them, waits for the probes under way (at most their
 * time-out) and closes their connections.
 * @returns a disposable that throws the ledger's error when the probes could not record.
 */
export function startProbes(options: ProbeOptions): AsyncDisposable {
  const { cluster, plan, recorder, run } = options;
  const { clock } = run;
  const stopping = new AbortController();
  const signal = AbortSignal.any([stopping.signal, run.signal]);
  const record: Recorder["record"] = (entry) => recorder.record(entry);
  const watch = watchLoopLag({ loop: "drill", clock, record, signal });
  const { stoodStillMs } = watch;
  const access = threadAccess(cluster);
  const running = [
    watch.ended,
    runClusterProbes({
      cluster,
      grid: plan.clusterProbe,
      unsupported: plan.store.unsupported,
      run,
      recorder,
      stoodStillMs,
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
          stoodStillMs,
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
  // Nobody awaits it before the disposal; until then its failure must not end the process.
  ended.catch(() => undefined);
  return {
    [Symbol.asyncDispose]: async () => {
      stopping.abort();
      await Promise.allSettled(running);
      await ended;
    },
  };
}

/** What a thread needs to probe every member; null when one of them can only be probed from here. */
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
  /** What no member of this store tells. */
  readonly unsupported: UnsupportedFeatures;
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** How long the loop that these probes run in has stood still so far. */
  readonly stoodStillMs: () => number;
  readonly signal: AbortSignal;
}

/**
 * Looks on the grid until aborted, and waits for the looks under way (at most their time-out). Hashes are asked at a
 * revision that each member had reached when it was last seen.
 * @throws what the recorder threw first.
 */
async function runClusterProbes(options: ClusterProbesOptions): Promise<void> {
  const { cluster, grid, unsupported, recorder, run, signal, stoodStillMs } = options;
  const { timeoutMs } = grid;
  let hashAtRevision: string | undefined;
  const onTick = async (): Promise<void> => {
    const stoodStillBeforeMs = stoodStillMs();
    const sentAtMs = run.clock.nowMs();
    const viewOptions = hashAtRevision === undefined ? { timeoutMs } : { timeoutMs, hashAtRevision };
    const seen = await Promise.all(cluster.nodes.map(async (node) => cluster.view(node.name, viewOptions)));
    hashAtRevision = commonRevision(seen);
    const views = stoodStillTooLong(stoodStillMs() - stoodStillBeforeMs, timeoutMs)
      ? seen.map((view) => unproven(view, unsupported))
      : seen;
    recorder.record({ kind: "cluster-probe", atMs: run.clock.nowMs(), sentAtMs, views });
  };
  await runGrid({ clock: run.clock, signal, grid, what: "looks at the whole cluster", onTick });
}

/** A member that gave no answer, or not all of it, to a loop that stood still is not accused of it. */
function unproven(view: MemberView, unsupported: UnsupportedFeatures): MemberView {
  return isWhole(view, unsupported) ? view : { ...view, reason: HARNESS_STOOD_STILL };
}

/** Whether nothing is missing that a look is judged by. A leader that is not known may be one that was not told. */
function isWhole(
  { alarms, answered, clusterId, leaderId, memberId, members }: MemberView,
  unsupported: UnsupportedFeatures,
): boolean {
  const told = [leaderId, memberId, members, unsupported.alarms ?? alarms, unsupported["cluster-id"] ?? clusterId];
  return answered && told.every((one) => one !== null);
}

/** The smallest revision that was seen, which every member has data up to; undefined when no member told one. */
function commonRevision(views: readonly MemberView[]): string | undefined {
  const revisions = views.flatMap((view) => (view.revision === null ? [] : [BigInt(view.revision)]));
  const [first, ...rest] = revisions;
  if (first === undefined) return undefined;
  return String(rest.reduce((smallest, revision) => (revision < smallest ? revision : smallest), first));
}
