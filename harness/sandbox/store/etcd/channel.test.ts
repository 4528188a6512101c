/** Tests each way in which a gRPC call can fail, with a server that fails that way. */
import { once } from "node:events";
import {
  createSecureServer,
  type Http2SecureServer,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import {
  connect as connectTcp,
  createServer as createTcpServer,
  type AddressInfo,
  type Server,
  type Socket,
} from "node:net";
import { createSecureContext, createServer as createTlsServer } from "node:tls";
import { Worker } from "node:worker_threads";
import { afterEach, describe, expect, test } from "vitest";
import { loopbackCertificates } from "../../../../fixtures/builders/certificates.ts";
import { encode, frameGrpcMessage, openChannel, type Channel, type RpcReply } from "./channel.ts";
import { RPC } from "./rpc.ts";

const certificates = await loopbackCertificates();
const credentials = createSecureContext({
  ca: certificates.client.authority,
  cert: certificates.client.certificate,
  key: certificates.client.key,
});
const member = certificates.server;

const cleanups = new Set<() => void>();
afterEach(() => {
  for (const close of cleanups) close();
  cleanups.clear();
});

async function listening(server: Server | Http2SecureServer): Promise<string> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => sockets.add(socket.on("error", () => undefined)));
  cleanups.add(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Starts a member that handles each stream with `serve`, and collects its sessions. */
async function memberThat(
  serve: (stream: ServerHttp2Stream) => void,
): Promise<{ readonly url: string; readonly sessions: readonly ServerHttp2Session[] }> {
  const sessions: ServerHttp2Session[] = [];
  const server = createSecureServer({
    cert: member?.certificate,
    key: member?.key,
    ca: certificates.client.authority,
    requestCert: true,
  });
  server.on("session", (session) => {
    session.on("error", () => undefined);
    sessions.push(session);
  });
  server.on("stream", (stream) => {
    stream.on("error", () => undefined);
    serve(stream);
  });
  return { url: await listening(server), sessions };
}

function channelTo(clientUrl: string): Channel {
  const channel = openChannel({ clientUrl, credentials });
  cleanups.add(() => channel[Symbol.dispose]());
  return channel;
}

const put = async (channel: Channel, timeoutMs = 10_000, key = "k"): Promise<RpcReply> =>
  channel.call(RPC.put, { key: Buffer.from(key) }, timeoutMs);

const ANSWER = { header: { cluster_id: "18446744073709551615", member_id: "2", revision: "9007199254740993" } };
const MESSAGE = frameGrpcMessage(encode(RPC.put.response, ANSWER));

const answer = (stream: ServerHttp2Stream, body: Buffer = MESSAGE, trailers: object = { "grpc-status": "0" }): void => {
  stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ ...trailers }));
  stream.end(body);
};

/** More connections than the listen backlog holds. */
const FILLERS = 4;

/** Starts a listener with a full backlog, which acts like a member behind a network that drops packets. */
async function listenerWithFullBacklog(): Promise<string> {
  const listener = new Worker(
    `const server = require("node:net").createServer();
     server.listen({ port: 0, host: "127.0.0.1", backlog: 1 }, () => {
       require("node:worker_threads").parentPort.postMessage(server.address().port);
       setImmediate(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0));
     });`,
    { eval: true },
  );

  cleanups.add(() => void listener.terminate());
  const [port] = (await once(listener, "message")) as [number];
  for (let n = 0; n < FILLERS; n++) {
    const filler = connectTcp(port, "127.0.0.1").on("error", () => undefined);
    cleanups.add(() => filler.destroy());
  }

  return `https://127.0.0.1:${port}`;
}

