import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { inspect } from "node:util";
import { execa } from "execa";
import { afterAll, beforeEach, expect, test } from "vitest";
import { startCompanyNetwork } from "../../../fixtures/fakes/tools/company-network.ts";
import { fetchText, MIRROR_VARIABLE } from "./fetch-file.ts";
import { localHost, type ObtainOptions } from "./program.ts";
import { proxyFor } from "./proxy.ts";

type Environment = Readonly<Record<string, string>>;

/** Redirects to the query's `to`, is busy with its `retry-after`, or else serves a file. */
function answer(request: IncomingMessage, response: ServerResponse): void {
  const query = new URL(request.url ?? "", "http://server").searchParams;
  const location = query.get("to");
  const retryAfter = query.get("retry-after");

  if (location !== null) response.writeHead(302, { location }).end("moved");
  else if (retryAfter !== null) response.writeHead(429, { "retry-after": retryAfter }).end("busy");
  else response.end("ok");
}

const network = await startCompanyNetwork(answer);
afterAll(async () => network[Symbol.asyncDispose]());
beforeEach(() => void network.takeRequests());

const { caFolder, httpServer, httpsProxy, httpsServer, intermediateCaFile, proxy, rootCaFile } = network;
const FILE = `https://${httpsServer}/file`;
const NAMED_FILE = FILE.replace("127.0.0.1", "localhost");
const PLAIN_FILE = `http://${httpServer}/file`;
const PRIVATE_SERVER = `https://me:s3cr%40t@${httpsServer}`;
const TRUST = { CURL_CA_BUNDLE: rootCaFile };
const PROXIED = { ...TRUST, HTTPS_PROXY: proxy };

const DIRECT = ["server GET"];
const TUNNELED = ["proxy CONNECT", "server GET"];
const WITH_PASSWORD = "server GET me:s3cr@t";

async function download(url: string, environment: Environment, options?: ObtainOptions): Promise<string> {
  return fetchText(localHost(environment), url, options ?? { progress() {} });
}

test.for<readonly [string, string, Environment, readonly string[]]>([
  ["an unknown CA", FILE, {}, []],
  ["CURL_CA_BUNDLE", FILE, TRUST, DIRECT],
  ["SSL_CERT_FILE", FILE, { SSL_CERT_FILE: rootCaFile }, DIRECT],
  ["SSL_CERT_DIR", FILE, { SSL_CERT_DIR: caFolder }, DIRECT],
  ["only an intermediate CA", FILE, { CURL_CA_BUNDLE: intermediateCaFile }, DIRECT],
  ["a proxy's URL", FILE, { ...TRUST, https_proxy: `http://${proxy}/` }, TUNNELED],
  ["a proxy without a scheme", FILE, PROXIED, TUNNELED],
  ["a proxy's name", FILE, { ...TRUST, HTTPS_PROXY: proxy.replace("127.0.0.1", "localhost") }, TUNNELED],
  ["a proxy's password", FILE, { ...TRUST, HTTPS_PROXY: `me:p%40s%@${proxy}` }, ["proxy CONNECT me:p@s%", ...DIRECT]],
  ["a proxy, and an unknown CA", FILE, { HTTPS_PROXY: proxy }, ["proxy CONNECT"]],
  ["ALL_PROXY", FILE, { ...TRUST, ALL_PROXY: proxy }, TUNNELED],
  ["ALL_PROXY for HTTP", PLAIN_FILE, { ALL_PROXY: proxy }, ["proxy GET"]],
  ["both cases", FILE, { ...TRUST, https_proxy: proxy, HTTPS_PROXY: `other:x@${proxy}` }, TUNNELED],
  ["an empty https_proxy", FILE, { ...PROXIED, https_proxy: "" }, TUNNELED],
  ["http_proxy for HTTPS", FILE, { ...TRUST, http_proxy: proxy }, DIRECT],
  ["HTTPS_PROXY for HTTP", PLAIN_FILE, PROXIED, DIRECT],
  ["NO_PROXY=*", FILE, { ...PROXIED, NO_PROXY: "*" }, DIRECT],
  ["an address in NO_PROXY", FILE, { ...PROXIED, NO_PROXY: "a.example, 127.0.0.1" }, DIRECT],
  ["a range in NO_PROXY", FILE, { ...PROXIED, NO_PROXY: "127.0.0.0/8" }, DIRECT],
  ["another range in NO_PROXY", FILE, { ...PROXIED, NO_PROXY: "127.1.0.0/16,0.0.1" }, TUNNELED],
  ["a domain in NO_PROXY", NAMED_FILE, { ...PROXIED, no_proxy: ".LocalHost" }, DIRECT],
  ["a part of a name in NO_PROXY", NAMED_FILE, { ...PROXIED, NO_PROXY: "host" }, TUNNELED],
  [
    "a redirect to a host in NO_PROXY",
    `${NAMED_FILE}?to=${FILE}`,
    { ...PROXIED, NO_PROXY: "127.0.0.1" },
    [...TUNNELED, ...DIRECT],
  ],
  ["a password", `${PRIVATE_SERVER}/file`, TRUST, [WITH_PASSWORD]],
  ["a password, and a redirect on the server", `${PRIVATE_SERVER}/?to=${FILE}`, TRUST, [WITH_PASSWORD, WITH_PASSWORD]],
  [
    "a password, and a redirect to another host",
    `${PRIVATE_SERVER}/?to=${NAMED_FILE}`,
    TRUST,
    [WITH_PASSWORD, ...DIRECT],
  ],
  [
    "a password, and a redirect to another port",
    `http://me:s3cr%40t@${httpServer}/?to=${FILE}`,
    TRUST,
    [WITH_PASSWORD, ...DIRECT],
  ],
])("downloads as curl does with %s", async ([, url, environment, requests]) => {
  const env = { ...environment, PATH: process.env["PATH"] ?? "" };
  const curl = await execa({ env, extendEnv: false, reject: false })`curl --disable --silent --fail --location ${url}`;
  expect(network.takeRequests()).toEqual(requests);

  expect(await download(url, environment).catch(() => "")).toBe(curl.stdout);
  expect(network.takeRequests()).toEqual(requests);
});

