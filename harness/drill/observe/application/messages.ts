/** What the harness and the process of an application say to each other, as one line of JSON each. */
import type { EntryOf } from "../../../ledger/index.ts";

/**
 * The drill numbers its writes from 0. Only the process knows their ids, and the user's own ids never leave it.
 * The first `read` that succeeds finds out which ids the application already has, so it must come before any `write`.
 */
export type ApplicationRequest = ReadRequest | { readonly kind: "write"; readonly number: number };

export interface ReadRequest {
  readonly kind: "read";
  /** Set for the read that later ones are compared with to find duplicates: the writes that were acknowledged before it. */
  readonly baselineWrites?: readonly number[];
}

export interface ApplicationReply {
  /** Set if the function has thrown. */
  readonly error?: string;
  readonly found?: NonNullable<EntryOf<"application-read">["found"]>;
}

export type ToApplication = ApplicationRequest & { readonly key: number };

/** The first message has the key 0, and says whether the drill's file could be loaded. */
export type FromApplication = ApplicationReply & { readonly key: number };
