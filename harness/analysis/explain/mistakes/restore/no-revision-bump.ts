import { formatAge, listOf, plural } from "../../../../core/index.ts";
import { hasCompleteChangeLog, stepsOf } from "../../../changes/index.ts";
import { entriesOf } from "../../../../ledger/index.ts";
import { backupsOf, backupStartOf } from "../../../measure/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { startedMembers, type StartedMember } from "../../facts/members.ts";
import type { DrillFacts, Mistake, WrittenCommand } from "../mistake.ts";
import { RECOVERY } from "../sources.ts";
import { missingBumpIn, missingBumpOf, RELEASES_WITH_BUMP, type MissingBump } from "./bump-support.ts";
import { restoredIntoLiveCluster, restoresIntoLiveCluster } from "./restored-into-live-cluster.ts";

const BUMP = 1_000_000_000n;
const FLAGS = `--bump-revision ${BUMP} --mark-compacted`;

export const noRevisionBump: Mistake = {
  id: "no-revision-bump",
  source: `${RECOVERY}#restoring-with-revision-bump`,
  followsFrom: [restoredIntoLiveCluster],
  isSideEffect: true,

  note(command) {
    if (restoresIntoLiveCluster(command)) return undefined;
    if (!command.restoresSnapshot || command.text.includes("--bump-revision") || savesFirst(command)) {
      return undefined;
    }

    return {
      severity: "note",
      message: "Restoring a backup causes a revision rollback, so open watches miss writes.",
      fix: fixInNote(command.drill?.etcdVersion),
    };
  },

  find(run) {
    const { checks, recoveryPoint } = run.ledger.header.spec;
    const isAllowed = checks.some((check) => check.id === "revision-monotonic" && check.mayGoBack);
    const staleClients = run.summaryOf("new-pods-run", "services-routed", "pods-match-api", "api-caches-current");
    if (run.program !== "etcd" || (isAllowed && staleClients === undefined)) return undefined;

    // A snapshot of the surviving member needs no revision bump. A bump would only hide that the snapshot lacks writes.
    const isBackup = recoveryPoint.kind === "backup";
    const hasGoneBack =
      run.hasFailed("revision-monotonic") && !run.hasFailed("acknowledged-writes-kept", "members-agree");
    const members = startedMembers(run).filter((member) => member.restore && isBehind(run, member));
    const isProven =
      members.length > 0 ? isBackup || hasGoneBack : isBackup && hasGoneBack && !hasCompleteChangeLog(run.ledger);
    if (!isProven) return undefined;

    // Without a record of the restored data, only the rollback is known.
    const mayBeBumped = members.length === 0 || members.some((member) => isAheadOfBackup(run, member));
    const isBumpEnough = !members.some((member) => isBehind(run, member, BUMP));

    const missingBump = missingBumpOf(run.ledger);
    const fix = missingBump === undefined ? `restore with ${FLAGS}.` : fixWithoutBump(missingBump);

    const hasRecovered = run.timeline.steadyAgainSinceMs !== null;
    const outage = hasRecovered ? staleClients : undefined;

    return {
      summary: outage ?? "The restore caused a revision rollback in etcd.",
      steps: stepsOf(members.map(({ restore }) => restore)),
      action: mayBeBumped ? "restored without a large enough revision bump." : "restored without a revision bump.",
      fix: isBumpEnough ? fix : undefined,
      checkId: "revision-monotonic",
      background: isBackup ? describeBackupAge(run, members) : undefined,
    };
  },
};

function fixInNote(version: DrillFacts["etcdVersion"]): string {
  if (version === null) return `Restore with ${FLAGS}, which needs ${RELEASES_WITH_BUMP}.`;

  const missingBump = version === undefined ? undefined : missingBumpIn(version);
  return missingBump === undefined ? `Restore with ${FLAGS}.` : fixWithoutBump(missingBump);
}

function fixWithoutBump({ firstRelease, version }: MissingBump): string {
  return (
    `etcd ${version} cannot bump the revision. After the restore, restart every client that watches etcd. ` +
    `Or upgrade to ${firstRelease} or later, and restore with ${FLAGS}.`
  );
}

/** Teams often doubt this finding, because the same restore worked when they tried it by hand. */
function describeBackupAge({ ledger, timeline }: FailedRun, members: readonly StartedMember[]): string | undefined {
  const { injectedAtMs } = timeline;
  const backupAtMs = backupStartOf(ledger);
  if (backupAtMs === null || injectedAtMs === null) return undefined;

  const backupRevision = backupsOf(ledger).usable[0]?.revision ?? members[0]?.firstStart.data?.revision;
  const lastWrite = entriesOf(ledger, "operation").findLast(({ atMs, revision }) => atMs <= injectedAtMs && revision);
  const revisionsSince = backupRevision ? Number(lastWrite?.revision ?? 0) - Number(backupRevision) : 0;

  const ages = [formatAge(injectedAtMs - backupAtMs)];
  if (revisionsSince > 0) ages.push(plural(revisionsSince, "revision"));

  return `In this drill, the backup was ${listOf(ages)} old at the time of the fault. Restoring a fresh one hides the problem, because etcd soon reaches its old revision again.`;
}

/**
 * Whether the recovery itself saves the snapshot that it restores. Without a plan, the save and the restore must be
 * under the same heading.
 */
function savesFirst({ earlier, headings, part }: WrittenCommand): boolean {
  return earlier.some((save) => {
    if (!save.savesSnapshot || save.part !== part) return false;

    const heading = save.headings.at(-1);
    return part !== undefined || (heading === headings.at(-1) && !/back ?up|nightly/i.test(heading ?? ""));
  });
}

function isAheadOfBackup({ ledger }: FailedRun, { firstStart: { data } }: StartedMember): boolean {
  const [newest] = backupsOf(ledger).usable;
  return newest !== undefined && Number(data?.revision) > Number(newest.revision);
}

/** Whether a client has seen a higher revision than the restored one, even if `bump` is added to that. */
function isBehind(run: FailedRun, { firstStart: { data }, restore }: StartedMember, bump = 0n): boolean {
  if (!data?.revision || restore === undefined) return false;

  // Count only writes before the first restore. A member that is restored late is always behind the writes that the
  // other restored members have accepted since.
  const firstRestoreMs = Math.min(...startedMembers(run).flatMap((member) => member.restore?.atMs ?? []));
  const restored = BigInt(data.revision) + bump;
  return entriesOf(run.ledger, "operation").some(
    ({ atMs, revision }) => atMs < firstRestoreMs && BigInt(revision ?? 0) > restored,
  );
}
