/** Monitors a second cluster that the recovery must not harm, using a light workload, probes and a final read of all keys. */
import { feedOfSecondCluster, recorderOfSecondCluster, type SecondClusterCheckPlan } from "../ledger/index.ts";
import { secondClusterPlan } from "../measure/index.ts";
import { startProbes, type System } from "../cluster/index.ts";
import { startWorkload, type Workload } from "../workload/index.ts";
import { assertSteadyBeforeFault } from "./convergence.ts";
import { readBack } from "./read-back.ts";
import { minimumWorkload } from "./settings.ts";
import type { Context } from "./stage.ts";

/** The second cluster's workload. A tenth of the main rate is enough to detect lost writes, and saves CPU. */
const SECOND_CLUSTER_WORKLOAD: SecondClusterCheckPlan["workload"] = {
  writesPerSecond: 20,
  readsPerSecond: 5,
  timeoutMs: 1000,
  clients: 3,
  minimum: minimumWorkload(20),
};

/** The probe schedule for the second cluster. A 100 ms period is enough to detect any relevant outage. */
const SERVICE_PROBE: SecondClusterCheckPlan["serviceProbe"] = { periodMs: 100, timeoutMs: 1000 };

/** Returns how the system's second cluster is monitored and judged, or null if there is no second cluster. */
export function secondClusterCheckPlan({ secondCluster, electionTimeoutMs }: System): SecondClusterCheckPlan | null {
  if (!secondCluster) return null;
  return {
    id: "second-cluster-unharmed",
    cluster: secondCluster.name,
    voters: secondCluster.memberNames.length,
    serviceProbe: SERVICE_PROBE,
    workload: SECOND_CLUSTER_WORKLOAD,
    // Tolerate an outage as long as one election, since host load alone can trigger an election.
    noServiceForMs: 3 * electionTimeoutMs,
  };
}

/** Monitors the second cluster until disposed. */
export interface SecondClusterMonitor extends AsyncDisposable {
  /** Waits for steady state. @throws DrillError `environment` on timeout. */
  steady(): Promise<void>;
  /** Starts the workload. */
  begin(): void;
  /** Stops the workload and reads all keys back from each member. */
  end(): Promise<void>;
}

/** Starts monitoring the second cluster. Null if there is none. */
export function watchSecondCluster(ctx: Context): SecondClusterMonitor | null {
  const check = secondClusterCheckPlan(ctx.drill.system);
  const { secondCluster: cluster } = ctx.cluster;
  if (check === null || cluster === null) return null;
  const { name } = cluster;
  const ledger = { ...recorderOfSecondCluster(ctx.ledger, name), ...feedOfSecondCluster(ctx.ledger, name) };
  const secondCtx: Context = { ...ctx, cluster, ledger, plan: secondClusterPlan(ctx.plan, check) };
  const cleanup = new AsyncDisposableStack();
  cleanup.use(startProbes({ ...secondCtx, recorder: ledger }));
  let workload: Workload | null = null;
  return {
    steady: async () => assertSteadyBeforeFault(secondCtx),
    begin: () => {
      const { plan, run, ledger: recorder } = secondCtx;
      // Written values are derived from the run id. A separate id exposes data that leaked from the main cluster.
      const secondRun = { ...run, runId: `${run.runId}-${cluster.name}`, random: run.random.fork(cluster.name) };
      workload = cleanup.use(
        startWorkload({ cluster, plan: plan.workload, store: plan.store, run: secondRun, recorder }),
      );
    },
    end: async () => {
      await workload?.stop();
      await readBack(secondCtx, "after-convergence");
      await cleanup.disposeAsync();
    },
    [Symbol.asyncDispose]: async () => cleanup.disposeAsync(),
  };
}
