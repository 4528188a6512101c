/** Downloads a project's official release and verifies its checksum. */
import { createWriteStream, globSync, mkdirSync, renameSync, rmSync, chmodSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { basename, join } from "node:path";
import { text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { DrillError, fileHash, messageOf } from "../core/index.ts";
import { lookupToObtain, readCachedPrograms, type CacheEntry } from "./cache.ts";
import { outputOf, runCommand } from "./command.ts";
import type { Lookup, ObtainOptions, OfficialRelease, ProgramGroup, ReleaseArch, ToolHost } from "./program.ts";
import { readPins } from "./source-go.ts";

/** Names a mirror. `https://github.com/PATH` is then downloaded from `MIRROR/github.com/PATH`. */
export const MIRROR_VARIABLE = "DRILLBOOK_DOWNLOAD_MIRROR";

/** How long the first answer may take. Without a network, Drillbook waits this long once and then looks elsewhere. */
const FIRST_ANSWER_TIMEOUT_MS = 2_500;
const IDLE_TIMEOUT_MS = 30_000;
const MAX_REDIRECTS = 5;

const ARCH_BY_NODE_ARCH: Readonly<Record<string, ReleaseArch>> = { x64: "amd64", arm64: "arm64" };

/** A download that is not the published file. Unlike a failed download, it stops the search for the program. */
export class ChecksumError extends DrillError {}

/** Why the first request went unanswered, by mirror ("" for none). Later programs then do not wait again. */
const offlineReasons = new Map<string, string>();

export async function lookUpRelease(
  group: ProgramGroup,
  host: ToolHost,
  wantedVersion?: string,
  { isOfficial = true } = {},
): Promise<Lookup> {
  const version = wantedVersion ?? readPins(group, host).version;
  const name = `${group.name}-${version}-release`;
  const entry = { group, machine: host, source: "release", name, version } as const;
  const programs = await readCachedPrograms(entry);
  if (programs !== undefined) return { kind: "ready", programs };
  const [arch, { release }] = [ARCH_BY_NODE_ARCH[process.arch], group];
  if (release === undefined || arch === undefined || process.platform !== "linux")
    return { kind: "absent", reason: "there is none for this platform", remedy: "use Linux on x86-64 or arm64" };
  const offlineReason = offlineReasons.get(mirrorOf(host));
  if (isOfficial && offlineReason !== undefined)
    return { kind: "absent", reason: offlineReason, remedy: `connect to the internet, or set ${MIRROR_VARIABLE}` };
  return lookupToObtain(entry, `download ${group.name} ${version}`, async (folder, options) => {
    options.progress(`downloading ${group.name} ${version.slice(0, 16)}`);
    const programsByUrl = Map.groupBy(group.programs, (program) => release.url(version, arch, program.name));
    for (const [url, specs] of programsByUrl) {
      const scratch = join(folder, "download");
      mkdirSync(scratch);
      const file = join(scratch, basename(url));
      const expected = release.sha256?.[version]?.[arch] ?? (await publishedDigest(entry, release, url, options));
      await download(host, url, file, options);
      const actual = await fileHash(file);
      if (actual !== expected) {
        const message = `${url} has the sha256 ${actual}, not ${expected}. It was deleted. Check your proxy or mirror.`;
        throw new ChecksumError("environment", "programs", message);
      }
      const isArchive = file.endsWith(".tar.gz");
      const tarArgs = ["-xzf", file, "-C", scratch, "--no-same-owner"];
      if (isArchive) outputOf(`tar -xzf ${basename(file)}`, await runCommand(host, "tar", tarArgs, options));
      for (const program of specs) {
        const [path] = isArchive ? globSync(`{,*/}${program.name}`, { cwd: scratch }) : [basename(file)];
        if (path === undefined) throw new DrillError("environment", "programs", `${url} has no ${program.name}`);
        renameSync(join(scratch, path), join(folder, program.name));
        chmodSync(join(folder, program.name), 0o755);
      }
      rmSync(scratch, { recursive: true });
    }
  });
}

/** Reads a file's digest from a list in the format of sha256sum(1), or from a file that holds only the digest. */
async function publishedDigest(
  { machine, version }: Required<CacheEntry>,
  release: OfficialRelease,
  url: string,
  { signal }: ObtainOptions,
): Promise<string> {
  const listUrl = release.checksumsUrl(url, version);
  const rows = [...(await get(machine, listUrl, signal, text)).matchAll(/^([0-9a-f]{64})(?: [ *]?(\S+))?\s*?$/gm)];
  const [, digest] = rows.find(([, , file = url]) => basename(file) === basename(url)) ?? [];
  if (digest === undefined) throw new DrillError("environment", "programs", `${listUrl} lists no ${basename(url)}`);
  return digest;
}

async function download(host: ToolHost, url: string, file: string, options: ObtainOptions): Promise<void> {
  await get(host, url, options.signal, async (response) => {
    const output = createWriteStream(file);
    const megabytes = (bytes: unknown): string => (Number(bytes) / 1e6).toFixed(0);
    const { "content-length": totalBytes } = response.headers;
    const total = totalBytes === undefined ? "" : ` of ${megabytes(totalBytes)}`;
    using _timer = setInterval(() => options.status?.(`  ${megabytes(output.bytesWritten)}${total} MB`), 1000);
    await pipeline(response, output);
  });
}

/**
 * Requests `url` and passes the response to `read`. Uses node:http, because fetch ignores HTTPS_PROXY.
 * @throws DrillError `environment` if the request or `read` fails; `interrupted` when the signal aborts.
 */
async function get<T>(
  host: ToolHost,
  url: string,
  signal: AbortSignal | undefined,
  read: (response: IncomingMessage) => Promise<T>,
): Promise<T> {
  const mirror = mirrorOf(host);
  let hasAnswered = false;
  try {
    let address = new URL(mirror === "" ? url : url.replace("https:/", () => mirror));
    for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      const response = await request(host, address, hasAnswered ? IDLE_TIMEOUT_MS : FIRST_ANSWER_TIMEOUT_MS, signal);
      hasAnswered = true;
      if (response.statusCode === 200) return await read(response);
      response.destroy();
      if (response.headers.location === undefined) throw new Error(`HTTP ${response.statusCode}`);
      const next = new URL(response.headers.location, address);
      if (address.protocol === "https:" && next.protocol !== "https:") throw new Error("redirected away from HTTPS");
      address = next;
    }
    throw new Error("too many redirects");
  } catch (cause) {
    if (signal?.aborted === true) throw new DrillError("interrupted", "programs", `Stopped while downloading ${url}.`);
    const message = `cannot download ${url} (${messageOf(cause)})`;
    if (!hasAnswered) offlineReasons.set(mirror, message);
    throw new DrillError("environment", "programs", message, { cause });
  }
}

async function request(host: ToolHost, url: URL, timeoutMs: number, signal?: AbortSignal): Promise<IncomingMessage> {
  const client = url.protocol === "http:" ? await import("node:http") : await import("node:https");
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  const agent = new client.Agent({ proxyEnv: host.environment });
  const outgoing = client.get(url, { agent, signal }, resolve).on("error", reject);
  const giveUp = (): void => {
    const error = new Error("no answer");
    reject(error);
    outgoing.destroy(error);
  };
  using _timer = setTimeout(giveUp, timeoutMs);
  return (await promise).setTimeout(IDLE_TIMEOUT_MS, giveUp);
}

function mirrorOf({ environment }: ToolHost): string {
  return environment[MIRROR_VARIABLE]?.replace(/\/+$/, "") ?? "";
}
