/** The kinds of cluster that a drill can start, with their clients and availability probes. */
import type * as authority from "./authority.ts";

export type * from "./cluster.ts";
export {
  goodAndBehindRoles,
  goodAndNewRoles,
  laggingAndHealthyRoles,
  type CopySourceStrategy,
} from "./dqlite/roles.ts";
export { dqlite, type DqliteOptions } from "./dqlite/dqlite.ts";
export { microk8s } from "./dqlite/microk8s.ts";
export { deckhouse, type DeckhouseOptions } from "./deckhouse/deckhouse.ts";
export { druid } from "./druid/druid.ts";
export { etcd, type EtcdOptions } from "./etcd/etcd.ts";
export * from "./etcd/roles.ts";
export { hypershift } from "./hypershift/hypershift.ts";
export { rke, type RkeOptions } from "./rke/rke.ts";
export { statefulSet, type StatefulSetOptions } from "./statefulset/statefulset.ts";
export { openStoreFolder, type OpenedFolder } from "./open-store-folder.ts";
export * from "./members.ts";
export * from "./probes.ts";
export type * from "./watches.ts";

/** Creates a certificate authority. Loads the X.509 library only when called, because that takes 150 ms. */
export const makeAuthority: typeof authority.makeAuthority = async (...args) =>
  (await import("./authority.ts")).makeAuthority(...args);
