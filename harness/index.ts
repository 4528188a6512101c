/**
 * `drillbook`: what a drill.ts uses. extend.ts has the rest of the public API, and public-api.txt lists both. Node does
 * not check types at run time, so drills, platforms and faults validate their options.
 */
import type * as fromCode from "./from-code.ts";

// Drills and runbooks
export { defineCases, defineDrill, k6, type DrillDefinition, type ExpectedFailure } from "./drill/phases/index.ts";
export type { Application, ApplicationContext } from "./drill/phases/index.ts";
export { playbook, script, type RunbookContext } from "./runbook/index.ts";

// Platforms
export { withBucket } from "./platforms/bucket/bucket.ts";
export { druid } from "./platforms/druid/druid.ts";
export { etcd } from "./platforms/etcd/etcd.ts";
export { hypershift } from "./platforms/hypershift/hypershift.ts";
export { kind, type KindOptions } from "./platforms/kind/kind.ts";
export type { HelmChart } from "./platform-api.ts";
export { dqlite } from "./platforms/microk8s/dqlite.ts";
export { microk8s } from "./platforms/microk8s/microk8s.ts";
export { rke, type RkeOptions } from "./platforms/rke/rke.ts";

// Faults
export { badNetwork } from "./drill/fault/catalogue/network/bad-network.ts";
export { breakComponent } from "./drill/fault/catalogue/kubernetes/break-component.ts";
export { changeAddress } from "./drill/fault/catalogue/machines/change-address.ts";
export { commands } from "./drill/fault/catalogue/commands.ts";
export { crashLoop } from "./drill/fault/catalogue/kubernetes/crash-loop.ts";
export { damageData, type DamageKind } from "./drill/fault/catalogue/etcd/damage-data.ts";
export { damagedWhileDown } from "./drill/fault/catalogue/dqlite/damaged-while-down.ts";
export type { StoreDamage } from "./drill/fault/catalogue/dqlite/dqlite-damage.ts";
export { deleteNamespace } from "./drill/fault/catalogue/kubernetes/delete-namespace.ts";
export { expireCertificates } from "./drill/fault/catalogue/members/expire-certificates.ts";
export { fallBehind } from "./drill/fault/catalogue/members/fall-behind.ts";
export { fillDisk } from "./drill/fault/catalogue/machines/fill-disk.ts";
export { fillQuota } from "./drill/fault/catalogue/etcd/fill-quota.ts";
export { fragment } from "./drill/fault/catalogue/etcd/fragment.ts";
export { loseData, loseDisks, loseMachines } from "./drill/fault/catalogue/machines/lose-machines.ts";
export { loseMajority, powerOffMajority } from "./drill/fault/catalogue/members/lose-majority.ts";
export { loseOneByOne } from "./drill/fault/catalogue/members/lose-one-by-one.ts";
export { loseCluster } from "./drill/fault/catalogue/kubernetes/lose-cluster.ts";
export { loseVolume } from "./drill/fault/catalogue/kubernetes/lose-volume.ts";
export { partition } from "./drill/fault/catalogue/network/partition.ts";
export { powerCut } from "./drill/fault/catalogue/machines/power-cut.ts";
export { kill, pause } from "./drill/fault/catalogue/members/process-fault.ts";
export { tornWrite } from "./drill/fault/catalogue/etcd/torn-write.ts";

// Roles: how a runbook's names for machines are bound to nodes
export {
  backedUpAndNewRoles,
  failedAndHealthy,
  leaderAndFollowers,
  leaderAndReplacements,
  leaderAsFailed,
  memberAndSpareRoles,
  numberedNodeRoles,
  spareMachines,
  survivorAndReplacements,
  type RoleBinder,
} from "./sandbox/store/index.ts";
export type { MemberStatus } from "./ledger/index.ts";

// For a drill's own functions, such as its checks and roles
export type { Machine, Platform } from "./platform-api.ts";
export { waitUntil } from "./core/index.ts";
export type { Fault, SingleTarget } from "./drill/fault/fault.ts";
export type { ClusterNode } from "./sandbox/store/index.ts";

// Running drills
export { DrillError } from "./core/index.ts";
export type { Reporter } from "./runner/reporter.ts";
export type { RunDrillOptions, RunDrillResult } from "./from-code.ts";

/**
 * Runs a drill as `drillbook run` does, and writes its reports. It does not throw if the drill fails or is aborted, so
 * check the returned `outcome`.
 * @param drill its name, or the path of its drill.ts, relative to the working directory.
 * @throws DrillError `usage` for an unknown drill or option, or a runbook with unresolved questions. Nothing was
 * started.
 * @example
 * const { outcome, verdict } = await runDrill("etcd-quorum-loss", { seed: 1 });
 * if (outcome !== "passed") throw new Error(verdict);
 */
export async function runDrill(
  drill: string,
  options: fromCode.RunDrillOptions = {},
): Promise<fromCode.RunDrillResult> {
  // Every drill.ts imports this module, so keep it quick to load.
  const { runFromCode } = await import("./from-code.ts");
  return runFromCode(drill, options);
}
