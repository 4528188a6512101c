/** The stores: their clients, availability probes and roles. */
import type * as authority from "./authority.ts";

export type { Authority, CertificateSubject, Credentials, KeyPair } from "./authority.ts";
export { generatedKeyCountFor } from "./etcd/generated-keys.ts";
export { clearGeneratedSnapshots, generatedSnapshot } from "./etcd/generated-snapshot.ts";
export { isFatalLogLine as isFatalEtcdLogLine } from "./etcd/log.ts";
export * from "./etcd/roles.ts";
export * from "./kubernetes/kubeconfig.ts";
export * from "./members.ts";
export { storedRevisionOf } from "./member-state/data-directory.ts";
export { readCompleteMemberState, readMemberState } from "./member-state/member-state.ts";
export { describeCertificate } from "./member-state/tls-files.ts";
export { currentHost, currentUrl, moveHost } from "./moved-hosts.ts";
export * from "./probes.ts";
export type * from "./store.ts";
export * from "./stores.ts";
export type * from "./watches.ts";

/** Creates a certificate authority (ECDSA) with this common name, or reuses `existingCa` (RSA or ECDSA). */
export async function makeAuthority(commonName: string, existingCa?: authority.KeyPair): Promise<authority.Authority> {
  // The X.509 library takes 150 ms to load.
  return (await import("./authority.ts")).makeAuthority(commonName, existingCa);
}

/** Signs a certificate again, with an end in the past. */
export async function expiredCopy(pem: string, caPair: authority.KeyPair): Promise<string> {
  return (await import("./authority.ts")).expiredCopy(pem, caPair);
}
export { kubernetesVersionIn } from "./kubernetes/version.ts";
export { runPeriodic, settleAllOrThrow } from "./service-probes.ts";
export { replaceCredentials } from "./tls-context.ts";
