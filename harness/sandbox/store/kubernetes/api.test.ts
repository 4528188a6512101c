/** Tests each way in which an API call can fail, with a server that fails that way. */
import { once } from "node:events";
import { createSecureServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo, Socket } from "node:net";
import { createSecureContext } from "node:tls";
import { afterEach, describe, expect, test } from "vitest";
import { makeAuthority } from "../authority.ts";
import type { TlsTarget } from "../http2/connections.ts";
import type { WatchEnd, WatchMessage } from "../watches.ts";
import { openApi } from "./api.ts";
import { objectClient } from "./client.ts";
import { openObjectWatch } from "./watch.ts";

const authority = await makeAuthority("test");
const serverPair = await authority.issue({ name: "server", addresses: ["127.0.0.1"], usages: ["server"] });
const credentials = createSecureContext({ ca: authority.certificate });

const cleanups = new Set<() => void>();
afterEach(() => {
  for (const close of cleanups) close();
  cleanups.clear();
});

/** A request that the server received. */
type ReceivedRequest = readonly [method: string, path: string, type: string | undefined];

/** Starts a server that handles each request with `serve`, and collects the requests. */
async function serverThat(
  serve: (stream: ServerHttp2Stream) => void,
): Promise<{ readonly link: TlsTarget; readonly requests: readonly ReceivedRequest[] }> {
  const requests: ReceivedRequest[] = [];
  const sockets = new Set<Socket>();
  const server = createSecureServer({ cert: serverPair.certificate, key: serverPair.key });
  server.on("connection", (socket: Socket) => sockets.add(socket.on("error", () => undefined)));
  server.on("session", (session) => session.on("error", () => undefined));
  server.on("stream", (stream, headers) => {
    stream.on("error", () => undefined);
    requests.push([String(headers[":method"]), String(headers[":path"]), headers["content-type"]]);
    serve(stream);
  });
  cleanups.add(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");

  return {
    link: { clientUrl: `https://127.0.0.1:${(server.address() as AddressInfo).port}`, credentials },
    requests,
  };
}

const replyWith =
  (status: number, text: string, type = "application/json") =>
  (stream: ServerHttp2Stream): void => {
    stream.respond({ ":status": status, "content-type": type });
    stream.end(text);
  };
const KEY = "drillbook/key/c1/0000001";
const PATH = "/api/v1/namespaces/default/podtemplates/drillbook.key.c1.0000001";
const OBJECT = JSON.stringify({ kind: "PodTemplate", metadata: { name: "x", resourceVersion: "7" } });
const silent = (): void => undefined;

describe("a call", () => {
  test("sends one request, with the method and content type of its operation", async () => {
    const { requests, link } = await serverThat(replyWith(200, OBJECT));
    await using client = objectClient(openApi(link), 5000);
    expect((await client.put(KEY, "v")).revision).toBe("7");
    expect((await client.delete(KEY)).revision).toBe("7");
    expect((await client.get(KEY)).revision).toBe("7");
    expect((await client.getLocal(KEY)).revision).toBe("7");
    expect(requests).toEqual([
      ["PATCH", `${PATH}?fieldManager=drillbook&force=true`, "application/apply-patch+yaml"],
      ["DELETE", PATH, "application/json"],
      ["GET", PATH, undefined],
      ["GET", `${PATH}?resourceVersion=0`, undefined],
    ]);
  });

  test.each<readonly [string, (stream: ServerHttp2Stream) => void, string]>([
    ["an HTML page", replyWith(200, "<html>", "text/html"), "unreadable-answer"],
    ["half an object", replyWith(200, OBJECT.slice(0, 20)), "unreadable-answer"],
    ["an error without a body", replyWith(503, ""), "unreadable-answer"],
    [
      "an error from etcd",
      replyWith(500, JSON.stringify({ kind: "Status", message: "etcdserver: leader changed" })),
      "server-error",
    ],
    ["nothing", silent, "deadline"],
    ["a reset", (stream) => stream.close(2), "connection-lost"],
    ["the end of the connection", (stream) => stream.session?.destroy(), "reset"],
  ])("has an unknown outcome and is not retried when the reply is %s", async (_, serve, reason) => {
    const { requests, link } = await serverThat(serve);
    await using client = objectClient(openApi(link), 500);
    expect(await client.put(KEY, "v")).toEqual({ outcome: "unknown", revision: null, value: null, reason });
    expect(requests).toHaveLength(1);
  });
});

describe("a watch", () => {
  const line = (revision: number): string =>
    `${JSON.stringify({ type: "ADDED", object: { metadata: { name: "drillbook.key.a", resourceVersion: String(revision) } } })}\n`;

  /** Watches from revision 5, and returns all messages and the end. */
  const messagesFrom = async (
    serve: (stream: ServerHttp2Stream) => void,
  ): Promise<readonly (WatchMessage | WatchEnd)[]> => {
    const { requests, link } = await serverThat(serve);
    using api = openApi(link);
    const { signal } = new AbortController();
    const watch = openObjectWatch(link, api, {
      prefix: "drillbook/key/",
      fromRevision: "5",
      openWithinMs: 500,
      signal,
    });
    const messages: (WatchMessage | WatchEnd)[] = [];

    for (;;) {
      const next = await watch.next();
      messages.push(next.value);
      if (next.done !== true) continue;
      expect(requests.map(([, path]) => path)).toEqual([
        `${PATH.slice(0, PATH.lastIndexOf("/"))}?watch=true&resourceVersion=4`,
      ]);
      return messages;
    }
  };
  const CREATED = { kind: "created", revision: null };
  const event = (revision: string): WatchMessage => ({
    kind: "events",
    events: [{ op: "put", key: "drillbook/key/a", revision }],
  });

  test.each<readonly [string, (stream: ServerHttp2Stream) => void, readonly unknown[]]>([
    ["says nothing", silent, [{ kind: "not-opened", reason: "deadline" }]],
    ["refuses it", replyWith(403, "{}"), [{ kind: "not-opened", reason: "the status 403" }]],
    ["ends it", replyWith(200, line(5)), [CREATED, event("5"), { kind: "lost", reason: "the stream ended" }]],
    [
      "sends a malformed line",
      replyWith(200, `${line(5)}{"type":\n${line(6)}`),
      [CREATED, event("5"), { kind: "lost", reason: "a line that cannot be read" }],
    ],
    [
      "breaks off",
      (stream) => {
        stream.respond({ ":status": 200 });
        stream.write(line(5) + line(6).slice(0, 10), () => stream.close(2));
      },
      [CREATED, event("5"), { kind: "lost", reason: expect.any(String) }],
    ],
  ])("ends with a reason when the server %s", async (_, serve, messages) => {
    expect(await messagesFrom(serve)).toEqual(messages);
  });
});

test.for(["test", "other"])("reports an unknown authority if the client trusts another CA, named %s", async (name) => {
  const { link } = await serverThat((stream) => stream.close());
  const oldAuthority = await makeAuthority(name);
  const oldCredentials = createSecureContext({ ca: oldAuthority.certificate });
  await using client = objectClient(openApi({ ...link, credentials: oldCredentials }), 5000);

  expect(await client.put("key", "value")).toMatchObject({ outcome: "refused", reason: "unknown-authority" });
});
