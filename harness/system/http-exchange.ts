/** HTTP/1.1 to one member, without retries. */
import { once } from "node:events";
import { Agent as PlainAgent, request as plainRequest, type ClientRequest, type IncomingMessage } from "node:http";
import { Agent as TlsAgent, request as tlsRequest } from "node:https";
import type { Socket } from "node:net";
import type { SecureContext } from "node:tls";

/** Before `sent`, no byte of the request has left: Node sends no TLS early data. */
export type CallStage = "connecting" | "handshake" | "sent";

export type NoAnswer =
  | { readonly kind: "failure"; readonly stage: CallStage; readonly code: string }
  | { readonly kind: "deadline" }
  /** The harness closed the connection. */
  | { readonly kind: "closed" };

/** Network failures are values, not exceptions (law 5). */
export type HttpExchange = { readonly kind: "whole"; readonly status: number; readonly text: string } | NoAnswer;

export interface HttpRequest {
  readonly method: "GET" | "POST" | "PUT";
  readonly path: string;
  readonly body: string | null;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Disposing ends requests in flight as `closed`. */
export interface HttpConnections extends Disposable {
  exchange(request: HttpRequest, timeoutMs: number): Promise<HttpExchange>;
}

/** Connects on first use; without TLS if `credentials` is null. */
export function openHttp(clientUrl: string, credentials: SecureContext | null): HttpConnections {
  const { hostname, port } = new URL(clientUrl);
  const agent =
    credentials === null
      ? new PlainAgent({ keepAlive: true })
      : new TlsAgent({ keepAlive: true, secureContext: credentials });
  const request = credentials === null ? plainRequest : tlsRequest;
  const established = new WeakSet<Socket>();
  const ready = credentials === null ? "connect" : "secureConnect";
  let closed = false;

  const exchange = async (asked: HttpRequest, timeoutMs: number): Promise<HttpExchange> => {
    if (closed) return { kind: "closed" };
    const { body, headers = {}, method, path } = asked;
    const length = body === null ? {} : { "content-length": Buffer.byteLength(body) };
    const outgoing = request({ agent, hostname, port, path, method, headers: { ...headers, ...length } });
    // The promise below reports errors. A later one must not crash the process.
    outgoing.on("error", () => undefined);
    const stage = stageOf(outgoing, established, ready);
    let late = false;
    let over = false;
    // Poll once more, in case the reply arrived while the event loop was stalled.
    const deadline = setTimeout(() => {
      setImmediate(() => {
        if (over) return;
        late = true;
        outgoing.destroy();
      });
    }, timeoutMs);
    try {
      const answered = once(outgoing, "response") as Promise<[IncomingMessage]>;
      outgoing.end(body ?? undefined);
      const [response] = await answered;
      return { kind: "whole", status: response.statusCode ?? 0, text: await textOf(response) };
    } catch (error) {
      if (late) return { kind: "deadline" };
      return closed ? { kind: "closed" } : { kind: "failure", stage: stage(), code: codeOf(error) };
    } finally {
      over = true;
      clearTimeout(deadline);
    }
  };

  return {
    exchange,
    [Symbol.dispose]: () => {
      closed = true;
      agent.destroy();
    },
  };
}

function stageOf(
  outgoing: ClientRequest,
  established: WeakSet<Socket>,
  ready: "connect" | "secureConnect",
): () => CallStage {
  let stage: CallStage = "connecting";
  outgoing.once("socket", (socket) => {
    // If in doubt, assume that the request was sent.
    if (established.has(socket) || !socket.connecting) {
      stage = "sent";
      return;
    }
    socket.once("connect", () => (stage = "handshake"));
    socket.once(ready, () => {
      established.add(socket);
      stage = "sent";
    });
  });
  return () => stage;
}

async function textOf(response: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of response) chunks.push(chunk);
  return Buffer.concat(chunks).toString("utf8");
}

export function codeOf(error: unknown): string {
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  return typeof code === "string" ? code : "UNKNOWN";
}
