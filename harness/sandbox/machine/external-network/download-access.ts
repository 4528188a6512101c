/**
 * How a drill's worker asks the supervisor's download proxy, because it has no network itself. They speak HTTP on a
 * Unix socket:
 *
 * - `/download?url=URL` answers as the URL's server did, or with the header `REFUSAL_HEADER`.
 * - `/certificate?name=HOST` answers with a server certificate and its key, as PEM.
 */
import { closeSync, openSync } from "node:fs";
import { basename, dirname } from "node:path";
import type { DownloadRefusalReason } from "../../../ledger/index.ts";
import type { DownloadRules } from "./download-rules.ts";

/** What a run needs to let its machines download. */
export interface DownloadAccess {
  /** The path of the proxy's socket. */
  readonly socket: string;
  /** The certificate of the proxy's CA, as PEM. It is the same for all runs of a command. */
  readonly authority: string;
  readonly rules: DownloadRules;
}

/** Why the proxy has not passed a request on, or has no answer to it. */
export interface DownloadRefusal {
  /** The host, with its port if that is not the default. After a redirect, it is the redirect's target. */
  readonly destination: string;
  readonly reason: DownloadRefusalReason;
  /** The refused method, or the error of the connection. */
  readonly detail?: string;
}

/** Holds a `DownloadRefusal` as percent-encoded JSON. */
export const REFUSAL_HEADER = "x-drillbook-refusal";
/** Marks an answer that was complete in the cache before it was requested. */
export const CACHED_HEADER = "x-drillbook-cached";
/** Set on an answer that came from the user's mirror. */
export const MIRRORED_HEADER = "x-drillbook-mirrored";

/** Returns a short path to a socket, valid until it is disposed. The kernel refuses a socket's path of over 107 bytes. */
export function shortPathTo(socket: string): Disposable & { readonly path: string } {
  const folder = openSync(dirname(socket), "r");
  return { path: `/proc/self/fd/${folder}/${basename(socket)}`, [Symbol.dispose]: () => closeSync(folder) };
}
