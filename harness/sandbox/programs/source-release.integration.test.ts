/** Downloads of official releases, from a local server that stands in as their mirror. */
import { hash } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { execaSync } from "execa";
import { describe, expect, test as baseTest } from "vitest";
import { fakeMachine, PINNED_VERSION, type FakeMachine } from "../../../fixtures/fakes/tools/fake-machine.ts";
import { PROGRAM_GROUPS } from "./families.ts";
import { localHost } from "./program.ts";
import { resolvePrograms, type ResolveOptions } from "./resolve.ts";
import { readPins } from "./source-go.ts";

const ARCH = process.arch === "x64" ? "amd64" : process.arch;
/** No digest is pinned for this version, so its published checksum counts. */
const VERSION = "3.5.0";
const releaseOf = (version: string): string => `/github.com/etcd-io/etcd/releases/download/v${version}`;
const archiveOf = (version: string): string => `etcd-v${version}-linux-${ARCH}.tar.gz`;
const ARCHIVE = `${releaseOf(VERSION)}/${archiveOf(VERSION)}`;
const CHECKSUMS = `${releaseOf(VERSION)}/SHA256SUMS`;

type Answer = Buffer | string | ((response: ServerResponse) => void);

interface Mirror {
  readonly machine: FakeMachine;
  readonly answers: Map<string, Answer>;
  readonly requests: string[];
  readonly lines: string[];
  resolve(name?: string, options?: Partial<ResolveOptions>): Promise<string>;
}

const test = baseTest.extend<{ readonly mirror: Mirror }>({
  mirror: async ({ skip }, use) => {
    skip(process.platform !== "linux", "releases are downloaded only on Linux");
    const answers = new Map<string, Answer>();
    const requests: string[] = [];
    const lines: string[] = [];
    const prefix = `/${crypto.randomUUID()}`;
    const server = createServer(({ url = "" }, response) => {
      requests.push(url.replace(prefix, ""));
      const answer = answers.get(url.replace(prefix, ""));
      if (typeof answer === "function") answer(response);
      else response.writeHead(answer === undefined ? 404 : 200).end(answer);
    });

    await once(server.listen(0, "127.0.0.1"), "listening");
    using machine = fakeMachine(`http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}`);
    const archive = etcdArchive(machine, VERSION);
    answers.set(ARCHIVE, archive);
    answers.set(
      CHECKSUMS,
      `${"0".repeat(64)}  etcd-v${VERSION}-darwin.zip\n${hash("sha256", archive)}  ${archiveOf(VERSION)}\n`,
    );

    const resolve: Mirror["resolve"] = async (name = `etcd@${VERSION}`, options = {}) => {
      const [program] = await resolvePrograms([name], { machine, progress: (line) => lines.push(line), ...options });
      return `${program?.source} ${program?.version}`;
    };

    await use({ machine, answers, requests, lines, resolve });
    server.close().closeAllConnections();
  },
});

function etcdArchive({ cacheDir }: FakeMachine, version: string): Buffer {
  const parent = join(cacheDir, "..");
  const name = `etcd-v${version}-linux-${ARCH}`;
  mkdirSync(join(parent, name));
  for (const [program, label] of Object.entries({ etcd: "Version", etcdctl: "version", etcdutl: "version" })) {
    writeFileSync(join(parent, name, program), `#!/bin/sh\necho "${program} ${label}: ${version}"`);
  }

  return Buffer.from(
    execaSync("tar", ["-cz", "-C", parent, name], { encoding: "buffer", stripFinalNewline: false }).stdout,
  );
}

const cached = ({ cacheDir }: FakeMachine): string[] => (existsSync(cacheDir) ? readdirSync(cacheDir) : []);

test("prefers the release to a build, and downloads it once", async ({ mirror }) => {
  mirror.machine.addGo("1.26.8", VERSION);
  expect([await mirror.resolve(), await mirror.resolve()]).toEqual([`release ${VERSION}`, `release ${VERSION}`]);
  expect(mirror.requests).toEqual([CHECKSUMS, ARCHIVE]);
  expect(mirror.lines).toEqual([`downloading etcd ${VERSION}`]);
  expect(readdirSync(join(mirror.machine.cacheDir, ...cached(mirror.machine))).toSorted()).toEqual([
    "etcd",
    "etcdctl",
    "etcdutl",
    "programs.json",
  ]);
});

test("follows a redirect", async ({ mirror }) => {
  mirror.answers.set("/asset", mirror.answers.get(ARCHIVE) ?? "");
  mirror.answers.set(ARCHIVE, (response) => response.writeHead(302, { location: "/asset" }).end());
  expect(await mirror.resolve()).toBe(`release ${VERSION}`);
});

