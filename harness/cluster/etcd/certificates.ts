/** Certificates of one run: an authority, a certificate for each member, and one for the clients. */
import { makeAuthority, type KeyPair } from "../authority.ts";

/** All certificates of a cluster. */
export interface Certificates {
  /** The self-signed CA. */
  readonly authority: KeyPair;
  readonly client: KeyPair;
  /** Key pairs by node name. A member uses the same pair for clients and for peers. */
  readonly members: Readonly<Record<string, KeyPair>>;
}

export interface CertificateOptions {
  /** Part of the CA's name, so that a stray certificate can be traced to its run. */
  readonly runId: string;
  /** A user-supplied CA. Default: a new one. */
  readonly authority?: KeyPair | undefined;
  readonly nodes: readonly { readonly name: string; readonly address: string }[];
}

/**
 * On loopback, peer connections always come from this address, and etcd requires the source address in the peer's SANs
 * (client/pkg/transport/listener_tls.go, checkCertSAN).
 */
const LOOPBACK_SOURCE_ADDRESS = "127.0.0.1";

/** Generates keys and certificates in memory. */
export async function makeCertificates({ authority: userCa, nodes, runId }: CertificateOptions): Promise<Certificates> {
  const { issue, ...authority } = await makeAuthority(`drillbook ${runId}`, userCa);
  const members = await Promise.all(
    nodes.map(async ({ address, name }) => {
      // A member also acts as a TLS client: it connects to its peers, and its HTTP gateway connects to its gRPC
      // server.
      const addresses = [...new Set([address, LOOPBACK_SOURCE_ADDRESS, name, "localhost"])];
      return [name, await issue({ name, addresses, usages: ["server", "client"] })] as const;
    }),
  );
  return {
    authority,
    // The client certificate lists no addresses, because clients may connect from anywhere.
    client: await issue({ name: "drillbook client", usages: ["client"] }),
    members: Object.fromEntries(members),
  };
}
