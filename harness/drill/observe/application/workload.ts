/** Watches the Deployment or StatefulSet whose writes the application's `write` stands for. */
import { DrillError, type RunContext } from "../../../core/index.ts";
import { repeatInBackground } from "../context.ts";
import { pathOf, send, type ApiCall } from "../kubernetes/application.ts";

/** Shorter than the time that a pod needs to stop, so that the writes end before a runbook's wait for that does. */
const PERIOD_MS = 100;

interface Scale {
  /** The API omits a count of 0. */
  readonly spec: { readonly replicas?: number };
}

export interface WatchedWorkload extends AsyncDisposable {
  /** Why the writes must pause. Undefined while the workload has replicas. */
  readonly pauseReason: () => string | undefined;
}

/**
 * @param workload `NAMESPACE/KIND/NAME`.
 * @throws DrillError `environment` if it has no replicas at the start.
 */
export async function watchWorkload(call: ApiCall, run: RunContext, workload: string): Promise<WatchedWorkload> {
  const [namespace = "", kind, name = ""] = workload.split("/");
  const path = `${pathOf(`${kind}s`, { name, namespace })}/scale`;

  const findProblem = async (): Promise<string | undefined> => {
    const scale = await send<Scale>(call, { path });
    if (scale === null) return `${workload} does not exist`;

    return scale.spec.replicas ? undefined : `${workload} is scaled to 0`;
  };

  let problem = await findProblem();
  if (problem !== undefined) {
    const message = `application.workload: ${problem} before the fault. Fix its name in drill.ts, or deploy it`;
    throw new DrillError("environment", "application", message);
  }

  const polling = repeatInBackground(run, PERIOD_MS, async () => {
    // Pods stay as they are while the API server is down.
    problem = await findProblem().catch(() => problem);
  });
  return { ...polling, pauseReason: () => problem && `the writes are paused, because ${problem}` };
}
