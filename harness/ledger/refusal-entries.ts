/** Entries about what the sandbox has refused a machine, and what it has let it download. */
import { z } from "zod";
import { atMs, id, taggedSchemas, text } from "./parts.ts";
import { authored, marked } from "./privacy.ts";

/** What all machines share with the host, and may not change. */
export const HOST_RESOURCES = ["clock", "swap", "modules", "disks"] as const;

const downloadRefusalReason = z.enum([
  /** The site's `downloads` lack the host name. */
  "not-listed",
  /** `downloads` cannot allow it: an address, another port or another protocol. */
  "not-allowed",
  /** It is a name or an address of the site, or resolves to one. */
  "site",
  /** It resolves to a loopback or link-local address. */
  "local-address",
  /** The method is neither GET nor HEAD. */
  "method",
  /** The server denied a request whose credentials were not passed on. */
  "credentials",
  /** The host got no answer, or the server has failed. */
  "unreachable",
]);
/** Why a machine from a `baseImage` did not get a download. */
export type DownloadRefusalReason = z.infer<typeof downloadRefusalReason>;

export const REFUSAL_ENTRIES = taggedSchemas("kind", { atMs })({
  /** A machine, node or pod tried to reach something outside the drill. */
  "blocked-request": {
    /** `ADDRESS:PORT`, the address of a ping, or the name that was looked up. */
    destination: marked(text, "quoted"),
    /** Equal for equal destinations. The judge compares this, because the text may be filtered. */
    destinationId: id,
    /** Set if the download proxy refused the request, or would take it with another line in the site. */
    download: z
      .strictObject({
        reason: downloadRefusalReason,
        /** The method, the server's status, or the error of the connection. */
        detail: text.exactOptional(),
        /** With `not-listed`: the site's `downloads`. */
        listed: z.array(authored).exactOptional(),
      })
      .exactOptional(),
  },
  /** The download proxy has passed a server's answer to a machine. `atMs` is the end of the transfer. */
  download: {
    startMs: atMs,
    method: z.enum(["GET", "HEAD"]),
    /** Without its query. */
    url: marked(text, "quoted"),
    /** The HTTP status. */
    status: id,
    bytes: id,
    /** Whether the answer came from the command's cache. */
    isCached: z.boolean(),
    /** Set if the user's mirror answered in place of the server. */
    isMirrored: z.literal(true).exactOptional(),
  },
  /** A process on a machine, node or pod made a system call that would have changed the host. */
  "refused-call": {
    resource: z.enum(HOST_RESOURCES),
    /** The process's command line. */
    command: marked(text, "quoted"),
    /** Equal for equal commands. The judge compares this, because the text may be filtered. */
    commandId: id,
  },
});
