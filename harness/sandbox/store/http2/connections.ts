/** An HTTP/2 client. Requests share one connection, so a backlog during an outage causes no extra handshakes. */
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
import { codeOf } from "../../../core/index.ts";
import { currentUrl } from "../moved-hosts.ts";
import { replacedTlsContext, verifiesServer } from "../tls-context.ts";
import { setDeadline, type CallStage, type TransportFailure } from "../outcomes.ts";

/** A client that connects on first use and never retries. After disposal, requests in flight return `closed`. */
export interface Http2Client extends Disposable {
  exchange(request: HttpRequest, timeoutMs: number): Promise<Exchange>;
}

interface TrackedLink {
  readonly link: Http2Link;
  lastReplyAtMs: number;
  callsInFlight: number;
  /** A retired connection takes no new calls and closes when its last call ends. */
  isRetired: boolean;
}

export function openHttp2Client(options: TlsTarget): Http2Client {
  const links = new Set<TrackedLink>();
  let activeLink: TrackedLink | null = null;
  let isClosed = false;

  const getOrOpenLink = (): TrackedLink => {
    if (activeLink !== null && !activeLink.isRetired && activeLink.link.acceptsRequests()) return activeLink;

    const link = openLink(options, () => links.delete(connection));
    const connection: TrackedLink = { link, lastReplyAtMs: performance.now(), callsInFlight: 0, isRetired: false };
    links.add(connection);
    activeLink = connection;
    return connection;
  };

  return {
    exchange: async (request, timeoutMs) => {
      if (isClosed) return { kind: "closed" };

      const connection = getOrOpenLink();
      connection.callsInFlight++;
      const sentAtMs = performance.now();
      const reply = await roundTrip(connection.link, request, timeoutMs);
      connection.callsInFlight--;

      if (reply.kind === "whole") connection.lastReplyAtMs = performance.now();
      // A connection that is silent for a whole timeout may be dead. Replace it, so that a recovery is seen promptly.
      if (reply.kind === "deadline" && connection.lastReplyAtMs <= sentAtMs) connection.isRetired = true;
      if (connection.isRetired && connection.callsInFlight === 0) connection.link[Symbol.dispose]();

      return isClosed && reply.kind === "failure" ? { kind: "closed" } : reply;
    },
    [Symbol.dispose]: () => {
      isClosed = true;
      for (const { link } of links) link[Symbol.dispose]();
    },
  };
}

export type Exchange = HttpResponse | TransportFailure;

