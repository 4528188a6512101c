/** The stores: their clients, availability probes and roles. */
import type * as authority from "./authority.ts";
import type * as objects from "./kubernetes/object-cluster.ts";
import type { StoreCluster } from "./cluster.ts";

export type { Authority, CertificateSubject, Credentials, KeyPair } from "./authority.ts";
export * from "./cluster.ts";
export { dqliteCluster } from "./dqlite/dqlite-cluster.ts";
export * from "./dqlite/roles.ts";
export { etcdCluster } from "./etcd/etcd-cluster.ts";
export * from "./etcd/roles.ts";
export * from "./kubernetes/kubeconfig.ts";
export { openStoreFolder, type OpenedFolder } from "./open-store-folder.ts";
export * from "./members.ts";
export * from "./probes.ts";
export * from "./stores.ts";
export type * from "./watches.ts";

/** Creates a certificate authority (ECDSA) with this common name, or continues `existingCa` (RSA or ECDSA). */
export async function makeAuthority(commonName: string, existingCa?: authority.KeyPair): Promise<authority.Authority> {
  // The X.509 library takes 150 ms to load.
  return (await import("./authority.ts")).makeAuthority(commonName, existingCa);
}

/** Routes a store's clients through its API servers. Loads the Kubernetes client only when called, since that is slow. */
export async function withApiServers(options: objects.ObjectClusterOptions): Promise<StoreCluster> {
  return (await import("./kubernetes/object-cluster.ts")).objectCluster(options);
}