describe("a call", () => {
  test("fails while connecting when nothing listens", async () => {
    const server = createTcpServer();
    const url = await listening(server);
    server.close();
    await once(server, "close");

    expect(await put(channelTo(url))).toEqual({
      kind: "failure",
      stage: "connecting",
      code: "ECONNREFUSED",
    });
  });

  test("fails in the handshake when the connection is reset there", async () => {
    const url = await listening(createTcpServer((socket) => socket.once("data", () => socket.resetAndDestroy())));
    expect(await put(channelTo(url))).toEqual({
      kind: "failure",
      stage: "handshake",
      code: "ECONNRESET",
    });
  });

  test("counts as sent when the connection drops after the request", async () => {
    const { url } = await memberThat((stream) => stream.session?.destroy());
    expect(await put(channelTo(url))).toMatchObject({ kind: "failure", stage: "sent" });
  });

  test("counts as sent when the member resets the stream within its answer", async () => {
    const { url } = await memberThat((stream) => {
      stream.respond({ ":status": 200 });
      stream.write(MESSAGE, () => stream.destroy(new Error("planted")));
    });
    expect(await put(channelTo(url))).toMatchObject({ kind: "failure", stage: "sent" });
  });

  test.each<readonly [string, (stream: ServerHttp2Stream) => void, number]>([
    ["is no message", (stream) => answer(stream, Buffer.alloc(0)), 200],
    ["is a message that is cut", (stream) => answer(stream, MESSAGE.subarray(0, -1)), 200],
    ["is two messages", (stream) => answer(stream, Buffer.concat([MESSAGE, MESSAGE])), 200],
    ["is compressed", (stream) => answer(stream, Buffer.concat([Buffer.of(1), MESSAGE.subarray(1)])), 200],
    ["is no message of this kind", (stream) => answer(stream, frameGrpcMessage(Buffer.of(0x0a, 0x05))), 200],
    ["has no status of gRPC", (stream) => answer(stream, MESSAGE, {}), 200],
    ["has a status that is no number", (stream) => answer(stream, MESSAGE, { "grpc-status": "OK" }), 200],
    [
      "is a page",
      (stream) => {
        stream.respond({ ":status": 404 });
        stream.end("404 page not found");
      },
      404,
    ],
  ])("is unreadable when the answer %s", async (_what, serve, status) => {
    const { url } = await memberThat(serve);
    expect(await put(channelTo(url))).toEqual({ kind: "unreadable", status });
  });

  test("returns the answer, or the gRPC error with its decoded message", async () => {
    const { url } = await memberThat((stream) => answer(stream));
    expect(await put(channelTo(url))).toEqual({ kind: "answer", body: ANSWER });

    const message = "etcdserver: ä % too many";
    const trailers = { "grpc-status": "8", "grpc-message": encodeURIComponent(message) };
    const busy = await memberThat((stream) => answer(stream, Buffer.alloc(0), trailers));
    expect(await put(channelTo(busy.url))).toEqual({ kind: "error", code: 8, message });

    const early = await memberThat((stream) =>
      stream.respond({ ":status": 200, "grpc-status": "14", "grpc-message": "100%" }, { endStream: true }),
    );
    expect(await put(channelTo(early.url))).toEqual({ kind: "error", code: 14, message: "100%" });
  });

  test("fails in the handshake when another CA signed the member's certificate", async () => {
    const other = (await loopbackCertificates()).server;
    const url = await listening(createSecureServer({ cert: other.certificate, key: other.key }));
    expect(await put(channelTo(url))).toMatchObject({ kind: "failure", stage: "handshake" });
  });

  test("fails in the handshake when the member does not speak HTTP/2", async () => {
    const server = createTlsServer({ cert: member?.certificate, key: member?.key });
    expect(await put(channelTo(await listening(server)))).toEqual({
      kind: "failure",
      stage: "handshake",
      code: "ERR_ALPN",
    });
  });

  test("times out when only part of the answer arrives", async () => {
    const { url } = await memberThat((stream) => {
      stream.respond({ ":status": 200 });
      stream.write(MESSAGE);
    });
    expect(await put(channelTo(url), 200)).toEqual({ kind: "deadline" });
  });

  test("returns closed once the channel is disposed", async () => {
    const arrived = Promise.withResolvers<void>();
    const { url } = await memberThat(() => arrived.resolve());
    const channel = channelTo(url);
    const reply = put(channel);
    await arrived.promise;
    channel[Symbol.dispose]();

    expect(await reply).toEqual({ kind: "closed" });
    expect(await put(channel)).toEqual({ kind: "closed" });
  });
});

describe("a connection", () => {
  test("keeps serving calls while others hang on it", async () => {
    const { url, sessions } = await memberThat((stream) => {
      stream.on("data", (body: Buffer) => (body.includes("hang") ? undefined : answer(stream)));
    });
    const channel = channelTo(url);
    const hanging = Array.from({ length: 50 }, async () => put(channel, 200, "hang"));

    expect(await put(channel)).toEqual({ kind: "answer", body: ANSWER });
    expect(new Set((await Promise.all(hanging)).map((reply) => reply.kind))).toEqual(new Set(["deadline"]));
    expect(sessions).toHaveLength(1);
  });

  test("is replaced after it was silent for a whole timeout", async () => {
    let silent = true;
    const { url, sessions } = await memberThat((stream) => (silent ? undefined : answer(stream)));
    const channel = channelTo(url);
    expect(await put(channel, 500)).toEqual({ kind: "deadline" });
    silent = false;
    expect(await put(channel)).toMatchObject({ kind: "answer" });
    expect(sessions).toHaveLength(2);
  });

  test("times out when its handshake hangs", async () => {
    const channel = channelTo(await listening(createTcpServer()));
    expect(await put(channel, 50)).toEqual({ kind: "deadline" });
  });

  test("stops connecting when the channel is disposed", async () => {
    const channel = channelTo(await listenerWithFullBacklog());
    const connecting = (): number =>
      process.getActiveResourcesInfo().filter((resource) => resource === "ConnectWrap").length;
    expect(await put(channel, 50)).toEqual({ kind: "deadline" });
    const before = connecting();
    channel[Symbol.dispose]();
    for (let round = 0; round < 10; round++) await new Promise((resolve) => setImmediate(resolve));
    expect(connecting()).toBe(before - 1);
  });

  test("is replaced after the member closes it", async () => {
    const { url, sessions } = await memberThat(answer);
    const channel = channelTo(url);
    expect(await put(channel)).toMatchObject({ kind: "answer" });

    const [first] = sessions;
    first?.close();
    if (first !== undefined) await once(first, "close");
    expect(await put(channel)).toMatchObject({ kind: "answer" });
    expect(sessions).toHaveLength(2);
  });
});

test("accepts an answer that arrived while the event loop was blocked", async () => {
  const { url } = await memberThat(answer);
  const channel = channelTo(url);
  await put(channel);

  const server = put(channel, 20);
  await new Promise((resolve) => setImmediate(resolve));
  // The server shares this event loop, so let it answer before blocking.
  for (let round = 0; round < 3; round++) await new Promise((resolve) => setImmediate(resolve));

  const until = performance.now() + 50;
  while (performance.now() < until);
  expect(await server).toMatchObject({ kind: "answer" });
});

test("returns a page's text only for status 200", async () => {
  const { url } = await memberThat((stream) => {
    stream.respond({ ":status": 200 });
    stream.end("etcd_server_quota_backend_bytes 1\n");
  });

  expect(await channelTo(url).page("/metrics", 10_000)).toBe("etcd_server_quota_backend_bytes 1\n");
  const missing = await memberThat((stream) => {
    stream.respond({ ":status": 404 });
    stream.end("no");
  });

  expect(await channelTo(missing.url).page("/metrics", 10_000)).toBeNull();
});
