/**
 * The public API without the built-in platforms, which import only this file. Node does not check types at run time, so
 * each function validates its options.
 */
import { z } from "zod";
import { parseInput, type OptionSchemas } from "./core/index.ts";

export { DrillError, type Duration, type Outcome } from "./core/index.ts";
export { defineCases, defineDrill, k6 } from "./drill/index.ts";
export type { DeclaredDrill, DrillDefinition, ExpectedFailure, UserCheck, UserCheckContext } from "./drill/index.ts";
export { playbook, script } from "./runbook/index.ts";
export type {
  PlaybookOptions,
  RunbookContext,
  RunbookFunction,
  RunbookMachine,
  ScriptOptions,
} from "./runbook/index.ts";
export type { DrillResult } from "./judge/index.ts";
export type { MemberStatus, PromisedService } from "./ledger/index.ts";

export type * from "./cluster/platform.ts";
export { definePlatform, type PlatformFeature } from "./cluster/index.ts";
export { kubeconfig, makeAuthority, parseKubeconfig } from "./store/index.ts";
export type { Authority, CertificateSubject, ClusterNode, Credentials, KeyPair } from "./store/index.ts";

// Roles: how a runbook's names for machines are bound to nodes.
export * from "./store/dqlite/roles.ts";
export * from "./store/etcd/roles.ts";
export { numberedNodeRoles, type RoleBinder, type RoleBinding } from "./store/index.ts";

export { defineFault } from "./fault/index.ts";
export type {
  ClusterRun,
  Fault,
  FaultContext,
  FaultDefinition,
  Observation,
  Probe,
  ProbeContext,
} from "./fault/index.ts";
export type { ChosenTargets, SingleTarget, Targets } from "./fault/targets.ts";
export * as probes from "./fault/probes.ts";
export * as steps from "./fault/kit.ts";
export { badNetwork } from "./fault/bad-network.ts";
export { commands } from "./fault/commands.ts";
export { crashLoop } from "./fault/crash-loop.ts";
export { damageData, type DamageKind } from "./fault/damage-data.ts";
export { damagedWhileDown, type StoreDamage } from "./fault/damaged-while-down.ts";
export { deleteNamespace } from "./fault/delete-namespace.ts";
export { fallBehind } from "./fault/fall-behind.ts";
export { fillDisk } from "./fault/fill-disk.ts";
export { fillQuota } from "./fault/fill-quota.ts";
export { fragment } from "./fault/fragment.ts";
export { loseDisks, loseMachines } from "./fault/lose-machines.ts";
export { loseMajority, powerOffMajority } from "./fault/lose-majority.ts";
export { loseOneByOne } from "./fault/lose-one-by-one.ts";
export { partition } from "./fault/partition.ts";
export { kill, pause } from "./fault/process-fault.ts";
export { tornWrite } from "./fault/torn-write.ts";

/**
 * Validates the options of your own platform or fault, with a zod 4 schema for each option.
 * @param place starts each message, e.g. the function's name.
 * @throws DrillError `usage` with the place of each mistake and the nearest right name.
 */
export function parseOptions<Options extends object>(
  place: string,
  options: Options,
  schemas: OptionSchemas<Options>,
): Options {
  return parseInput(place, z.strictObject(schemas), options) as Options;
}
