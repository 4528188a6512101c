/** Symptom probes that several faults share. They use /proc and their own connections to confirm a fault independently. */
import { get, type IncomingMessage } from "node:http";
import { get as getOverTls } from "node:https";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { formatMs, hostNameOf, tryOr, waitUntil } from "../../core/index.ts";
import { openRelay, processState } from "../../sandbox/machine/index.ts";
import { currentUrl, dataDirsOf, initialMembersOf, type Attempt, type ClusterNode } from "../../sandbox/store/index.ts";
import type { FaultPlatform, Observation, Probe, ProbeContext, Targets } from "./fault.ts";
import { leavesMinority } from "./targets.ts";
import { hitsWorkers } from "./workers.ts";

/** Anything but a boolean or an observation proves nothing. */
export function toObservation(result: Observation | boolean): Observation {
  if (typeof result === "boolean") return { seen: result, detail: result ? "present" : "absent" };

  const isValid = [true, false, null].includes(result?.seen) && typeof result.detail === "string";
  if (!isValid) return { seen: null, detail: "the probe returned no boolean" };

  return { seen: result.seen, detail: result.detail };
}

/** Checks for a symptom once before the fault. After the fault, repeats the check until it appears or time runs out. */
export async function eventually(
  { run, when }: ProbeContext,
  withinMs: number,
  probe: () => Promise<Observation | boolean>,
): Promise<Observation> {
  let lastResult: Observation = { seen: null, detail: "" };
  const timeoutMs = when === "before" ? 0 : withinMs;

  await waitUntil(run, timeoutMs, async () => {
    lastResult = toObservation(await probe());
    return lastResult.seen === true;
  });

  return lastResult;
}

/**
 * Probes every node that the fault hits. True if all show the symptom, false if any does not, else null. If you use it
 * as a fault's `damage` probe, one affected node is enough to make it true after the recovery.
 */
export function onEveryNode(
  probe: (node: ClusterNode, context: ProbeContext) => Promise<Observation | boolean>,
): Probe {
  return async ({ nodes }, context) => {
    const observations = await Promise.all(nodes.map(async (node) => toObservation(await probe(node, context))));
    const results = new Set(observations.map(({ seen }) => seen));
    const detail = nodes
      .map(({ name }, index) => `${hostNameOf(context.run, name)}: ${observations[index]?.detail}`)
      .join(", ");

    // One node with this result decides for all.
    const decisive = context.when === "recovered";
    if (results.has(decisive)) return { seen: decisive, detail };

    return { seen: results.has(null) ? null : !decisive, detail };
  };
}

/** The key that probes write. It is separate from the workload's keys, because a write without quorum may commit later. */
export const PROBE_KEY = "drillbook/witness/write";

/** The timeout for a probe's request. A healthy member answers within milliseconds. */
export const REPLY_TIMEOUT_MS = 1000;

/** Before the fault a late reply is no symptom, and a busy host can delay one for seconds. */
export const replyTimeoutOf = (when: ProbeContext["when"]): { readonly timeoutMs: number } => ({
  timeoutMs: when === "before" ? 10 * REPLY_TIMEOUT_MS : REPLY_TIMEOUT_MS,
});

/** Checks that the member is reachable but does not acknowledge a write. */
export async function rejectsWrites({ name }: ClusterNode, { cluster, run, when }: ProbeContext): Promise<Observation> {
  await using client = cluster.openClient(name, { ...replyTimeoutOf(when), resendsAfterCollision: true });
  const attempt = await client.put(PROBE_KEY, `${run.runId}/${when}`);

  return observeNotAcknowledged(attempt, `a write through ${hostNameOf(run, name)}`);
}

/** Checks for quorum loss: the first member that is not a target must be reachable, but fail to acknowledge a write. */
export const othersAcknowledgeNoWrite: Probe = async ({ nodes }, context) => {
  const unharmed = initialMembersOf(context.cluster).find((node) => !nodes.includes(node));
  return unharmed === undefined ? { seen: null, detail: "there is no other member" } : rejectsWrites(unharmed, context);
};