test("verifies a plain binary against a file with only its digest", async ({ mirror }) => {
  const path = `/dl.k8s.io/release/v1.35.0/bin/linux/${ARCH}/kubectl`;
  const script = "#!/bin/sh\necho Client Version: v1.35.0";
  mirror.answers.set(path, script).set(`${path}.sha256`, hash("sha256", script));
  expect(await mirror.resolve("kubectl@1.35.0")).toBe("release 1.35.0");
});

describe("wrong checksums", () => {
  test("fails instead of building if the published digest differs", async ({ mirror }) => {
    mirror.machine.addGo("1.26.8", VERSION);
    mirror.answers.set(ARCHIVE, "something else");
    await expect(mirror.resolve()).rejects.toThrow(`has the sha256 ${hash("sha256", "something else")}, not`);
    expect(cached(mirror.machine)).toEqual([]);
  });

  test("fails if the pinned digest differs, although the published one matches", async ({ mirror }) => {
    mirror.machine.addGo("1.26.8");
    const archive = etcdArchive(mirror.machine, PINNED_VERSION);
    const name = archiveOf(PINNED_VERSION);
    mirror.answers.set(`${releaseOf(PINNED_VERSION)}/${name}`, archive);
    mirror.answers.set(`${releaseOf(PINNED_VERSION)}/SHA256SUMS`, `${hash("sha256", archive)}  ${name}\n`);
    await expect(mirror.resolve("etcd")).rejects.toThrow(/has the sha256 \w+, not/);
    expect(cached(mirror.machine)).toEqual([]);
  });
});

const cutOff = (response: ServerResponse): void =>
  void response.writeHead(200, { "content-length": 1000 }).write("the start", () => response.destroy());

test.for<readonly [string, string, Answer, string]>([
  ["an error of the server", ARCHIVE, (response) => response.writeHead(503).end(), "HTTP 503"],
  ["a connection that breaks", ARCHIVE, cutOff, "cannot download"],
  ["a login page in place of the checksums", CHECKSUMS, "<html>Sign in</html>", "lists no etcd-"],
  ["endless redirects", ARCHIVE, (response) => response.writeHead(302, { location: ARCHIVE }).end(), "redirects"],
])("discards the download and builds etcd after %s", async ([, path, answer, reason], { mirror }) => {
  mirror.machine.addGo("1.26.8", VERSION);
  mirror.answers.set(path, answer);
  expect(await mirror.resolve()).toBe(`go ${VERSION}`);
  expect(mirror.lines[1]).toContain(reason);
  expect(cached(mirror.machine)).toEqual([expect.stringMatching(/-go1\.26\.8$/)]);

  const { length } = mirror.requests;
  await mirror.resolve();
  expect(mirror.requests).toHaveLength(length);
});

test("waits for a slow mirror, and says so", async ({ mirror }) => {
  const checksums = mirror.answers.get(CHECKSUMS);
  const hasWaited = Promise.withResolvers<void>();
  mirror.answers.set(CHECKSUMS, (response) => void hasWaited.promise.then(() => response.end(checksums)));

  const statuses: string[] = [];
  const status = (line: string): void => {
    if (statuses.push(line) === 2) hasWaited.resolve();
  };

  expect(await mirror.resolve(undefined, { status })).toBe(`release ${VERSION}`);
  expect(statuses[0]).toContain("waiting for an answer");
});

test("tries again after a connection that breaks", async ({ mirror }) => {
  const archive = mirror.answers.get(ARCHIVE) ?? "";
  mirror.answers.set(ARCHIVE, (response) => {
    mirror.answers.set(ARCHIVE, archive);
    cutOff(response);
  });

  expect(await mirror.resolve()).toBe(`release ${VERSION}`);
});

test("gives up on a mirror that never answers, and does not ask it again", async ({ mirror }) => {
  mirror.answers.set(CHECKSUMS, (response) => response.destroy());
  await expect(mirror.resolve()).rejects.toThrow("cannot download");
  await expect(mirror.resolve("kind")).rejects.toThrow("DRILLBOOK_DOWNLOAD_MIRROR");
  expect(mirror.requests).toEqual([CHECKSUMS, CHECKSUMS, CHECKSUMS]);
});

test("shows a download's status, and leaves nothing behind on Ctrl-C", async ({ mirror }) => {
  mirror.answers.set(ARCHIVE, (response) => response.writeHead(200, { "content-length": 5e6 }).write("the start"));
  const interrupt = new AbortController();
  const status = (line: string): void => interrupt.abort(line);
  await expect(mirror.resolve(undefined, { signal: interrupt.signal, status })).rejects.toMatchObject({
    code: "interrupted",
  });
  expect([interrupt.signal.reason, mirror.lines.length, cached(mirror.machine)]).toEqual(["  0 of 5 MB", 1, []]);
});

baseTest.for(PROGRAM_GROUPS.filter(({ release }) => release?.sha256))(
  "pins a digest for the default version of $name",
  (group) => {
    expect(group.release?.sha256?.[readPins(group, localHost()).version]?.amd64).toMatch(/^[0-9a-f]{64}$/);
  },
);
