/**
 * Lets a fresh learner join, compares its keys with a member's, and removes it. A new member gets its data from the
 * leader's log and snapshot, and not from the database that clients read, so the two can differ.
 */
import { z } from "zod";
import { formatMs, isLoopbackUrl, waitUntil, type RunContext } from "../../../core/index.ts";
import { effectiveSettings, type Item, type KeyComparison } from "../../../ledger/index.ts";
import { configFileOf } from "../../machine/index.ts";
import { currentUrl } from "../moved-hosts.ts";
import type { NewMemberOptions } from "../store.ts";
import { call } from "./call.ts";
import type { Channel, Message, Rpc } from "./channel.ts";
import { listRange } from "./contents.ts";
import { learnerInvocation, type Invocation } from "./learner-command.ts";
import { reservePlace, startLearnerProcess, type LearnerProcess } from "./learner-process.ts";
import { HEADER_ONLY_RESPONSE, MEMBER_LIST_RESPONSE, parseReply, RANGE_RESPONSE, RPC } from "./rpc.ts";
import { prefixRange } from "./status.ts";

const LEARNER_NAME = "drillbook-learner";
const POLL_EVERY_MS = 50;
const POLL_TIMEOUT_MS = 1000;
/** gRPC's code for "unhealthy cluster", which etcd answers for 5 s after a member has connected. */
const UNAVAILABLE = 14;

/** After it has installed a small snapshot, a learner answers in a tenth of this time, or else only after 7 s. */
const SILENT_AFTER_SNAPSHOT_MS = 200;
/** With more data, a learner is silent because it builds its index, and a restart would begin that again. */
const MAX_BYTES_FOR_RESTART = 16e6;

const MEMBER_ADD_RESPONSE = z.object({ member: z.object({ ID: z.string() }) });

/** How the harness reaches the member, and a learner on the same machine. */
interface Connections {
  readonly clientUrl: string;
  readonly openChannel: (clientUrl: string) => Channel;
  readonly run: RunContext;
}

/**
 * A new member serves no client until it has applied its own announcement. If the leader's snapshot already holds that
 * entry, the member repeats it only after 7 s (server/etcdserver/server.go, publishV3), or when it is restarted.
 * @throws if the learner cannot be added, does not catch up in time, or cannot be read or removed.
 */
export async function compareWithLearner(options: NewMemberOptions, connections: Connections): Promise<KeyComparison> {
  const statuses = await options.statuses();
  const mayRestart = statuses.every(({ dataBytes = 0 }) => dataBytes <= MAX_BYTES_FOR_RESTART);

  try {
    return await tryLearner({ ...options, mayRestart }, connections);
  } catch (error) {
    if (!(error instanceof RestartError)) throw error;

    // The restart was our idea, so only a learner that is left alone shows that none can join.
    return tryLearner({ ...options, mayRestart: false }, connections);
  }
}

/** The learner did not answer after its restart. */
class RestartError extends Error {}

async function tryLearner(
  options: NewMemberOptions & Pick<MarkerWait, "mayRestart">,
  connections: Connections,
): Promise<KeyComparison> {
  const { mayRestart, node, start, withinMs } = options;
  const { openChannel, run } = connections;

  using member = openChannel(connections.clientUrl);
  const memberInvocation = { ...start, configuration: configFileOf(start)?.text };
  await replaceDefaultPeerUrl(member, memberInvocation);

  const { header } = await call(member, RPC.put, { key: markerKeyOf(run) }, HEADER_ONLY_RESPONSE);
  const { members } = await call(member, RPC.memberList, { linearizable: true }, MEMBER_LIST_RESPONSE);
  const ownPeerUrl = members.find(({ ID }) => ID === header.member_id)?.peerURLs[0] ?? node.peerUrl;

  // The member's certificates are valid for the hosts in its own URLs.
  await using place = await reservePlace(node.machine, run);
  const peerUrl = withPort(ownPeerUrl, place.peerPort);
  const clientUrl = withPort(connections.clientUrl, place.clientPort);

  const addRequest = { peerURLs: [peerUrl], isLearner: true };
  const added = await changeMembers(member, RPC.memberAdd, addRequest, MEMBER_ADD_RESPONSE, { run, withinMs });
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(async () => {
    await changeMembers(member, RPC.memberRemove, added.member, HEADER_ONLY_RESPONSE, { run, withinMs });
  });
  await awaitListedByAll(added.member.ID, options, run);

  const { directory } = place;
  const otherPeerUrls = members.map(({ peerURLs }) => peerURLs);
  const identity = { name: LEARNER_NAME, directory, clientUrl: currentUrl(clientUrl), peerUrl, otherPeerUrls };
  const invocation = learnerInvocation(memberInvocation, identity);
  const processOptions = { invocation, directory, workingDir: start.workingDir, timeoutMs: 3 * withinMs };
  using learner = openChannel(clientUrl);

  let process = cleanup.use(await startLearnerProcess(node.machine, processOptions));
  let revisionOnLearner = await awaitMarker(learner, process, { mayRestart, run, withinMs });

  if (revisionOnLearner === undefined) {
    await process[Symbol.asyncDispose]();
    process = cleanup.use(await startLearnerProcess(node.machine, processOptions));
    revisionOnLearner = await awaitMarker(learner, process, { mayRestart: false, run, withinMs }).catch(
      () => undefined,
    );
  }
  run.signal.throwIfAborted();
  if (revisionOnLearner === undefined) throw new RestartError();

  // Other clients may still write. Each side is read at its own revision of the marker, since those can differ.
  const [expected, found] = await Promise.all([
    readKeys(member, header.revision ?? "0"),
    readKeys(learner, revisionOnLearner),
  ]);
  return compareKeys(expected, found);
}