test("trusts the same CAs for a proxy behind TLS", async () => {
  await download(FILE, { ...TRUST, HTTPS_PROXY: `https://${httpsProxy.replace("127.0.0.1", "localhost")}` });

  expect(network.takeRequests()).toEqual(TUNNELED);
});

test("uses HTTP_PROXY if no other variable names a proxy for HTTP", async () => {
  await download(PLAIN_FILE, { HTTP_PROXY: proxy });

  expect(network.takeRequests()).toEqual(["proxy GET"]);
});

test.for([
  { value: "proxy.example", url: "http://proxy.example:1080/" },
  { value: "http://proxy.example:80", url: "http://proxy.example/" },
  { value: "https://proxy.example", url: "https://proxy.example/" },
  { value: "socks5h://[::1]", url: "socks5h://[::1]:1080" },
])("reads the proxy $value as $url", ({ url, value }) => {
  expect(proxyFor(new URL(FILE), { ALL_PROXY: value })?.href).toBe(url);
});

test("trusts a CA in NODE_EXTRA_CA_CERTS that follows a damaged certificate", async () => {
  const file = `${rootCaFile}.damaged`;
  writeFileSync(
    file,
    `-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n${readFileSync(rootCaFile, "utf8")}`,
  );

  expect(await download(FILE, { NODE_EXTRA_CA_CERTS: file })).toBe("ok");
});

test("sends a mirror its password", async () => {
  await download("https://releases.example/file", { ...TRUST, [MIRROR_VARIABLE]: PRIVATE_SERVER });

  expect(network.takeRequests()).toEqual([WITH_PASSWORD]);
});

test.for<readonly [string, string, Environment]>([
  ["a URL", `${PRIVATE_SERVER}/file`, {}],
  ["a mirror", FILE, { [MIRROR_VARIABLE]: PRIVATE_SERVER }],
  ["an invalid mirror", FILE, { [MIRROR_VARIABLE]: "https://me:s3cr/t@localhost" }],
  ["a proxy", FILE, { HTTPS_PROXY: `me:s3cret@${proxy}` }],
  ["an invalid proxy", FILE, { HTTPS_PROXY: "me:s3cr/t@localhost" }],
])("keeps the password of %s out of the error", async ([, url, environment]) => {
  const error = inspect(await download(url, environment).catch((cause: unknown) => cause), { depth: null });

  expect(error).toContain("cannot download");
  expect(error).not.toContain("s3cr");
});

test("can be interrupted while it waits as Retry-After asks", async () => {
  const stop = new AbortController();
  const lines: string[] = [];
  function progress(line: string): void {
    lines.push(line);
    stop.abort();
  }

  const downloading = download(`${PLAIN_FILE}?retry-after=200`, {}, { progress, signal: stop.signal });

  await expect(downloading).rejects.toMatchObject({ code: "interrupted" });
  expect(lines).toEqual([expect.stringMatching(/HTTP 429, and the server asks to wait .*; trying again/)]);
});

test.for(["3600", "Fri, 01 Jan 2100 00:00:00 GMT"])("gives up at once after Retry-After: %s", async (value) => {
  await expect(download(`${PLAIN_FILE}?retry-after=${value}`, {})).rejects.toThrow("asks to wait");

  expect(network.takeRequests()).toEqual(DIRECT);
});
