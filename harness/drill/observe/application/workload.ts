/** Watches the Deployment or StatefulSet whose writes the application's `write` stands for. */
import { DrillError, type RunContext } from "../../../core/index.ts";
import { repeatInBackground } from "../context.ts";
import { pathOf, send, type ApiCall } from "../kubernetes/application.ts";

/**
 * The polling interval. It is shorter than a pod's shutdown, so the writes pause before a runbook sees the pod gone.
 */
const PERIOD_MS = 100;

/** A Deployment or a StatefulSet. The API may omit a count of 0. */
interface Workload {
  readonly metadata: { readonly generation: number };
  readonly spec: { readonly replicas?: number };
  readonly status: { readonly observedGeneration?: number; readonly readyReplicas?: number };
}

export interface WatchedWorkload extends AsyncDisposable {
  /** Why the writes must pause. Undefined while the workload has replicas, and a ready pod. */
  readonly pauseReason: () => string | undefined;
}

/**
 * @param workload `NAMESPACE/KIND/NAME`.
 * @throws DrillError `environment` if it has no replicas at the start.
 */
export async function watchWorkload(call: ApiCall, run: RunContext, workload: string): Promise<WatchedWorkload> {
  const [namespace = "", kind, name = ""] = workload.split("/");
  const read = async (): Promise<Workload | null> => send(call, { path: pathOf(`${kind}s`, { name, namespace }) });

  const first = await read();
  let problem = findProblem(first, false);
  if (!first?.spec.replicas) {
    const message = `application.workload: ${workload} ${problem} before the fault. Fix its name in drill.ts, or deploy it`;
    throw new DrillError("environment", "application", message);
  }

  const polling = repeatInBackground(run, PERIOD_MS, async () => {
    // Pods stay as they are while the API server is down.
    problem = await read().then(
      (current) => findProblem(current, problem !== undefined),
      () => problem,
    );
  });
  return { ...polling, pauseReason: () => problem && `the writes are paused, because ${workload} ${problem}` };
}

function findProblem(workload: Workload | null, isPaused: boolean): string | undefined {
  if (workload === null) return "does not exist";
  if (!workload.spec.replicas) return "is scaled to 0";

  // Until the controller has seen the scaling, the status may count the pods from before the pause.
  const { observedGeneration = 0, readyReplicas = 0 } = workload.status;
  const isStale = isPaused && observedGeneration < workload.metadata.generation;
  return readyReplicas === 0 || isStale ? "has no ready pod" : undefined;
}
