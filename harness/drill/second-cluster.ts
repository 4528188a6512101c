/** Monitors the healthy second cluster that some drills run next to the broken one. The recovery must not harm it. */
import { electionTimeoutMsOf, type Platform } from "../cluster/index.ts";
import { feedOfSecondCluster, recorderOfSecondCluster, type SecondClusterCheckPlan } from "../ledger/index.ts";
import { secondClusterPlan } from "../measure/index.ts";
import { startProbes } from "../store/index.ts";
import { startWorkload, type Workload } from "../workload/index.ts";
import { assertSteadyBeforeFault } from "./convergence.ts";
import { readBack } from "./read-back.ts";
import { minimumWorkload } from "./settings.ts";
import { slowDownWhenNeeded } from "./slow-down.ts";
import type { Context } from "./stage.ts";

/** The client load on the second cluster, which no fault hits. A tenth of the usual rate still detects lost writes. */
const SECOND_CLUSTER_WORKLOAD: SecondClusterCheckPlan["workload"] = {
  writesPerSecond: 20,
  readsPerSecond: 5,
  timeoutMs: 1000,
  clients: 3,
  minimum: minimumWorkload(20),
};

/** How often to probe the second cluster, which no fault hits. Every 100 ms is enough to detect any relevant outage. */
const PROBE_SCHEDULE: SecondClusterCheckPlan["serviceProbe"] = { periodMs: 100, timeoutMs: 1000 };

/** Returns how to check that the recovery does not harm a second, healthy cluster. Null if the drill has none. */
export function secondClusterCheckPlan(platform: Platform): SecondClusterCheckPlan | null {
  const { secondCluster } = platform;
  if (secondCluster === undefined) return null;

  return {
    id: "second-cluster-unharmed",
    cluster: secondCluster.name,
    voters: secondCluster.members.length,
    serviceProbe: PROBE_SCHEDULE,
    workload: SECOND_CLUSTER_WORKLOAD,
    // Tolerate an outage that lasts for one election, since host load alone can trigger an election.
    noServiceForMs: 3 * electionTimeoutMsOf(platform),
  };
}

/** Monitors a healthy cluster next to the broken one until disposed, to show that the recovery does not harm it. */
export interface SecondClusterMonitor extends AsyncDisposable {
  /** Waits until this cluster is healthy and stable. @throws DrillError `environment` on timeout. */
  steady(): Promise<void>;
  /** Starts the clients that write to this cluster and read from it. */
  begin(): void;
  /** Stops the workload and reads all keys back from each member. */
  end(): Promise<void>;
}

/** Starts monitoring the drill's second cluster, which neither fault nor recovery may harm. Null if it has none. */
export function watchSecondCluster(ctx: Context): SecondClusterMonitor | null {
  const check = secondClusterCheckPlan(ctx.drill.platform);
  const { secondCluster: cluster } = ctx.cluster;
  if (check === null || cluster === null) return null;

  const { name } = cluster;
  const ledger = { ...recorderOfSecondCluster(ctx.ledger, name), ...feedOfSecondCluster(ctx.ledger, name) };
  const secondCtx: Context = { ...ctx, cluster, ledger, plan: secondClusterPlan(ctx.plan, check) };

  const cleanup = new AsyncDisposableStack();
  const probes = cleanup.use(startProbes({ ...secondCtx, recorder: ledger }));
  let workload: Workload | null = null;

  return {
    steady: async () => assertSteadyBeforeFault(secondCtx),
    begin: () => {
      const { plan, run, ledger: recorder } = secondCtx;
      // Written values are derived from the run id. A separate id exposes data that leaked from the broken cluster.
      const secondRun = { ...run, runId: `${run.runId}-${cluster.name}`, random: run.random.fork(cluster.name) };
      workload = cleanup.use(
        startWorkload({ cluster, plan: plan.workload, store: plan.store, run: secondRun, recorder }),
      );
      cleanup.use(slowDownWhenNeeded({ ledger: ctx.ledger, plan }, { workload, probes }));
    },
    end: async () => {
      await workload?.stop();
      await readBack(secondCtx, "after-convergence");
      await cleanup.disposeAsync();
    },
    [Symbol.asyncDispose]: async () => cleanup.disposeAsync(),
  };
}
