/**
 * The package's public API, which public-api.txt lists. Scenarios, ours and yours, import nothing else. Node does not
 * check types at run time, so drills, platforms and faults validate their options.
 */
import type * as fromCode from "./from-code.ts";

// Drills and runbooks
export { defineCases, defineDrill, k6, type DrillDefinition, type ExpectedFailure } from "./drill/index.ts";
export { playbook, script, type RunbookContext } from "./runbook/index.ts";

// Platforms
export { withBucket } from "./platforms/bucket/bucket.ts";
export { druid } from "./platforms/druid/druid.ts";
export { etcd } from "./platforms/etcd/etcd.ts";
export { hypershift } from "./platforms/hypershift/hypershift.ts";
export { kind, type KindOptions } from "./platforms/kind/kind.ts";
export { dqlite } from "./platforms/microk8s/dqlite.ts";
export { microk8s } from "./platforms/microk8s/microk8s.ts";
export { rke, type RkeOptions } from "./platforms/rke/rke.ts";

// Faults
export { badNetwork } from "./fault/bad-network.ts";
export { breakComponent } from "./fault/break-component.ts";
export { changeAddress } from "./fault/change-address.ts";
export { commands } from "./fault/commands.ts";
export { crashLoop } from "./fault/crash-loop.ts";
export { damageData, type DamageKind } from "./fault/damage-data.ts";
export { damagedWhileDown } from "./fault/damaged-while-down.ts";
export type { StoreDamage } from "./fault/dqlite-damage.ts";
export { deleteNamespace } from "./fault/delete-namespace.ts";
export { expireCertificates } from "./fault/expire-certificates.ts";
export { fallBehind } from "./fault/fall-behind.ts";
export { fillDisk } from "./fault/fill-disk.ts";
export { fillQuota } from "./fault/fill-quota.ts";
export { fragment } from "./fault/fragment.ts";
export { loseData, loseDisks, loseMachines } from "./fault/lose-machines.ts";
export { loseMajority, powerOffMajority } from "./fault/lose-majority.ts";
export { loseOneByOne } from "./fault/lose-one-by-one.ts";
export { partition } from "./fault/partition.ts";
export { powerCut } from "./fault/power-cut.ts";
export { kill, pause } from "./fault/process-fault.ts";
export { tornWrite } from "./fault/torn-write.ts";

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
} from "./store/index.ts";
export type { MemberStatus } from "./ledger/index.ts";

// Your own platform
export { definePlatform, kubeconfig, makeAuthority, parseKubeconfig, parseOptions } from "./api.ts";
export type {
  Access,
  Authority,
  CertificateSubject,
  Credentials,
  Machine,
  KeyPair,
  Member,
  Platform,
  SecondCluster,
  Site,
} from "./api.ts";

// Your own fault
export { waitUntil } from "./core/index.ts";
export { defineFault } from "./fault/define-fault.ts";
export type { ChosenTargets, Fault, FaultContext, Probe, SingleTarget } from "./fault/fault.ts";
export { databaseFileOf } from "./fault/member-files.ts";
export {
  eventually,
  onEveryNode,
  othersAcknowledgeNoWrite,
  probeDockerEmpty,
  processesGone,
  refusesConnections,
} from "./fault/probes.ts";
export {
  injectionError,
  killAll,
  memberIdOf,
  readLog,
  removeMember,
  signalAll,
  startAll,
  waitForExit,
} from "./fault/steps.ts";
export { chooseTarget, chooseTargets } from "./fault/targets.ts";
export type { ClusterNode } from "./store/index.ts";

// Running drills
export { DrillError } from "./core/index.ts";
export type { Reporter } from "./runner/reporter.ts";
export type { RunDrillOptions, RunDrillResult } from "./from-code.ts";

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
  const { runFromCode } = await import("./from-code.ts");
  return runFromCode(drill, options);
}
