/** Downloads a project's official release and verifies its checksum. */
import { createWriteStream, globSync, mkdirSync, renameSync, rmSync, chmodSync } from "node:fs";
import { basename, join } from "node:path";
import { pipeline } from "node:stream/promises";
import type { Dispatcher } from "undici";
import { DrillError, fileHash, messageOf } from "../core/index.ts";
import { lookupToObtain, readCachedPrograms, type CacheEntry } from "./cache.ts";
import { outputOf, runCommand } from "./command.ts";
import { httpGet, UnreachableError } from "./download.ts";
import type {
  Lookup,
  ObtainOptions,
  OfficialRelease,
  ProgramGroup,
  ProgramSpec,
  ReleaseArch,
  ToolHost,
} from "./program.ts";
import { readPins } from "./source-go.ts";

/** Names a mirror. `https://github.com/PATH` is then downloaded from `MIRROR/github.com/PATH`. */
export const MIRROR_VARIABLE = "DRILLBOOK_DOWNLOAD_MIRROR";

/** How long the first answer may take. Without a network, Drillbook waits this long once and then looks elsewhere. */
const FIRST_ANSWER_TIMEOUT_MS = 2_500;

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

  const { release } = group;
  const arch = ARCH_BY_NODE_ARCH[process.arch];
  if (release === undefined || arch === undefined || process.platform !== "linux") {
    return { kind: "absent", reason: "there is none for this platform", remedy: "use Linux on x86-64 or arm64" };
  }

  const offlineReason = offlineReasons.get(mirrorOf(host));
  if (isOfficial && offlineReason !== undefined) {
    return { kind: "absent", reason: offlineReason, remedy: `connect to the internet, or set ${MIRROR_VARIABLE}` };
  }

  return lookupToObtain(entry, `download ${group.name} ${version}`, async (folder, options) => {
    options.progress(`downloading ${group.name} ${version.slice(0, 16)}`);

    const programsByUrl = Map.groupBy(group.programs, (program) => release.url(version, arch, program.name));
    for (const [url, specs] of programsByUrl) {
      const scratch = join(folder, "download");
      mkdirSync(scratch);

      const file = join(scratch, basename(url));
      const digest = release.sha256?.[version]?.[arch] ?? (await publishedDigest(entry, release, url, options));
      await download(host, url, file, options);
      await verifyDigest(url, file, digest);

      if (isArchive(url)) {
        const result = await runCommand(host, "tar", ["-xzf", file, "-C", scratch, "--no-same-owner"], options);
        outputOf(`tar -xzf ${basename(file)}`, result);
      }

      for (const program of specs) {
        const target = join(folder, program.name);
        renameSync(isArchive(url) ? findUnpacked(url, scratch, program) : file, target);
        chmodSync(target, 0o755);
      }

      rmSync(scratch, { recursive: true });
    }
  });
}

function isArchive(url: string): boolean {
  return url.endsWith(".tar.gz");
}

function findUnpacked(url: string, folder: string, { name }: ProgramSpec): string {
  const [path] = globSync(`{,*/}${name}`, { cwd: folder });
  if (path === undefined) {
    throw new DrillError("environment", "programs", `${url} has no ${name}`);
  }

  return join(folder, path);
}

async function verifyDigest(url: string, file: string, expected: string): Promise<void> {
  const actual = await fileHash(file);
  if (actual !== expected) {
    const message = `${url} has the sha256 ${actual}, not ${expected}. It was deleted. Check your proxy or mirror.`;
    throw new ChecksumError("environment", "programs", message);
  }
}

/** Reads a file's digest from a list in the format of sha256sum(1), or from a file that holds only the digest. */
async function publishedDigest(
  { machine, version }: Required<CacheEntry>,
  release: OfficialRelease,
  url: string,
  { signal }: ObtainOptions,
): Promise<string> {
  const listUrl = release.checksumsUrl(url, version);
  const list = await get(machine, listUrl, signal, async ({ body }) => body.text());

  for (const [, digest = "", file = url] of list.matchAll(/^([0-9a-f]{64})(?: [ *]?(\S+))?\s*?$/gm)) {
    if (basename(file) === basename(url)) return digest;
  }

  throw new DrillError("environment", "programs", `${listUrl} lists no ${basename(url)}`);
}

async function download(host: ToolHost, url: string, file: string, options: ObtainOptions): Promise<void> {
  await get(host, url, options.signal, async (response) => {
    const output = createWriteStream(file);
    const megabytes = (bytes: unknown): string => (Number(bytes) / 1e6).toFixed(0);
    const { "content-length": totalBytes } = response.headers;
    const total = totalBytes === undefined ? "" : ` of ${megabytes(totalBytes)}`;

    using _timer = setInterval(() => options.status?.(`  ${megabytes(output.bytesWritten)}${total} MB`), 1000);
    await pipeline(response.body, output);
  });
}

/**
 * Requests `url`, from the mirror if there is one, and passes the response to `read`.
 * @throws DrillError `environment` if the request or `read` fails; `interrupted` when the signal aborts.
 */
async function get<T>(
  host: ToolHost,
  url: string,
  signal: AbortSignal | undefined,
  read: (response: Dispatcher.ResponseData) => Promise<T>,
): Promise<T> {
  const mirror = mirrorOf(host);
  const address = mirror === "" ? url : url.replace("https:/", () => mirror);
  const options = { environment: host.environment, firstAnswerTimeoutMs: FIRST_ANSWER_TIMEOUT_MS, signal };

  try {
    return await httpGet(address, options, read);
  } catch (cause) {
    if (signal?.aborted === true) throw new DrillError("interrupted", "programs", `Stopped while downloading ${url}.`);
    const message = `cannot download ${url} (${messageOf(cause)})`;
    if (cause instanceof UnreachableError) offlineReasons.set(mirror, message);
    throw new DrillError("environment", "programs", message, { cause });
  }
}

function mirrorOf({ environment }: ToolHost): string {
  return environment[MIRROR_VARIABLE]?.replace(/\/+$/, "") ?? "";
}
