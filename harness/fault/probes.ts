/** Shared probes. They use /proc and their own connections, never the injector's (law 3). */
import { lstatSync } from "node:fs";
import { readdir, readFile } from "node:fs/promises";
import { get } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { formatMs } from "../core/index.ts";
import type { Attempt, ClusterNode } from "../system/index.ts";
import type { Observation, Probe, ProbeContext } from "./define-fault.ts";

const POLL_MS = 50;

/** Retries after the injection until the symptom appears or time runs out. Probes once before it. */
export async function eventually(
  { run, when }: ProbeContext,
  withinMs: number,
  probe: () => Promise<Observation>,
): Promise<Observation> {
  for (const untilMs = run.clock.nowMs() + (when === "after" ? withinMs : 0); ;) {
    const observation = await probe();
    if (observation.seen === true || run.clock.nowMs() >= untilMs) return observation;
    await run.clock.sleep(POLL_MS, run.signal);
  }
}

/** Outside the workload's keys, because a probe's write without quorum may commit later. */
export const PROBE_KEY = "drillbook/witness/write";

/** A healthy member answers within some milliseconds. */
export const ANSWERS_WITHIN_MS = 1000;

/** Seen when the member is reached and does not acknowledge a write. */
export async function noWriteThrough(
  { name }: ClusterNode,
  { cluster, run, when }: ProbeContext,
  what = "a write",
): Promise<Observation> {
  await using client = cluster.openClient(name, { timeoutMs: ANSWERS_WITHIN_MS });
  return notAcknowledged(await client.put(PROBE_KEY, `${run.runId}/${when}`), what);
}

/** True if a reachable member did not acknowledge. An unreachable one proves nothing about quorum. */
export function notAcknowledged({ outcome, reason }: Attempt, what: string): Observation {
  if (outcome === "acknowledged") return { seen: false, detail: `${what} was acknowledged` };
  if (outcome === "refused") return { seen: null, detail: `${what} did not reach the member (${reason ?? ""})` };
  const within = formatMs(ANSWERS_WITHIN_MS);
  return { seen: true, detail: `${what} was not acknowledged within ${within} (${reason ?? ""})` };
}

/**
 * The member's process state from proc(5), e.g. `T` for stopped. Null if it is not running.
 * @throws if /proc lists no processes.
 */
async function processState({ mark }: ClusterNode): Promise<string | null> {
  for (const pid of (await readdir("/proc")).filter((name) => /^\d+$/.test(name))) {
    // The process may exit during the scan.
    const [command, group] = await Promise.all(
      ["cmdline", "cgroup"].map(async (file) => readFile(`/proc/${pid}/${file}`, "utf8").catch(() => "")),
    );
    if (command?.split("\0").includes(mark) !== true && group?.trimEnd().endsWith(mark) !== true) continue;
    const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => null);
    // The parenthesized program name may contain any character.
    const state = stat?.slice(stat.lastIndexOf(")") + 2, stat.lastIndexOf(")") + 3) ?? null;
    if (state !== null && state !== "Z") return state;
  }
  return null;
}

/** Seen when the member has no process. */
export async function processGone(node: ClusterNode): Promise<Observation> {
  const state = await processState(node);
  if (state === null) return { seen: true, detail: `no process of ${node.name} is there` };
  return { seen: false, detail: `the process of ${node.name} runs (${state})` };
}

/** Seen when the processes of all of them are gone, or stopped by a signal. */
const processesAre =
  (wanted: "T" | null): Probe<{ readonly nodes: readonly ClusterNode[] }> =>
  async ({ nodes }) => {
    const states = await Promise.all(nodes.map(processState));
    const words = (state: string | null | undefined): string => {
      if (state === null || state === undefined) return "no process is there";
      return state === "T" ? "its process is stopped by a signal" : `its process is in the state ${state}`;
    };
    return {
      seen: states.every((state) => state === wanted),
      detail: nodes.map(({ name }, index) => `${name}: ${words(states[index])}`).join(", "),
    };
  };
export const processesGone: Probe<{ readonly nodes: readonly ClusterNode[] }> = processesAre(null);
export const processesPaused: Probe<{ readonly nodes: readonly ClusterNode[] }> = processesAre("T");

/** Throws on other errors, since unreadable does not mean missing. */
export function isThere(path: string): boolean {
  try {
    lstatSync(path);
    return true;
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return false;
    throw error;
  }
}

/** 500 ms was too short for a new container on a loaded host. */
const CONNECT_WITHIN_MS = 2000;

/** Whether the port accepts a connection. Null if undecided at the timeout. */
export async function acceptsConnection(url: string): Promise<boolean | null> {
  const { hostname, port } = new URL(url);
  const { promise, resolve } = Promise.withResolvers<boolean | null>();
  const socket = connect({ host: hostname, port: Number(port), timeout: CONNECT_WITHIN_MS });
  socket.once("connect", () => resolve(true));
  socket.once("timeout", () => resolve(null));
  socket.once("error", (error: NodeJS.ErrnoException) => resolve(error.code === "ECONNREFUSED" ? false : null));
  return promise.finally(() => socket.destroy());
}

/** No member accepts client or peer connections. */
export const NOBODY_LISTENS: Readonly<Record<string, Probe<{ readonly nodes: readonly ClusterNode[] }>>> = {
  "nobody-listens-for-clients": async ({ nodes }) => nobodyAt(nodes.map(({ clientUrl }) => clientUrl)),
  "nobody-listens-for-peers": async ({ nodes }) => nobodyAt(nodes.map(({ peerUrl }) => peerUrl)),
};

async function nobodyAt(urls: readonly string[]): Promise<Observation> {
  const taken = await Promise.all(urls.map(acceptsConnection));
  const listening = urls.filter((_url, index) => taken[index] === true);
  const silent = urls.filter((_url, index) => taken[index] === null);
  if (listening.length > 0) return { seen: false, detail: `a connection was taken at ${listening.join(", ")}` };
  if (silent.length > 0) return { seen: null, detail: `neither taken nor refused at ${silent.join(", ")}` };
  return { seen: true, detail: `connections were refused at ${urls.join(", ")}` };
}

/** Includes stopped containers and intermediate images (https://docs.docker.com/reference/api/engine). */
const LISTS = { containers: "/containers/json?all=true", images: "/images/json?all=true" } as const;

/** A busy engine lists a handful of things within some ten milliseconds. */
const LISTS_WITHIN_MS = 5000;

/**
 * Whether the node's Docker engine lists none of these; unknown without an engine. Uses the socket, since the injector uses the
 * CLI.
 * @throws on a timeout or an API error.
 */
export async function engineListsNone({ machine, name }: ClusterNode, what: keyof typeof LISTS): Promise<Observation> {
  const [, socketPath] = /^unix:\/\/(.+)$/.exec(machine.engine()?.host ?? "") ?? [];
  if (socketPath === undefined) return { seen: null, detail: `${name} has no engine that can be asked at a socket` };
  const { promise, reject, resolve } = Promise.withResolvers<string>();
  const request = get({ socketPath, path: LISTS[what], signal: AbortSignal.timeout(LISTS_WITHIN_MS) }, (response) => {
    text(response).then((said) => {
      if (response.statusCode === 200) resolve(said);
      else reject(new Error(`the engine answered ${response.statusCode}: ${said}`));
    }, reject);
  });
  request.once("error", reject);
  const listed: unknown = JSON.parse(await promise);
  if (!Array.isArray(listed)) return { seen: null, detail: `the engine of ${name} does not answer with a list` };
  return { seen: listed.length === 0, detail: `the engine of ${name} lists ${listed.length} ${what}` };
}