/** Checks that a request reached the member but was not acknowledged. An unreachable member says nothing about quorum. */
export function observeNotAcknowledged({ outcome, reason }: Attempt, requestLabel: string): Observation {
  if (outcome === "acknowledged") return { seen: false, detail: `${requestLabel} was acknowledged` };
  if (outcome === "refused") {
    return { seen: null, detail: `${requestLabel} did not reach the member (${reason ?? ""})` };
  }

  const limitText = formatMs(REPLY_TIMEOUT_MS);
  return { seen: true, detail: `${requestLabel} was not acknowledged within ${limitText} (${reason ?? ""})` };
}

const processStateProbe = (expectedState: "T" | null): Probe =>
  // A process acts on a signal only when it next gets the processor.
  onEveryNode(async (node, context) =>
    eventually(context, REPLY_TIMEOUT_MS, async () => {
      const state = await processState(node.processTag);
      return { seen: state === expectedState, detail: state === null ? "no process" : `process state ${state}` };
    }),
  );
/** Checks that none of the members that the fault hits is running. */
export const processesGone = processStateProbe(null);
/** Checks that the process of every member that the fault hits is stopped by a signal. */
export const processesPaused = processStateProbe("T");

/** Checks that the data directory of every member that the fault hits is gone or empty. */
export const dataDirectoriesGone = onEveryNode(probeDataDirectory);

export async function probeDataDirectory(node: ClusterNode): Promise<Observation> {
  const { disk } = node.machine;
  const directories = dataDirsOf(node);

  const withData = directories.find((directory) => disk.exists(directory) && disk.list(directory).length > 0);
  if (withData !== undefined) return { seen: false, detail: `${withData} exists` };

  const states = directories.map((directory) => `${directory} is ${disk.exists(directory) ? "empty" : "gone"}`);
  return { seen: true, detail: states.join(", ") };
}

/** The connect timeout. A new container on a loaded host can need more than 500 ms. */
const CONNECT_TIMEOUT_MS = 2000;

/** Whether the port accepts a connection. Null on a timeout or any error other than ECONNREFUSED. */
async function acceptsConnection(url: string): Promise<boolean | null> {
  const { hostname, port } = new URL(currentUrl(url));
  const { promise, resolve } = Promise.withResolvers<boolean | null>();
  const socket = connect({ host: hostname, port: Number(port), timeout: CONNECT_TIMEOUT_MS });

  socket.once("connect", () => resolve(true));
  socket.once("timeout", () => resolve(null));
  socket.once("error", (error: NodeJS.ErrnoException) => resolve(error.code === "ECONNREFUSED" ? false : null));

  return promise.finally(() => socket.destroy());
}

/** A member without peers may listen only on its machine's loopback, as a lone MicroK8s node does. */
async function acceptsConnectionAnywhere({ machine }: ClusterNode, url: string): Promise<boolean | null> {
  const isAccepted = await acceptsConnection(url);
  const networkPrefix = tryOr(() => machine.networkPrefix?.(), undefined);
  if (isAccepted !== false || networkPrefix === undefined) return isAccepted;

  using relay = await openRelay(networkPrefix, { host: "127.0.0.1", port: Number(new URL(url).port) });
  return (await relay.close()).wasConnected;
}

/** Returns a check that every member that the fault hits refuses connections at its client URL, peer URL, or both. */
export function refusesConnections(...urlFields: readonly ("clientUrl" | "peerUrl")[]): Probe {
  return onEveryNode(async (node) => {
    const acceptedPerUrl = await Promise.all(urlFields.map(async (url) => acceptsConnectionAnywhere(node, node[url])));
    if (acceptedPerUrl.includes(true)) return { seen: false, detail: "connection accepted" };
    if (acceptedPerUrl.includes(null)) return { seen: null, detail: "no answer" };

    return { seen: true, detail: "connection refused" };
  });
}

