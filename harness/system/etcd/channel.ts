/**
 * A channel to one member: etcd's own calls (gRPC over HTTP/2), one call one attempt, all on one connection that no other channel
 * shares (http2/connections.ts).
 * Not its business: what a reply means for a write (outcome.ts).
 *
 * etcd serves gRPC and plain HTTP on one TLS port and tells them apart by content type (server/embed/serve.go,
 * grpcHandlerFunc); it allows any number of streams. Its JSON gateway calls the same gRPC server once more over TLS, which costs
 * the member as much again (docs/decisions/etcd-client.md).
 */
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from "node:http2";
import type { Type } from "protobufjs";
import type { NoAnswer } from "../http-exchange.ts";
import { openConnections, type WholeAnswer } from "../http2/connections.ts";
import type { LinkOptions } from "../http2/link.ts";
import type { Rpc } from "./rpc.ts";

/** Connections to one member. Disposing closes them; calls under way end as `closed`. */
export interface Channel extends Disposable {
  /** Calls once; waits at most `timeoutMs` for the whole answer. Never throws because of the member, never retries. */
  call(rpc: Rpc, request: Message, timeoutMs: number): Promise<Reply>;
  /** Gets the text at `path` of the member's HTTP server, once; null for anything but a whole answer with the status 200 in time. */
  page(path: string, timeoutMs: number): Promise<string | null>;
}

/** The headers of a call. */
export function grpcHeaders(path: string): OutgoingHttpHeaders {
  return { ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" };
}

/** Opens nothing yet: the first call makes a connection. */
export function openChannel(options: LinkOptions): Channel {
  const connections = openConnections(options);
  return {
    call: async (rpc, request, timeoutMs) => {
      const body = grpcMessage(encode(rpc.request, request));
      const came = await connections.exchange({ headers: grpcHeaders(rpc.path), body }, timeoutMs);
      return came.kind === "whole" ? readReply(came, rpc.response) : came;
    },
    page: async (path, timeoutMs) => {
      const came = await connections.exchange({ headers: { ":path": path }, body: Buffer.alloc(0) }, timeoutMs);
      return came.kind === "whole" && came.status === 200 ? came.body.toString("utf8") : null;
    },
    [Symbol.dispose]: () => connections[Symbol.dispose](),
  };
}

// What gRPC puts around messages and answers
// (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md).

/** Before each message: whether it is compressed, and its length. */
const HEAD_BYTES = 5;
const OK = "0";

/** A message as it is sent. */
export function grpcMessage(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(HEAD_BYTES + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, HEAD_BYTES);
  return bytes;
}

/** What a whole answer to a call says. Of one request there is one message. */
function readReply({ body, headers, status }: WholeAnswer, response: Type): Reply {
  const error = errorIn(headers);
  if (error !== null) return { kind: "error", ...error };
  const whole = body.length >= HEAD_BYTES && body[0] === 0 && body.readUInt32BE(1) === body.length - HEAD_BYTES;
  const message = whole && headers["grpc-status"] === OK ? decode(response, body.subarray(HEAD_BYTES)) : null;
  return message === null ? { kind: "unreadable", status } : { kind: "answer", body: message };
}

/** The error that an answer ends with; null when it ends with none, or says nothing of it. */
export function errorIn(headers: IncomingHttpHeaders): { readonly code: number; readonly message: string } | null {
  const { "grpc-message": message, "grpc-status": code } = headers;
  if (typeof code !== "string" || code === OK || !/^\d+$/.test(code)) return null;
  return { code: Number(code), message: typeof message === "string" ? unescaped(message) : "" };
}

/** Takes the parts of a stream of messages as they come, and gives each message when it is whole; null for one that cannot be read. */
export function messageReader(response: Type): (part: Buffer) => readonly (Message | null)[] {
  let rest: Buffer = Buffer.alloc(0);
  return (part) => {
    const bytes = rest.length === 0 ? part : Buffer.concat([rest, part]);
    const messages: (Message | null)[] = [];
    let at = 0;
    while (bytes.length - at >= HEAD_BYTES) {
      const end = at + HEAD_BYTES + bytes.readUInt32BE(at + 1);
      if (bytes.length < end) break;
      messages.push(bytes[at] === 0 ? decode(response, bytes.subarray(at + HEAD_BYTES, end)) : null);
      at = end;
    }
    rest = bytes.subarray(at);
    return messages;
  };
}

/** Texts of errors have escapes for all but ASCII; one that is wrong is left as it is. */
function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

// Messages of etcd as plain objects, written and read by protobufjs.

/**
 * A message: its fields by name. What has its default value (0, "", false, none) may be left out. 64-bit numbers are decimal
 * strings, because they exceed 2^53; enumerated values are their names; bytes are bytes.
 */
export type Message = Readonly<Record<string, unknown>>;

/** The message's bytes. Text where bytes belong would be taken for base64: it must be made bytes before. */
export function encode(type: Type, message: Message): Uint8Array {
  return type.encode(type.fromObject(message)).finish();
}

/** Reads a message. Null when the bytes are none of this kind. */
export function decode(type: Type, bytes: Uint8Array): Message | null {
  try {
    return type.toObject(type.decode(bytes), { longs: String, enums: String });
  } catch {
    // Cut, or something else altogether.
    return null;
  }
}

// What comes of one call to a member. Not its business: what that means for a write (outcome.ts).

/** What came of one call. Data, never an exception: "not reachable" is something seen (law 5). */
export type Reply =
  /** A whole answer. */
  | { readonly kind: "answer"; readonly body: Message }
  /** The member says no, by a code of gRPC. */
  | { readonly kind: "error"; readonly code: number; readonly message: string }
  /** A whole answer that is not one of etcd's; `status` is HTTP's. */
  | { readonly kind: "unreadable"; readonly status: number }
  | NoAnswer;