/**
 * A restore without member flags lists the only member at localhost, where it may not listen. That does no harm until a
 * member joins, and the verdict notes it. So this runs the `member update` that an operator would run before a join.
 */
async function replaceDefaultPeerUrl(channel: Channel, invocation: Invocation): Promise<void> {
  const { members } = await call(channel, RPC.memberList, { linearizable: true }, MEMBER_LIST_RESPONSE);
  const [member, ...others] = members;
  if (member === undefined || others.length > 0 || !member.peerURLs.every(isLoopbackUrl)) return;

  const advertised = effectiveSettings(invocation).get("initial-advertise-peer-urls") ?? "";
  const peerURLs = advertised.split(",").filter((url) => url !== "" && !isLoopbackUrl(url));
  if (peerURLs.length > 0) await call(channel, RPC.memberUpdate, { ID: member.ID, peerURLs }, HEADER_ONLY_RESPONSE);
}

interface Wait {
  readonly run: RunContext;
  readonly withinMs: number;
}

interface MarkerWait extends Wait {
  /** Whether to give up on a learner that stays silent after its snapshot. */
  readonly mayRestart: boolean;
}

/** A last write, which shows that the learner has caught up. */
function markerKeyOf({ runId }: RunContext): Buffer {
  return Buffer.from(`drillbook/marker/new-member/${runId}`);
}

function withPort(url: string, port: number): string {
  const { hostname, protocol } = new URL(url);
  return `${protocol}//${hostname}:${port}`;
}

/** Repeats the call while etcd refuses it only for the moment. */
async function changeMembers<Response>(
  channel: Channel,
  rpc: Rpc,
  request: Message,
  schema: z.ZodType<Response>,
  { run, withinMs }: Wait,
): Promise<Response> {
  const deadlineMs = run.clock.nowMs() + withinMs;

  const patientCall: Channel["call"] = async (...args) => {
    for (;;) {
      const reply = await channel.call(...args);
      const isTemporary = reply.kind === "error" && reply.code === UNAVAILABLE;
      if (!isTemporary || run.clock.nowMs() >= deadlineMs) return reply;

      await run.clock.sleep(POLL_EVERY_MS, run.signal);
    }
  };
  return call({ ...channel, call: patientCall }, rpc, request, schema);
}

/** At its start, the learner asks any one member for the list, and exits if it is not on it. */
async function awaitListedByAll(
  memberId: string,
  { statuses, withinMs }: NewMemberOptions,
  run: RunContext,
): Promise<void> {
  const isListedByAll = async (): Promise<boolean> =>
    (await statuses()).every(({ members }) => members?.some((member) => member.memberId === memberId) !== false);

  await waitUntil(run, withinMs, isListedByAll, POLL_EVERY_MS);
}

/** @returns the revision that the marker has on the learner. Undefined if the learner is to be restarted. */
async function awaitMarker(
  learner: Channel,
  process: LearnerProcess,
  { mayRestart, run, withinMs }: MarkerWait,
): Promise<string | undefined> {
  // A learner holds the request until it serves.
  const timeoutMs = mayRestart ? SILENT_AFTER_SNAPSHOT_MS : POLL_TIMEOUT_MS;
  let revision: string | undefined;
  let isSilent = false;

  const hasEnded = async (): Promise<boolean> => {
    const hadSnapshot = mayRestart && process.hasSnapshot();
    const reply = await learner.call(RPC.range, { key: markerKeyOf(run), serializable: true }, timeoutMs);
    revision = parseReply(RANGE_RESPONSE, reply)?.kvs[0]?.mod_revision;
    isSilent = hadSnapshot && reply.kind === "deadline";
    return revision !== undefined || isSilent || process.lastWords() !== undefined;
  };
  await waitUntil(run, withinMs, hasEnded, POLL_EVERY_MS);
  if (revision !== undefined) return revision;

  const lastWords = process.lastWords();
  if (isSilent && lastWords === undefined) return undefined;

  throw new Error(
    lastWords === undefined ? `it did not catch up within ${formatMs(withinMs)}` : `it exited: ${lastWords}`,
  );
}

async function readKeys(channel: Channel, revision: string): Promise<readonly Item[]> {
  return Array.fromAsync(listRange(channel, { ...prefixRange(""), revision }, new Map()));
}

/** Counts how the `found` keys differ from the `expected` ones. */
export function compareKeys(expected: readonly Item[], found: readonly Item[]): KeyComparison {
  const foundByName = new Map(found.map((key) => [key.name, key]));
  const counts = { expected: expected.length, missing: 0, otherValue: 0, otherRevision: 0 };

  for (const { name, revision, state } of expected) {
    const key = foundByName.get(name);
    if (key === undefined) counts.missing++;
    else if (key.state !== state) counts.otherValue++;
    else if (key.revision !== revision) counts.otherRevision++;
  }

  const sharedCount = counts.expected - counts.missing;
  return { ...counts, extra: found.length - sharedCount };
}
