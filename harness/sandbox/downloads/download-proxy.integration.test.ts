/** Sends a machine's requests through the worker's relay and the proxy. Every server is the test's own, on loopback. */
import { once } from "node:events";
import { existsSync } from "node:fs";
import { request, type IncomingMessage, type RequestListener, type RequestOptions } from "node:http";
import { dirname } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { startLoopbackServer, type LoopbackServer } from "../../../fixtures/fakes/tools/loopback-server.ts";
import { systemClock } from "../../core/index.ts";
import type { LedgerEntry } from "../../ledger/index.ts";
import { blockedRequestRecorder } from "../machine/external-network/blocked-requests.ts";
import { relayDownload } from "../machine/external-network/download-relay.ts";
import { shortPathTo, type DownloadRules } from "../machine/index.ts";
import { refuseLocalAddresses, refuseSiteAddresses } from "./destinations.ts";
import { DownloadProxy } from "./index.ts";

/** Of the hosts that speak HTTP, only Debian's come from a mirror. */
const FILE = "http://example.debian.org/file";
const RULES: DownloadRules = {
  downloads: ["localhost", "*.example.test"],
  repositories: ["http://example.debian.org/debian"],
  siteNames: ["kv-1", "store.example.test"],
  siteAddresses: ["192.0.2.21"],
};

/** Redirects to the query's `to`, and answers with its `status`. */
const serveFile: RequestListener = ({ url = "" }, response) => {
  const query = new URL(url, "http://server").searchParams;
  const location = query.get("to");

  if (location !== null) response.writeHead(302, { location }).end();
  else response.writeHead(Number(query.get("status") ?? 200), { "set-cookie": "session=1" }).end("content");
};

interface Setting {
  readonly answer?: RequestListener;
  readonly environment?: (server: LoopbackServer) => Record<string, string>;
  readonly rules?: (server: LoopbackServer) => Partial<DownloadRules>;
}

const asMirror = ({ origin }: LoopbackServer) => ({ DRILLBOOK_DOWNLOAD_MIRROR: origin });
const asProxy = ({ origin }: LoopbackServer) => ({ http_proxy: origin });

async function setUp({ answer = serveFile, environment = asMirror, rules }: Setting = {}) {
  const cleanup = new DisposableStack();
  onTestFinished(() => cleanup.dispose());

  const server = cleanup.use(await startLoopbackServer(answer));
  const proxy = cleanup.use(new DownloadProxy(environment(server)));
  const access = await proxy.open({ ...RULES, ...rules?.(server) });

  const entries: LedgerEntry[] = [];
  const clock = systemClock();
  const recorder = { record: (entry: LedgerEntry) => void entries.push(entry), flush: () => {} };
  const recordBlocked = blockedRequestRecorder({ clock }, recorder);
  const socketPath = cleanup.use(shortPathTo(access.socket)).path;
  const options = { clock, recordBlocked, recorder, socketPath, listed: RULES.downloads };
  const relay = cleanup.use(
    await startLoopbackServer((asked, response) => void relayDownload(asked, response, options)),
  );

  async function open(url: string, sent: RequestOptions & { body?: string } = {}): Promise<IncomingMessage> {
    const { host, pathname, search } = new URL(url);
    const headers = Object.assign({ host }, sent.headers);
    const asked = request(relay.origin, { ...sent, headers, path: pathname + search, agent: false });

    return new Promise((resolve, reject) => void asked.on("response", resolve).on("error", reject).end(sent.body));
  }

  async function refusalOf(...args: Parameters<typeof open>): Promise<LedgerEntry | undefined> {
    await expect(open(...args).then(text)).rejects.toThrow(/hang up|aborted/);
    return entries.at(-1);
  }

  /** Resolves once the download is recorded. With a `Content-Length`, a machine can have the last byte just before that. */
  async function download(...args: Parameters<typeof open>): Promise<IncomingMessage & { content: string }> {
    const recorded = entries.length;
    const response = await open(...args);
    const content = await text(response);

    await expect.poll(() => entries.slice(recorded).some(({ kind }) => kind === "download")).toBe(true);
    return Object.assign(response, { content });
  }

  return { access, download, entries, open, proxy, refusalOf, server };
}

