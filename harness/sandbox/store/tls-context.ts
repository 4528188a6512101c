import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { memoize } from "../../core/index.ts";
import { SharedTable } from "./shared-table.ts";
import type { Credentials } from "./authority.ts";

/** By default, OpenSSL 3.5 also makes a post-quantum key for each connection, which blocks the thread for over 1 ms. */
const KEY_EXCHANGES = "X25519:P-256:P-384:P-521";

const contextsWithoutAuthority = new WeakSet<SecureContext>();

/** The TLS context of a drill's client. Share it among connections. An empty `ca` stands for self-signed servers. */
export function clientTlsContext(credentials: Pick<SecureContextOptions, "ca" | "cert" | "key">): SecureContext {
  const context = createSecureContext({ ...credentials, ecdhCurve: KEY_EXCHANGES });
  if (credentials.ca === "") contextsWithoutAuthority.add(context);

  return context;
}

/** Whether a client with this context verifies the server's certificate. */
export function verifiesServer(context: SecureContext): boolean {
  return !contextsWithoutAuthority.has(context);
}

const replacedCredentials = new SharedTable<Credentials>("replaced-credentials");
const contextOf = memoize(({ authority, certificate, key }: Credentials) =>
  clientTlsContext({ ca: authority, cert: certificate, key }),
);

/** Gives new connections to this URL other credentials, because a new cluster with a new CA answers there. */
export function replaceCredentials(url: string, credentials: Credentials): void {
  replacedCredentials.set(url, credentials);
}

/** The context of `replaceCredentials` for this URL, if it has one. */
export function replacedTlsContext(url: string): SecureContext | undefined {
  const credentials = replacedCredentials.get(url);
  return credentials && contextOf(credentials);
}
