/** Multiplexes requests on one HTTP/2 connection, so that calls that hang in an outage cost no handshakes. */
import {
  connect as connectHttp2,
  constants,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
  type OutgoingHttpHeaders,
} from "node:http2";
import { connect as connectTcp, type Socket } from "node:net";
import { connect as connectTls, type SecureContext, type TLSSocket } from "node:tls";
import { codeOf, type CallStage, type NoAnswer } from "../http-exchange.ts";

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

// One HTTP/2 connection that tracks whether a failed request can have been sent. TLS starts only after TCP connects: in
// an outage most connections are refused, and TLS setup costs five times as much.

export type LinkFailure = Pick<Extract<NoAnswer, { readonly kind: "failure" }>, "stage" | "code">;

export interface LinkRequest {
  readonly headers: OutgoingHttpHeaders;
  readonly body: Uint8Array;
  /** Ends the request stream after the body. */
  readonly whole: boolean;
}

/** No call follows `ended` or `failed`. */
export interface LinkListener {
  /** Called again for trailers. */
  headers(told: IncomingHttpHeaders): void;
  data(part: Buffer): void;
  ended(): void;
  failed(failure: LinkFailure): void;
}

export interface LinkOptions {
  readonly clientUrl: string;
  /** Shared, because creating it costs more than a call. */
  readonly credentials: SecureContext;
}

export interface Link extends Disposable {
  accepts(): boolean;
  /** Sends after the handshake. Returns a function that cancels the request. */
  begin(request: LinkRequest, listener: LinkListener): () => void;
}

const NOT_HTTP2 = "ERR_ALPN";
const CLOSED = "ERR_STREAM_PREMATURE_CLOSE";

/** Calls `gone` when the connection closes or fails. */
export function openLink({ clientUrl, credentials }: LinkOptions, gone: () => void): Link {
  const { hostname, port } = new URL(clientUrl);
  let stage: CallStage = "connecting";
  let session: ClientHttp2Session | null = null;
  let secure: TLSSocket | null = null;
  /** The socket's error; streams only report that they were cancelled. */
  let brokenBy: string | null = null;
  let over = false;
  const waiting = new Map<LinkListener, (session: ClientHttp2Session) => void>();

  const failure = (code: string | null): LinkFailure => ({ stage, code: brokenBy ?? code ?? CLOSED });
  const fail = (): void => {
    if (over) return;
    over = true;
    const unsent = [...waiting.keys()];
    waiting.clear();
    for (const listener of unsent) listener.failed(failure(null));
    gone();
  };
  const watch = (socket: Socket): void => {
    socket.on("error", (error) => (brokenBy ??= codeOf(error)));
    socket.once("close", fail);
  };
  const speak = (socket: TLSSocket): void => {
    if (socket.alpnProtocol !== "h2") {
      brokenBy = NOT_HTTP2;
      socket.destroy();
      return;
    }
    stage = "sent";
    const opened = connectHttp2(clientUrl, { createConnection: () => socket });
    // Each waiting call adds a listener.
    opened.setMaxListeners(0);
    // Each stream reports its own error.
    opened.on("error", () => undefined);
    session = opened;
    for (const send of waiting.values()) send(opened);
    waiting.clear();
  };

  const tcp = connectTcp({ host: hostname, port: Number(port), noDelay: true });
  watch(tcp);
  tcp.once("connect", () => {
    stage = "handshake";
    const socket = connectTls({ socket: tcp, host: hostname, secureContext: credentials, ALPNProtocols: ["h2"] });
    secure = socket;
    watch(socket);
    socket.once("secureConnect", () => speak(socket));
  });

  return {
    accepts: () => !over && (session === null || !(session.closed || session.destroyed)),
    begin: (request, listener) => {
      let giveUp = (): void => void waiting.delete(listener);
      const send = (on: ClientHttp2Session): void => {
        giveUp = beginStream(on, request, {
          ...listener,
          failed: (code) => listener.failed(failure(code)),
        });
      };
      if (over) listener.failed(failure(null));
      else if (session === null) waiting.set(listener, send);
      else send(session);
      return () => giveUp();
    },
    [Symbol.dispose]: () => {
      // Destroy every layer: a graceful close to an unreachable member would keep this thread alive for minutes.
      session?.destroy();
      secure?.destroy();
      tcp.destroy();
    },
  };
}

interface StreamListener extends Omit<LinkListener, "failed"> {
  failed(code: string | null): void;
}

function beginStream(session: ClientHttp2Session, request: LinkRequest, listener: StreamListener): () => void {
  let stream: ClientHttp2Stream;
  try {
    stream = session.request(request.headers, { endStream: request.body.length === 0 });
  } catch (error) {
    listener.failed(codeOf(error));
    return () => undefined;
  }
  let answered = false;
  let ended = false;
  let code: string | null = null;
  stream.on("response", (headers) => {
    answered = true;
    listener.headers(headers);
  });
  stream.on("trailers", (headers) => listener.headers(headers));
  stream.on("data", (part: Buffer) => listener.data(part));
  stream.on("error", (error) => (code = codeOf(error)));
  stream.on("end", () => {
    ended = true;
    // The server's end does not close a stream whose request is still open.
    if (!request.whole) stream.close();
  });
  stream.on("close", () => {
    if (ended && answered && code === null && stream.rstCode === constants.NGHTTP2_NO_ERROR) listener.ended();
    else listener.failed(code);
  });
  if (request.body.length > 0) {
    if (request.whole) stream.end(request.body);
    else stream.write(request.body);
  }
  return () => stream.close(constants.NGHTTP2_CANCEL);
}