export interface HttpResponse {
  readonly kind: "whole";
  readonly status: number;
  /** The response's headers and trailers. */
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export async function roundTrip(link: Http2Link, request: HttpRequest, timeoutMs: number): Promise<Exchange> {
  const { promise, resolve } = Promise.withResolvers<Exchange>();
  const headers: IncomingHttpHeaders = {};
  const chunks: Buffer[] = [];

  const cancel = link.begin(request, {
    headers: (newHeaders) => void Object.assign(headers, newHeaders),
    data: (chunk) => void chunks.push(chunk),
    ended: () =>
      resolve({ kind: "whole", status: Number(headers[":status"] ?? 0), headers, body: Buffer.concat(chunks) }),
    failed: resolve,
  });

  using _deadline = setDeadline(timeoutMs, () => {
    resolve({ kind: "deadline" });
    cancel();
  });
  return await promise;
}

// A link is one HTTP/2 connection. It reports whether a failed request may have reached the server. It sets up
// TLS only after TCP connects, because TLS setup is expensive and most connections fail during an outage.

export interface HttpRequest {
  readonly headers: OutgoingHttpHeaders;
  readonly body?: Uint8Array;
  /** Whether to leave the request stream open after the body has been sent. */
  readonly keepOpen?: boolean;
}

/** Callbacks for one request. None is called after `ended` or `failed`. */
export interface CallListener {
  /** Called with the response headers, and again with the trailers. */
  headers(headers: IncomingHttpHeaders): void;
  data(chunk: Buffer): void;
  ended(): void;
  failed(failure: Extract<TransportFailure, { kind: "failure" }>): void;
}

export interface TlsTarget {
  readonly clientUrl: string;
  /** Connections share one TLS context, because creating it costs more than a request. Unused for an `http:` URL. */
  readonly credentials: SecureContext;
  /** How much the server may send before it waits for the client. Default: HTTP/2's 64 kB. */
  readonly windowBytes?: number | undefined;
}

export interface Http2Link extends Disposable {
  acceptsRequests(): boolean;
  /** Sends the request once the TLS handshake is done. Returns a function that cancels the request. */
  begin(request: HttpRequest, listener: CallListener): () => void;
}

/** Opens one HTTP/2 connection. Calls `onClose` when the connection closes or fails. */
export function openLink({ clientUrl, credentials, windowBytes }: TlsTarget, onClose?: () => void): Http2Link {
  const { hostname, port, protocol } = new URL(currentUrl(clientUrl));
  let stage: CallStage = "connecting";
  let session: ClientHttp2Session | undefined;
  let tlsSocket: TLSSocket | undefined;
  /** The socket's first error code. It is kept because HTTP/2 streams report only a generic cancellation. */
  let socketErrorCode: string | undefined;
  let isClosed = false;
  const queuedCalls = new Map<CallListener, (session: ClientHttp2Session) => void>();

  const fail = (listener: CallListener, code = "ERR_STREAM_PREMATURE_CLOSE"): void =>
    listener.failed({ kind: "failure", stage, code: socketErrorCode ?? code });

  const watchSocket = (socket: Socket): void => {
    socket.on("error", (error) => (socketErrorCode ??= codeOf(error)));
    socket.once("close", () => {
      isClosed = true;
      for (const listener of queuedCalls.keys()) fail(listener);
      queuedCalls.clear();
      onClose?.();
    });
  };

  const startSession = (socket: Socket): void => {
    stage = "sent";
    session = connectHttp2(clientUrl, { createConnection: () => socket });
    if (windowBytes !== undefined) widenWindow(session, windowBytes);

    // Lift the listener limit, since each pending call adds one. Ignore session errors: each stream reports its own.
    session.setMaxListeners(0).on("error", () => undefined);
    for (const send of queuedCalls.values()) send(session);
    queuedCalls.clear();
  };

  const startStream = (client: ClientHttp2Session, request: HttpRequest, listener: CallListener): ClientHttp2Stream => {
    const { body = Buffer.alloc(0), headers, keepOpen = false } = request;
    const stream = client.request(headers, { endStream: body.length === 0 });
    let hasResponse = false;
    let code: string | undefined;
    stream.once("response", () => (hasResponse = true));
    stream.on("response", listener.headers).on("trailers", listener.headers).on("data", listener.data);
    stream.on("error", (error) => (code = codeOf(error)));

    // If the request side is still open, the end of the response does not close the stream.
    if (keepOpen) stream.on("end", () => stream.close());
    stream.on("close", () => {
      const isClean = code === undefined && stream.rstCode === constants.NGHTTP2_NO_ERROR;
      if (hasResponse && stream.readableEnded && isClean) listener.ended();
      else fail(listener, code);
    });
    if (keepOpen) stream.write(body);
    else if (body.length > 0) stream.end(body);
    return stream;
  };

  const shakeHands = (): void => {
    stage = "handshake";
    const secureContext = replacedTlsContext(clientUrl) ?? credentials;
    const trust = { secureContext, rejectUnauthorized: verifiesServer(secureContext) };
    const socket = connectTls({ socket: tcpSocket, host: hostname, ...trust, ALPNProtocols: ["h2"] });
    tlsSocket = socket;
    watchSocket(socket);

    socket.once("secureConnect", () => {
      if (socket.alpnProtocol === "h2") return startSession(socket);

      socketErrorCode = "ERR_ALPN";
      socket.destroy();
    });
  };

  const tcpSocket: Socket = connectTcp({ host: hostname, port: Number(port), noDelay: true }, () =>
    protocol === "http:" ? startSession(tcpSocket) : shakeHands(),
  );
  watchSocket(tcpSocket);

  return {
    acceptsRequests: () => !isClosed && (session === undefined || !(session.closed || session.destroyed)),
    begin: (request, listener) => {
      let stream: ClientHttp2Stream | undefined;
      const send = (client: ClientHttp2Session): void => {
        try {
          stream = startStream(client, request, listener);
        } catch (error) {
          fail(listener, codeOf(error));
        }
      };

      if (isClosed) fail(listener);
      else if (session === undefined) queuedCalls.set(listener, send);
      else send(session);

      return () => {
        queuedCalls.delete(listener);
        stream?.close(constants.NGHTTP2_CANCEL);
      };
    },
    [Symbol.dispose]: () => {
      // Destroy every layer: a graceful close to an unreachable member would keep this thread alive for minutes.
      session?.destroy();
      tlsSocket?.destroy();
      tcpSocket.destroy();
    },
  };
}

function widenWindow(session: ClientHttp2Session, bytes: number): void {
  session.settings({ initialWindowSize: bytes });
  session.once("connect", () => {
    if (!session.destroyed) session.setLocalWindowSize(bytes);
  });
}