test("fetches a file once, and records each download without its query", async () => {
  const { download, entries, server } = await setUp();

  expect(await download(`${FILE}?signature=1`)).toMatchObject({ statusCode: 200, content: "content" });
  expect(await download(`${FILE}?signature=1`)).toMatchObject({ statusCode: 200, content: "content" });

  expect(server.requests.map(({ url }) => url)).toEqual(["/example.debian.org/file?signature=1"]);
  expect(entries).toMatchObject([
    { kind: "download", method: "GET", url: FILE, status: 200, bytes: 7, isCached: false },
    { kind: "download", url: FILE, isCached: true },
  ]);
});

test("keeps the answers to HEAD, to GET and to another Accept apart", async () => {
  const { download, server } = await setUp();

  expect(await download(FILE, { method: "HEAD" })).toMatchObject({ content: "" });
  expect(await download(FILE)).toMatchObject({ content: "content" });
  await download(FILE, { headers: { accept: "text/html" } });

  expect(server.requests).toMatchObject([{ method: "HEAD" }, { method: "GET" }, { headers: { accept: "text/html" } }]);
});

test("streams one download to two machines before it is complete", async () => {
  const rest = Promise.withResolvers<string>();
  const { open, server } = await setUp({
    answer: (_request, response) => {
      response.write("first");
      void rest.promise.then((content) => response.end(content));
    },
  });

  const first = await open(FILE);
  await once(first, "readable");
  const second = await open(FILE);
  rest.resolve(" last");

  expect(await Promise.all([text(first), text(second)])).toEqual(["first last", "first last"]);
  expect(server.requests).toHaveLength(1);
});

test.for(["POST", "PUT", "DELETE", "PATCH", "OPTIONS"])("refuses the method %s", async (method) => {
  const { refusalOf, server } = await setUp();

  expect(await refusalOf(FILE, { method })).toMatchObject({ download: { reason: "method", detail: method } });
  expect(server.requests).toEqual([]);
});

test("passes on no credentials, cookies, other headers or body of a machine", async () => {
  const { download, server } = await setUp();
  const credentials = { authorization: "Bearer a", cookie: "b", "x-vault-token": "c", "proxy-authorization": "d" };
  const headers = { ...credentials, host: "me:e@example.debian.org", "content-length": "4" };

  const response = await download(FILE, { headers, body: "body" });

  const receivedHeaders = server.requests.map((received) => Object.keys(received.headers).toSorted());
  expect(receivedHeaders).toEqual([["connection", "host", "user-agent"]]);
  expect(response.headers).not.toHaveProperty("set-cookie");
});

test("records a denial as its own doing only if it has dropped credentials", async () => {
  const { download, entries } = await setUp();

  expect(await download(`${FILE}?status=404`)).toMatchObject({ statusCode: 404 });
  expect(entries).toMatchObject([{ kind: "download", status: 404, isMirrored: true }]);

  await download(`${FILE}?status=404`, { headers: { "private-token": "a" } });
  expect(entries[1]).toMatchObject({ download: { reason: "credentials", detail: "HTTP 404" } });
});

const FORBIDDEN_URLS = [
  ["http://other.test/", "other.test", "not-listed"],
  ["http://example.test/", "example.test", "not-listed"],
  ["http://kv-1/", "kv-1", "site"],
  ["http://STORE.example.test./", "store.example.test.", "site"],
  ["http://192.0.2.21:2379/", "192.0.2.21:2379", "site"],
  ["http://kv-1.example.test/", "kv-1.example.test", "not-allowed"],
  ["http://files.example.test:8200/", "files.example.test:8200", "not-allowed"],
  ["http://192.0.2.99/", "192.0.2.99", "not-allowed"],
] as const;

/** With both settings, even a request that slipped through would reach only the test's server. */
const asMirrorAndProxy = (server: LoopbackServer) => ({ ...asMirror(server), ...asProxy(server) });

test("refuses a request for a host of the site, or one that the site does not allow", async () => {
  const { refusalOf, server } = await setUp({ environment: asMirrorAndProxy });

  for (const [url, destination, reason] of FORBIDDEN_URLS) {
    expect(await refusalOf(url)).toMatchObject({ destination, download: { reason } });
  }
  expect(await refusalOf(`${FILE}/..%2F..%2Fother.test/`)).toMatchObject({ download: { reason: "not-allowed" } });
  expect(server.requests).toEqual([]);
});

test.for([
  ["a server", "http://localhost/"],
  ["the mirror", FILE],
] as const)("checks each redirect of %s", async ([, start]) => {
  const { refusalOf, server } = await setUp({ environment: asMirrorAndProxy });

  for (const [url, destination, reason] of FORBIDDEN_URLS) {
    expect(await refusalOf(`${start}?to=${url}`)).toMatchObject({ destination, download: { reason } });
  }
  expect(server.requests).toHaveLength(FORBIDDEN_URLS.length);
});

