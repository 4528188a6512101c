/** The package's public API. Scenarios, ours and yours, import nothing else. */
import type * as fromCode from "./runner/run-drill.ts";

export * from "./api.ts";
export { withBucket, type BucketOptions } from "./platforms/bucket/bucket.ts";
export { druid } from "./platforms/druid/druid.ts";
export { etcd, type EtcdOptions } from "./platforms/etcd/etcd.ts";
export { hypershift } from "./platforms/hypershift/hypershift.ts";
export { kind, type KindOptions } from "./platforms/kind/kind.ts";
export { dqlite, type DqliteOptions } from "./platforms/microk8s/dqlite.ts";
export { microk8s, type MicroK8sOptions } from "./platforms/microk8s/microk8s.ts";
export { rke, type RkeOptions } from "./platforms/rke/rke.ts";
export type { RunDrillOptions, RunDrillResult } from "./runner/run-drill.ts";

/**
 * Runs a drill as `drillbook run` does, and writes its reports. A drill that fails, or that is aborted, is a result.
 * @param drill its name, or the path of its drill.ts, relative to the working directory.
 * @throws DrillError `usage` for an unknown drill or option, or a runbook with open questions. Nothing was started.
 */
export async function runDrill(
  drill: string,
  options: fromCode.RunDrillOptions = {},
): Promise<fromCode.RunDrillResult> {
  // Every drill.ts imports this module, so keep it quick to load.
  return (await import("./runner/run-drill.ts")).runDrill(drill, options);
}
