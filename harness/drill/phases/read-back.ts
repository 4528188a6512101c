/**
 * Reads all keys from each member after the workload stops. A final write, the marker, shows when a member has caught
 * up. Each member is read at its own revision of the marker, because diverged members can disagree on that revision.
 */
import { hostNameOf } from "../../core/index.ts";
import type { ReadBackPass } from "../../ledger/index.ts";
import { currentMembers, statusesOf } from "../observe/context.ts";
import { hashValue, type ClusterNode, type Marker } from "../../sandbox/store/index.ts";
import { WORKLOAD_PREFIX, type Watchers } from "../workload/index.ts";
import { awaitEntry, enterPhase, type PhaseContext } from "./stage.ts";

/** How long to wait for a member to replicate the last write, which shows that it has caught up. */
const CATCH_UP_TIMEOUT_MS = 10_000;

/** Timeout for each page of a range read. */
const READ_TIMEOUT_MS = 10_000;

/** Reads and records every member's keys. A failed read is recorded as incomplete. */
export async function readBack(ctx: PhaseContext, pass: ReadBackPass): Promise<void> {
  const members = await currentMembers(ctx);
  await Promise.all([readBackMembers(ctx, members, pass), awaitNextProbeRound(ctx, members)]);
}

/** Reads only the members that answer, and gives them little time to catch up. */
export async function readBackAfterStop(ctx: PhaseContext): Promise<void> {
  const [members, statuses] = await Promise.all([currentMembers(ctx), statusesOf(ctx)]);
  const answering = members.filter(({ name }) => statuses.some(({ answered, node }) => answered && node === name));

  await Promise.all([
    readBackMembers(ctx, answering, "after-convergence", ctx.spec.electionTimeoutMs),
    awaitNextProbeRound(ctx, members),
  ]);
}

async function readBackMembers(
  ctx: PhaseContext,
  members: readonly ClusterNode[],
  pass: ReadBackPass,
  catchUpMs = CATCH_UP_TIMEOUT_MS,
): Promise<void> {
  const marker = await writeMarker(ctx, members, pass);
  if (marker === null) return;

  const { revision } = marker;
  if (revision !== null) {
    await Promise.all(members.map(async ({ name }) => waitForRevision(ctx, name, revision, catchUpMs)));
  }

  for (const node of members) await readBackMemberKeys(ctx, pass, node.name, marker);
}

/** Writes a last key (the marker) that shows when a member has caught up. Tries each member once; null if all fail. */
async function writeMarker(
  ctx: PhaseContext,
  members: readonly ClusterNode[],
  pass: ReadBackPass,
): Promise<Marker | null> {
  const { cluster, ledger, spec, run, settings } = ctx;
  const reasons: string[] = [];
  const value = run.runId;

  for (const node of members) {
    await using client = cluster.openClient(node.name, { timeoutMs: settings.operationTimeoutMs });
    const key = `drillbook/marker/${pass}/${node.name}`;
    const { outcome, reason, revision } = await client.put(key, value);

    const isUsableAsMarker = revision !== null || spec.store.unsupported.revisions !== undefined;
    if (outcome === "acknowledged" && isUsableAsMarker) {
      const markerFields = { acknowledged: true, key, valueHash: hashValue(value), revision, reason: null };
      ledger.record({ kind: "marker", atMs: run.clock.nowMs(), pass, ...markerFields });
      return { key, value, revision };
    }
    reasons.push(`${hostNameOf(run, node.name)}: ${reason ?? outcome}`);
  }

  const reason = members.length === 0 ? "no member answers" : reasons.join("; ");
  const failureFields = { acknowledged: false, key: null, valueHash: null, revision: null, reason };
  ledger.record({ kind: "marker", atMs: run.clock.nowMs(), pass, ...failureFields });
  return null;
}

async function readBackMemberKeys(ctx: PhaseContext, pass: ReadBackPass, node: string, marker: Marker): Promise<void> {
  const { cluster, ledger, run } = ctx;

  let keyCount = 0;
  const pages = cluster.scan(node, { prefix: WORKLOAD_PREFIX, marker, timeoutMs: READ_TIMEOUT_MS });
  let page = await pages.next();
  while (page.done !== true) {
    keyCount += page.value.length;
    ledger.record({ kind: "read-back", atMs: run.clock.nowMs(), pass, node, items: page.value });
    page = await pages.next();
  }

  ledger.record({ kind: "read-back-end", atMs: run.clock.nowMs(), pass, node, keys: keyCount, ...page.value });
}

/** Waits for cluster probes to show the member at this revision. */
async function waitForRevision(ctx: PhaseContext, node: string, revision: string, timeoutMs: number): Promise<boolean> {
  const targetRevision = BigInt(revision);
  return awaitEntry(ctx, timeoutMs, (entry) => {
    if (entry.kind !== "cluster-probe") return false;

    // Members of kine (etcd's API on SQL) report no revision. Don't wait here; the scan waits for the marker write.
    const answeredStatuses = entry.statuses.filter(({ answered }) => answered);
    if (answeredStatuses.length > 0 && answeredStatuses.every((status) => status.revision === null)) return true;

    const memberRevision = entry.statuses.find((status) => status.node === node)?.revision ?? null;
    return memberRevision !== null && BigInt(memberRevision) >= targetRevision;
  });
}

/** Waits until the members were probed once more. The verdict needs probes from this phase, which can be very short. */
async function awaitNextProbeRound(ctx: PhaseContext, members: readonly ClusterNode[]): Promise<void> {
  const sinceMs = ctx.run.clock.nowMs();
  const unprobedNodes = new Set(members.map(({ name }) => name));
  let isClusterProbed = false;

  await awaitEntry(ctx, CATCH_UP_TIMEOUT_MS, (entry) => {
    if (entry.kind === "service-probe" && entry.sentAtMs > sinceMs) unprobedNodes.delete(entry.node);
    if (entry.kind === "cluster-probe" && entry.sentAtMs > sinceMs) isClusterProbed = true;
    return isClusterProbed && unprobedNodes.size === 0;
  });
}

/** A watch event that takes longer than this counts as stalled. Even under load, events take well under a second. */
export const WATCH_EVENT_TIMEOUT_MS = 2000;

/** Extra time before the watches are closed, so that the delivery deadline of the last write has surely passed. */
const DELIVERY_MARGIN_MS = 100;

/** Gives the last write's event time to arrive, then closes the watches. The clients must have stopped writing. */
export async function endWatches(ctx: PhaseContext, watchers: Watchers, writesEndedAtMs: number): Promise<void> {
  const { run } = ctx;
  enterPhase(ctx, "watches");

  const closeAtMs = writesEndedAtMs + WATCH_EVENT_TIMEOUT_MS + DELIVERY_MARGIN_MS;
  await run.clock.sleep(Math.max(0, closeAtMs - run.clock.nowMs()), run.signal);
  await watchers.stop();
}