test("leaves an allowed redirect to the machine, and caches it only with its target", async () => {
  const { download, server } = await setUp({ environment: asProxy });
  const redirect = "http://localhost/?to=/archive";

  expect(await download(redirect)).toMatchObject({ statusCode: 302, headers: { location: "/archive" } });
  await download(redirect);
  expect(server.requests).toHaveLength(2);

  await download("http://localhost/archive");
  await download(redirect);
  expect(server.requests).toHaveLength(3);
});

test("follows the mirror's redirects, and sends its password only to the mirror", async () => {
  const { download, server } = await setUp({
    environment: ({ origin }) => ({ DRILLBOOK_DOWNLOAD_MIRROR: origin.replace("//", "//me:pw@"), http_proxy: origin }),
  });

  const secondHop = encodeURIComponent("/store?to=http://localhost/archive");
  expect(await download(`${FILE}?to=${secondHop}`)).toMatchObject({ statusCode: 200, content: "content" });

  expect(server.requests.map(({ headers }) => "authorization" in headers)).toEqual([true, true, false]);
});

test.for([
  ["this computer", [], "local-address"],
  ["an address of the site", ["127.0.0.1"], "site"],
] as const)("does not connect if an allowed name resolves to %s", async ([, siteAddresses, reason]) => {
  const { refusalOf, server } = await setUp({
    environment: () => ({}),
    rules: ({ port }) => ({ repositories: [`http://localhost:${port}`], siteAddresses }),
  });

  expect(await refusalOf(`http://localhost:${server.port}/`)).toMatchObject({ download: { reason } });
  expect(server.requests).toEqual([]);
});

test("does not ask the user's proxy for a name that resolves to an address of the site", async () => {
  const { refusalOf, server } = await setUp({ environment: asProxy, rules: () => ({ siteAddresses: ["127.0.0.1"] }) });

  expect(await refusalOf("http://localhost/")).toMatchObject({ download: { reason: "site" } });
  expect(server.requests).toEqual([]);
});

test("knows link-local and loopback addresses, and those of the site, in each notation", () => {
  const url = new URL(FILE);
  const resolved = (address: string) => ["192.0.2.99", address].map((each) => ({ address: each, family: 0 }));

  for (const address of ["169.254.1.1", "fe80::1", "127.0.0.2", "::ffff:127.0.0.1", "::1", "0.0.0.0", "::"]) {
    expect(() => refuseLocalAddresses(url, resolved(address))).toThrow("local-address");
  }
  expect(() => refuseSiteAddresses(RULES, url, resolved("::ffff:192.0.2.21"))).toThrow("site");
  expect(() => refuseLocalAddresses(url, resolved("10.0.0.1"))).not.toThrow();
});

test.for([503, 407, 401])("records the host as unreachable if the mirror answers %i", async (status) => {
  const { refusalOf } = await setUp();

  expect(await refusalOf(`${FILE}?status=${status}`)).toMatchObject({
    destination: "example.debian.org",
    download: { reason: "unreachable", detail: expect.stringContaining(`HTTP ${status}`) },
  });
});

test("records a transfer that breaks off, and fetches the file again", async () => {
  const { refusalOf, server } = await setUp({
    answer: (_request, response) => void response.write("half", () => response.destroy()),
  });

  expect(await refusalOf(FILE)).toMatchObject({ download: { reason: "unreachable" } });
  const requestCount = server.requests.length;
  await refusalOf(FILE);

  expect(server.requests.length).toBeGreaterThan(requestCount);
});

test("records the host as unreachable if a machine gives up before the answer", async () => {
  const patience = new AbortController();
  const { entries, open } = await setUp({ answer: () => patience.abort() });

  await expect(open(FILE, { signal: patience.signal })).rejects.toThrow("aborted");

  await expect.poll(() => entries).toMatchObject([{ download: { reason: "unreachable" } }]);
});

test("gives all runs one CA without its key, and removes the cache at the end", async () => {
  const { access, download, proxy } = await setUp();
  await download(FILE);

  expect(await proxy.open({ ...RULES, downloads: [] })).toMatchObject({ authority: access.authority });
  expect(JSON.stringify(access)).not.toContain("PRIVATE KEY");

  proxy[Symbol.dispose]();
  expect(existsSync(dirname(access.socket))).toBe(false);
});
