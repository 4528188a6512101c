/** The dqlite requests that a node answers from its own state, even without a leader. */
import { connect } from "node:net";
import { codeOf, type NoAnswer } from "../http-exchange.ts";

/**
 * The fields of dqlite's messages: words of 8 bytes, little-endian, and texts that end with a zero byte and are filled up to
 * whole words (https://canonical.com/dqlite/docs/reference/wire-protocol).
 */
const WORD_BYTES = 8;

function wordsToBytes(count: number): number {
  return count * WORD_BYTES;
}

export function bodyOfWord(value: bigint): Buffer {
  const word = Buffer.alloc(WORD_BYTES);
  word.writeBigUInt64LE(value);
  return word;
}

export function bodyOfText(text: string): Buffer {
  const bytes = Buffer.from(`${text}\0`, "utf8");
  return Buffer.concat([bytes, Buffer.alloc(paddingOf(bytes.length))]);
}

/** Throws RangeError on a truncated body. */
class BodyReader {
  readonly #body: Buffer;
  #at = 0;

  constructor(body: Buffer) {
    this.#body = body;
  }

  word(): bigint {
    return this.bytes(WORD_BYTES).readBigUInt64LE(0);
  }

  text(): string {
    const end = this.#body.indexOf(0, this.#at);
    if (end < 0) throw new RangeError("a text without its end");
    const lengthBytes = end - this.#at;
    const text = this.bytes(lengthBytes).toString("utf8");
    this.bytes(1 + paddingOf(lengthBytes + 1));
    return text;
  }

  bytes(count: number): Buffer {
    const next = this.#at + count;
    if (next > this.#body.length) throw new RangeError("a body that ends too early");
    const bytes = this.#body.subarray(this.#at, next);
    this.#at = next;
    return bytes;
  }
}

function paddingOf(lengthBytes: number): number {
  return (WORD_BYTES - (lengthBytes % WORD_BYTES)) % WORD_BYTES;
}

interface WireRequest {
  readonly type: number;
  readonly body: Buffer;
}

export const ASK_LEADER: WireRequest = { type: 0, body: bodyOfWord(0n) };
export const ASK_MEMBERS: WireRequest = { type: 16, body: bodyOfWord(1n) };

export function askDump(database: string): WireRequest {
  return { type: 15, body: bodyOfText(database) };
}

export type WireReply =
  | { readonly kind: "answers"; readonly bodies: readonly Buffer[] }
  /** `said` is the node's error message, if any. */
  | { readonly kind: "unreadable"; readonly said: string | null }
  | Exclude<NoAnswer, { readonly kind: "closed" }>;

const PROTOCOL_VERSION = 1n;
const HEADER_BYTES = 8;

const FAILURE = 0;

/** Uses one new connection and one deadline for all requests. Never throws or retries. */
export async function askNode(
  { host, port }: { readonly host: string; readonly port: number },
  requests: readonly WireRequest[],
  timeoutMs: number,
): Promise<WireReply> {
  const done = Promise.withResolvers<WireReply>();
  const socket = connect({ host, port });
  let stage: "connecting" | "sent" = "connecting";
  // Concatenate only complete replies: a dump arrives in a thousand chunks.
  const chunks: Buffer[] = [];
  let [receivedBytes, neededBytes] = [0, HEADER_BYTES];
  const bodies: Buffer[] = [];
  const deadline = setTimeout(() => done.resolve({ kind: "deadline" }), timeoutMs);
  socket.on("error", (error) => done.resolve({ kind: "failure", stage, code: codeOf(error) }));
  socket.on("close", () => done.resolve({ kind: "failure", stage, code: "ECONNRESET" }));
  socket.once("connect", () => {
    stage = "sent";
    socket.write(bodyOfWord(PROTOCOL_VERSION));
    send(requests[0]);
  });
  socket.on("data", (chunk: Buffer) => {
    chunks.push(chunk);
    receivedBytes += chunk.length;
    if (receivedBytes < neededBytes) return;
    const received = Buffer.concat(chunks.splice(0));
    const endsAt = HEADER_BYTES + wordsToBytes(received.readUInt32LE(0));
    if (receivedBytes < endsAt) {
      chunks.push(received);
      neededBytes = endsAt;
      return;
    }
    const body = received.subarray(HEADER_BYTES, endsAt);
    if (received[4] === FAILURE) {
      done.resolve({ kind: "unreadable", said: body.subarray(HEADER_BYTES).toString("utf8").split("\0")[0] ?? null });
      return;
    }
    bodies.push(body);
    chunks.push(received.subarray(endsAt));
    [receivedBytes, neededBytes] = [receivedBytes - endsAt, HEADER_BYTES];
    if (bodies.length === requests.length) done.resolve({ kind: "answers", bodies });
    else send(requests[bodies.length]);
  });
  try {
    return await done.promise;
  } finally {
    clearTimeout(deadline);
    socket.destroy();
  }

  function send(request: WireRequest | undefined): void {
    if (request === undefined) return;
    const header = Buffer.alloc(HEADER_BYTES);
    header.writeUInt32LE(request.body.length / HEADER_BYTES, 0);
    header.writeUInt8(request.type, 4);
    socket.write(Buffer.concat([header, request.body]));
  }
}

export interface WireMember {
  readonly id: string;
  readonly address: string;
  readonly role: "voter" | "stand-by" | "spare";
}

export interface DumpedFile {
  readonly name: string;
  readonly bytes: Buffer;
}

/** `DQLITE_VOTER`, `DQLITE_STANDBY`, `DQLITE_SPARE` (dqlite src/protocol.h). */
const ROLES = ["voter", "stand-by", "spare"] as const;

/** Id 0 without an address means no leader. Like the parsers below, returns null for an invalid body. */
export function parseLeader(body: Buffer): { readonly id: string | null } | null {
  return read(() => {
    const fields = new BodyReader(body);
    const id = fields.word();
    return { id: id === 0n && fields.text() === "" ? null : String(id) };
  });
}

export function parseMembers(body: Buffer): readonly WireMember[] | null {
  return read(() => {
    const fields = new BodyReader(body);
    return Array.from({ length: Number(fields.word()) }, (): WireMember => {
      const id = String(fields.word());
      const address = fields.text();
      const role = ROLES[Number(fields.word())];
      if (role === undefined) throw new RangeError("an unknown role");
      return { id, address, role };
    });
  });
}

export function parseDump(body: Buffer): readonly DumpedFile[] | null {
  return read(() => {
    const fields = new BodyReader(body);
    return Array.from({ length: Number(fields.word()) }, (): DumpedFile => {
      const name = fields.text();
      const sizeBytes = fields.word();
      return { name, bytes: fields.bytes(Number(sizeBytes)) };
    });
  });
}

function read<T>(fields: () => T): T | null {
  try {
    return fields();
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}
