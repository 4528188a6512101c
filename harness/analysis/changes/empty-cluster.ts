/** Detects members that all lost their data, restarted automatically and formed an empty cluster before the runbook. */
import { entriesOf, type EntryOf, type Ledger } from "../../ledger/index.ts";
import { hasCompleteChangeLog } from "./change-gaps.ts";
import { isByMember } from "./member-writes.ts";
import { changesBesidesClients } from "./other-clients.ts";
import type { MemberState } from "./recorded-run.ts";

type Entries = Pick<Ledger, "entries">;

/** Infinity if the recovery has not begun. */
export function recoveryStartMs(ledger: Entries): number {
  return entriesOf(ledger, "runbook").find(({ part }) => part === "recovery")?.atMs ?? Infinity;
}

/** Each member's start without data before the runbook. Empty unless all members had one. */
function emptyStarts(ledger: Entries): readonly MemberState[] {
  const startMs = recoveryStartMs(ledger);
  const { before = [], start: starts = [] } = Object.groupBy(entriesOf(ledger, "member-state"), ({ when }) => when);

  const withoutData = starts.filter(({ data, startedAtMs }) => data && data.found !== "data" && startedAtMs < startMs);
  const firsts = before.flatMap(({ node }) => withoutData.find((start) => start.node === node) ?? []);
  return firsts.length === before.length ? firsts : [];
}

/** When the empty cluster's first member started. Infinity if there was no such cluster. */
export function emptiedAtMs(ledger: Entries): number {
  return Math.min(...emptyStarts(ledger).map(({ startedAtMs }) => startedAtMs));
}

/**
 * The cluster's changes, without the loss of its users and roles to an empty cluster, and without their return in a
 * restore. Nobody asks for those between the fault and the runbook, so that loss shows only while the first steps run.
 */
export function changesBesidesEmptying(ledger: Entries): readonly EntryOf<"cluster-change">[] {
  const changes = changesBesidesClients(ledger);
  const emptiedMs = emptiedAtMs(ledger);
  const startMs = recoveryStartMs(ledger);
  const starts = entriesOf(ledger, "member-state").filter(({ startedAtMs }) => startedAtMs >= startMs);
  const mayBeRestore = ({ fromMs, untilMs }: EntryOf<"cluster-change">): boolean =>
    starts.some(({ startedAtMs }) => fromMs <= startedAtMs && startedAtMs <= untilMs);

  const authenticationChanges = changes.filter(({ subject }) => subject === "authentication");
  const loss = authenticationChanges.find(({ fromMs, untilMs }) => fromMs < emptiedMs && emptiedMs < untilMs);
  if (loss === undefined || loss.change === "added" || mayBeRestore(loss)) return changes;

  const next = authenticationChanges[authenticationChanges.indexOf(loss) + 1];
  const restore = next?.isAsAtStart && mayBeRestore(next) ? next : undefined;
  return changes.filter((change) => change !== loss && change !== restore);
}

/** The empty cluster's nodes to which certainly no step has given data, be it as files or as keys. */
export function unrestoredNodes(ledger: Ledger): readonly string[] {
  const hasNewKeys = entriesOf(ledger, "cluster-change").some(
    ({ hasClientPrefix, subject }) => subject === "keys" && !hasClientPrefix,
  );
  if (hasNewKeys || !hasCompleteChangeLog(ledger)) return [];

  const dataChanges = dataChangesBySteps(ledger);
  const keepsFolder = ({ data, node }: MemberState): boolean =>
    entriesOf(ledger, "member-state").every((state) => state.node !== node || state.data?.path === data?.path);

  const nodes = emptyStarts(ledger)
    .filter(keepsFolder)
    .map(({ node }) => node);
  return nodes.filter((node) => dataChanges.every((change) => change.node !== node)).toSorted();
}

/** Whether there was an empty cluster, and no step has given data to any of its members. */
export function isLeftEmpty(ledger: Ledger): boolean {
  const memberCount = emptyStarts(ledger).length;
  return memberCount > 0 && unrestoredNodes(ledger).length === memberCount;
}

/** Whether a member of an empty cluster has yet to start after a step has changed the data on its machine. */
export function awaitsRestore(ledger: Entries): boolean {
  const states = entriesOf(ledger, "member-state");

  return emptyStarts(ledger).some(({ node }) => {
    const changedAtMs = dataChangesBySteps(ledger).find((change) => change.node === node)?.atMs ?? Infinity;
    return !states.some((state) => state.node === node && state.startedAtMs >= changedAtMs);
  });
}

function dataChangesBySteps(ledger: Entries): readonly EntryOf<"file-change">[] {
  const startMs = recoveryStartMs(ledger);
  return entriesOf(ledger, "file-change")
    .filter(({ after, atMs, before }) => atMs >= startMs && (after?.type === "data" || before?.type === "data"))
    .filter((change) => !isByMember(ledger, change));
}
