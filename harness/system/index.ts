/** The systems under test, with their clients and probes. */
export { makeAuthority } from "./authority.ts";
export type * from "./cluster.ts";
export { goodAndBehind, goodAndNew, laggingAndHealthy, type GoodBy } from "./dqlite/roles.ts";
export { dqlite, type DqliteOptions } from "./dqlite/dqlite.ts";
export { etcd, type EtcdOptions } from "./etcd/etcd.ts";
export {
  backedUpAndNew,
  failedAndHealthy,
  leaderAndFollowers,
  leaderAndLost,
  leaderAndReplacements,
  leaderTakenForFailed,
  membersAndNew,
  noRoles,
  spareMachines,
  survivorAndLost,
  survivorAndReplacements,
} from "./etcd/roles.ts";
export { hypershift, type HyperShiftOptions } from "./hypershift/hypershift.ts";
export { rke, type RkeOptions } from "./rke/rke.ts";
export { openStoreFolder, type OpenedFolder } from "./open-store-folder.ts";
export { processLog, stopMember } from "./members.ts";
export { nodesByName, ROLE_VARIABLE, variablePrefix } from "./role-environment.ts";
export { startProbes, type ProbeOptions } from "./probes.ts";
export { startServiceReads } from "./service-probes.ts";
export { hashValue } from "./value-hash.ts";
export type * from "./watches.ts";
