/** Multiplexes requests on one HTTP/2 connection, so that calls that hang in an outage cost no handshakes. */
import type { IncomingHttpHeaders } from "node:http2";
import type { NoAnswer } from "../http-exchange.ts";
import { openLink, type Link, type LinkOptions, type LinkRequest } from "./link.ts";

/** Connects on first use and never retries. Disposing ends requests in flight as `closed`. */
export interface Connections extends Disposable {
  exchange(request: Omit<LinkRequest, "whole">, timeoutMs: number): Promise<Exchange>;
}

interface TrackedLink {
  readonly link: Link;
  heardAtMs: number;
  callsInFlight: number;
  /** Takes no new calls, and closes after the last one. */
  retired: boolean;
}

export function openConnections(options: LinkOptions): Connections {
  const links = new Set<TrackedLink>();
  let current: TrackedLink | null = null;
  let closed = false;

  const usable = (): TrackedLink => {
    if (current !== null && !current.retired && current.link.accepts()) return current;
    const link = openLink(options, () => links.delete(used));
    const used: TrackedLink = { link, heardAtMs: performance.now(), callsInFlight: 0, retired: false };
    links.add(used);
    return (current = used);
  };
  /** A connection that is silent for a whole timeout may be dead. Replace it, so that a recovery is seen promptly. */
  const retire = (used: TrackedLink): void => {
    used.retired = true;
    if (used.callsInFlight === 0) used.link[Symbol.dispose]();
  };
  return {
    exchange: async (request, timeoutMs) => {
      if (closed) return { kind: "closed" };
      const used = usable();
      used.callsInFlight++;
      const sentAtMs = performance.now();
      const came = await oneExchange(used.link, { ...request, whole: true }, timeoutMs);
      used.callsInFlight--;
      if (came.kind === "whole") used.heardAtMs = performance.now();
      if (used.retired || (came.kind === "deadline" && used.heardAtMs <= sentAtMs)) retire(used);
      return closed && came.kind === "failure" ? { kind: "closed" } : came;
    },
    [Symbol.dispose]: () => {
      closed = true;
      for (const { link } of links) link[Symbol.dispose]();
    },
  };
}

export type Exchange = WholeAnswer | NoAnswer;

export interface WholeAnswer {
  readonly kind: "whole";
  readonly status: number;
  /** Includes trailers. */
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export async function oneExchange(link: Link, request: LinkRequest, timeoutMs: number): Promise<Exchange> {
  const { promise, resolve } = Promise.withResolvers<Exchange>();
  let headers: IncomingHttpHeaders = {};
  const parts: Buffer[] = [];
  const giveUp = link.begin(request, {
    headers: (told) => {
      headers = { ...headers, ...told };
    },
    data: (part) => void parts.push(part),
    ended: () => {
      resolve({ kind: "whole", status: Number(headers[":status"] ?? 0), headers, body: Buffer.concat(parts) });
    },
    failed: (failure) => resolve({ kind: "failure", ...failure }),
  });
  // Poll once more, in case the reply arrived while the event loop was stalled.
  const deadline = setTimeout(() => {
    setImmediate(() => {
      resolve({ kind: "deadline" });
      giveUp();
    });
  }, timeoutMs);
  try {
    return await promise;
  } finally {
    clearTimeout(deadline);
  }
}