/** Returns a check for each of a member's own ports: that every member that the fault hits refuses connections there. */
export function closedPortSymptoms({ features }: Pick<FaultPlatform, "features">): Readonly<Record<string, Probe>> {
  const ofPeers = { "peer-port-closed": refusesConnections("peerUrl") };

  // kine has no port for clients. Theirs belongs to the API server, which runs on.
  const isKine = features.includes("dqlite") && !features.includes("keys");
  return isKine ? ofPeers : { "client-port-closed": refusesConnections("clientUrl"), ...ofPeers };
}

/** Docker API paths that list all containers and all images (https://docs.docker.com/reference/api/engine). */
const PATHS = { containers: "/containers/json?all=true", images: "/images/json?all=true" } as const;

/** The timeout for a Docker API call. Even a busy engine responds in tens of milliseconds. */
const DOCKER_API_TIMEOUT_MS = 5000;

/**
 * Checks that the node's Docker engine lists no containers, or no images. It calls the API directly, to be independent
 * of the CLI that the fault uses. The result is unknown if the node has no engine.
 * @throws on a timeout or an API error.
 */
export async function probeDockerEmpty(node: ClusterNode, kind: "containers" | "images"): Promise<Observation> {
  const [, socketPath] = /^unix:\/\/(.+)$/.exec(node.machine.engine()?.host ?? "") ?? [];
  if (socketPath === undefined) return { seen: null, detail: "there is no Docker socket" };

  const request = get({ socketPath, path: PATHS[kind], signal: AbortSignal.timeout(DOCKER_API_TIMEOUT_MS) });
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    request.on("response", resolve).on("error", reject),
  );

  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(`the engine answered ${response.statusCode}: ${body}`);

  const items: unknown = JSON.parse(body);
  if (!Array.isArray(items)) return { seen: null, detail: "the engine does not answer with a list" };

  return { seen: items.length === 0, detail: `the engine lists ${items.length} ${kind}` };
}

const KUBELET_PORT = 10_250;

/** Any reply counts, and nothing secret is sent. A mere connection would not do: a frozen machine still accepts it. */
const kubeletsDoNotAnswer = onEveryNode(async ({ address }, { when }) => {
  const signal = AbortSignal.timeout(replyTimeoutOf(when).timeoutMs);
  const request = getOverTls({ host: address, port: KUBELET_PORT, agent: false, rejectUnauthorized: false, signal });

  const { promise, resolve } = Promise.withResolvers<Observation>();
  request.on("response", () => resolve({ seen: false, detail: "the kubelet answers" }));
  request.on("error", ({ message }) => resolve({ seen: true, detail: `the kubelet does not answer (${message})` }));

  return promise.finally(() => request.destroy());
});

/** Checks that the targets do not respond and, if too few members remain, that those acknowledge no write. */
export function outageSymptoms(targets: Targets, platform: FaultPlatform): Readonly<Record<string, Probe>> {
  if (hitsWorkers(targets, platform)) return { "kubelets-do-not-answer": kubeletsDoNotAnswer };

  return {
    "targets-do-not-answer": onEveryNode(async ({ name }, { cluster, when }) => {
      const { answered, reason } = await cluster.status(name, replyTimeoutOf(when));
      return { seen: !answered, detail: answered ? "answers" : `does not answer (${reason ?? ""})` };
    }),
    ...minoritySymptoms(targets, platform),
  };
}

/** Checks that the remaining members acknowledge no write, if they are too few for a quorum. */
export function minoritySymptoms(targets: Targets, platform: FaultPlatform): Readonly<Record<string, Probe>> {
  return leavesMinority(targets, platform) ? { "others-acknowledge-no-write": othersAcknowledgeNoWrite } : {};
}
