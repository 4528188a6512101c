/**
 * A second cluster beside the one that the drill is about, which nothing is to happen to. It has clients and probes
 * of its own, fewer than the drilled cluster's, and its keys are read back once, when the recovery is over.
 * Not looked at: watches, logs, and whether it survives a restart. Not its business: whether it was harmed (integrity/).
 */
import { feedOfSecondCluster, recorderOfSecondCluster, type SecondClusterCheckPlan } from "../ledger/index.ts";
import { secondClusterPlan } from "../measure/index.ts";
import { startProbes, type System } from "../system/index.ts";
import { startWorkload, type Workload } from "../workload/index.ts";
import { assertSteadyBefore } from "./convergence.ts";
import { readBack } from "./read-back.ts";
import { adequacyOf } from "./settings.ts";
import type { Stage } from "./stage.ts";

/** A tenth of the drilled cluster's writes: what is lost shows as well, and the machine is for what is drilled. */
const WORKLOAD: SecondClusterCheckPlan["workload"] = {
  writesPerSecond: 20,
  readsPerSecond: 5,
  timeoutMs: 1000,
  clients: 3,
  adequacy: adequacyOf(20),
};

/** A tenth of a second is fine enough for an outage that is worth its name. */
const SERVICE_PROBE: SecondClusterCheckPlan["serviceProbe"] = { periodMs: 100, timeoutMs: 1000 };

/** How the second cluster of a system is watched and judged; null when it has none. */
export function secondClusterCheck({
  secondCluster,
  electionTimeoutMs,
}: Pick<System, "secondCluster" | "electionTimeoutMs">): SecondClusterCheckPlan | null {
  return (
    secondCluster && {
      id: "second-cluster-unharmed",
      cluster: secondCluster.name,
      voters: secondCluster.memberNames.length,
      serviceProbe: SERVICE_PROBE,
      workload: WORKLOAD,
      // Longer than an election (one to two time-outs), which a busy machine can bring about by itself.
      noServiceForMs: 3 * electionTimeoutMs,
    }
  );
}

/** A second cluster that is watched. Disposing it ends that. */
export interface SecondCluster extends AsyncDisposable {
  /** @throws DrillError `environment` when it does not become steady. */
  steady(): Promise<void>;
  /** Its clients begin. */
  begin(): void;
  /** Its clients end, and what each member holds is read back. */
  end(): Promise<void>;
}

/** Begins to look at the second cluster of the stage's cluster; null when there is none. */
export function watchSecondCluster(stage: Stage): SecondCluster | null {
  const check = secondClusterCheck(stage.drill.system);
  const { secondCluster: cluster } = stage.cluster;
  if (check === null || cluster === null) return null;
  const beside = stageOf(stage, cluster, check);
  const live = new AsyncDisposableStack();
  live.use(startProbes({ ...beside, recorder: beside.ledger }));
  let workload: Workload | null = null;
  return {
    steady: async () => assertSteadyBefore(beside),
    begin: () => {
      const { plan, run, ledger: recorder } = beside;
      // Values that no write to the drilled cluster has: what came from there must be seen to be foreign here.
      const own = { ...run, runId: `${run.runId}-${cluster.name}`, random: run.random.fork(cluster.name) };
      workload = live.use(startWorkload({ cluster, plan: plan.workload, store: plan.store, run: own, recorder }));
    },
    end: async () => {
      await workload?.stop();
      await readBack(beside, "after-convergence");
      await live.disposeAsync();
    },
    [Symbol.asyncDispose]: async () => live.disposeAsync(),
  };
}

/** The stage as it is for whoever looks at the second cluster only. */
function stageOf(stage: Stage, cluster: Stage["cluster"], check: SecondClusterCheckPlan): Stage {
  return {
    ...stage,
    cluster,
    plan: secondClusterPlan(stage.plan, check),
    ledger: {
      ...recorderOfSecondCluster(stage.ledger, cluster.name),
      ...feedOfSecondCluster(stage.ledger, cluster.name),
    },
  };
}
