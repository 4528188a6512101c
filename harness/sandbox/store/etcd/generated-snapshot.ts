/** Writes the generated keys into a temporary etcd once, and caches its database for all later drills. */
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createReadStream, globSync, mkdirSync, renameSync, rmSync, statSync, utimesSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { setTimeout as delay } from "node:timers/promises";
import { createSecureContext } from "node:tls";
import { execa } from "execa";
import { DrillError, formatBytes, messageOf, minorOf, ownFolder, ownFolderPath } from "../../../core/index.ts";
import { privateFolder } from "../../machine/index.ts";
import { openChannel, type Channel } from "./channel.ts";
import { generatedKeyCountFor, GENERATOR_VERSION, writeGeneratedKeys } from "./generated-keys.ts";
import { call } from "./call.ts";
import { HEADER_ONLY_RESPONSE, MEMBER_LIST_RESPONSE, parseReply, RPC } from "./rpc.ts";

const CACHE_FOLDER = "generated-data";
const MAX_CACHE_BYTES = 5e9;

const START_TIMEOUT_MS = 30_000;
const MAX_LOG_LENGTH = 500;
const COMMIT_TIMEOUT_MS = 300_000;
const POLL_EVERY_MS = 100;

interface GenerateOptions {
  readonly etcd: { readonly path: string; readonly version: string };
  readonly progress: (message: string) => void;
  readonly signal: AbortSignal;
}

/**
 * Returns the path of an etcd database of at least this size, and generates it if the cache has no intact one.
 * @throws DrillError `environment` if that fails, for example on a full disk.
 */
export async function generatedSnapshot(gigabytes: number, options: GenerateOptions): Promise<string> {
  const cache = join(ownFolder("cache"), CACHE_FOLDER);
  const keyCount = generatedKeyCountFor(gigabytes);

  // etcd refuses the database of a later minor version.
  const minorVersion = minorOf(options.etcd.version);
  const name = `v${GENERATOR_VERSION}-etcd-${minorVersion}-${keyCount}-keys`;

  const cached = await findInCache(cache, name);
  if (cached !== undefined) return cached;

  options.progress(`generating ${formatBytes(gigabytes * 1e9)} of data (first run only)`);
  mkdirSync(cache, { recursive: true });
  shrinkCache(cache, MAX_CACHE_BYTES - gigabytes * 1e9);

  using folder = privateFolder(cache);
  await writeDatabase(folder.path, keyCount, options);
  return await addToCache(cache, name, join(folder.path, "member/snap/db"));
}

/** Moves the file into the cache. @returns its new path. */
export async function addToCache(cache: string, name: string, file: string): Promise<string> {
  const path = await cachePathOf(cache, name, file);
  renameSync(file, path);
  return path;
}

/** Returns the path of the intact file that was added under this name. Removes the damaged ones. */
export async function findInCache(cache: string, name: string): Promise<string | undefined> {
  for (const fileName of globSync(`${name}*.db`, { cwd: cache })) {
    const path = join(cache, fileName);
    const intactPath = await cachePathOf(cache, name, path).catch(() => undefined);

    if (path === intactPath) {
      utimesSync(path, new Date(), new Date());
      return path;
    }
    rmSync(path, { force: true });
  }
  return undefined;
}

/** The path has a checksum of the name and the contents, so a file that was changed or renamed no longer matches it. */
async function cachePathOf(cache: string, name: string, file: string): Promise<string> {
  const hash = createHash("sha256").update(name);
  await pipeline(createReadStream(file), hash);
  return join(cache, `${name}-${hash.digest("hex")}.db`);
}

/** @returns the paths of the removed files. */
export function clearGeneratedSnapshots(): readonly string[] {
  return shrinkCache(join(ownFolderPath("cache"), CACHE_FOLDER), 0);
}

/** Keeps the most recently used snapshots that fit. @returns the paths of the others. */
export function shrinkCache(cache: string, maxBytes: number): readonly string[] {
  const paths = globSync("*.db", { cwd: cache }).map((name) => join(cache, name));
  const files = paths.map((path) => ({ path, stats: statSync(path) }));
  files.sort((a, b) => b.stats.mtimeMs - a.stats.mtimeMs);

  const removed: string[] = [];
  let totalBytes = 0;
  for (const { path, stats } of files) {
    totalBytes += stats.size;
    if (totalBytes <= maxBytes) continue;

    rmSync(path, { force: true });
    removed.push(path);
  }
  return removed;
}

async function writeDatabase(dataDir: string, keyCount: number, { etcd, signal }: GenerateOptions): Promise<void> {
  const name = randomUUID();
  const clientUrl = `http://127.0.0.1:${await findFreePort()}`;
  const flags = [
    `--name=${name}`,
    `--data-dir=${dataDir}`,
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    "--listen-peer-urls=http://127.0.0.1:0",
    `--quota-backend-bytes=${2 ** 40}`,
    // Lets etcd delete its old WAL segments.
    "--snapshot-count=500",
    "--log-level=error",
  ];

  // The server also ends if this process is killed.
  const command = ["--pdeathsig=KILL", etcd.path, ...flags];
  const env = { PATH: process.env["PATH"] };
  const server = execa("setpriv", command, { cancelSignal: signal, extendEnv: false, env, reject: false });

  try {
    using channel = openChannel({ clientUrl, credentials: createSecureContext() });
    await waitForMember(channel, name, signal);
    await writeGeneratedKeys(channel, keyCount);

    // A physical compaction returns once etcd has committed all earlier writes to the file. This one removes nothing.
    await call(channel, RPC.compact, { revision: 1, physical: true }, HEADER_ONLY_RESPONSE, COMMIT_TIMEOUT_MS);
  } catch (error) {
    signal.throwIfAborted();
    server.kill("SIGKILL");

    const log = (await server).stderr.slice(0, MAX_LOG_LENGTH);
    throw new DrillError(
      "environment",
      "generate data",
      `Cannot generate data in ${dataDir}: ${messageOf(error)}. ${log}`,
    );
  } finally {
    server.kill();
    await server;
  }
}

async function findFreePort(): Promise<number> {
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

/** The name proves that no other etcd has taken the port in the meantime. */
async function waitForMember(channel: Channel, name: string, signal: AbortSignal): Promise<void> {
  const deadline = AbortSignal.timeout(START_TIMEOUT_MS);

  while (!deadline.aborted) {
    const reply = await channel.call(RPC.memberList, { linearizable: true }, START_TIMEOUT_MS);
    if (parseReply(MEMBER_LIST_RESPONSE, reply)?.members[0]?.name === name) return;

    await delay(POLL_EVERY_MS, undefined, { signal });
  }
  throw new Error("etcd did not start");
}
