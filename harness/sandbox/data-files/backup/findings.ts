/** Judges whether a backup can be restored, without restoring it. */
import { versionProblem } from "../etcd/backend.ts";
import type { BackupContents } from "../etcd/backup.ts";
import type { Backup } from "./open-backup.ts";

/** One sentence about a backup. `passed` ones are notes. */
export interface BackupFinding {
  readonly outcome: "failed" | "inconclusive" | "passed";
  readonly text: string;
}

const MAX_DAMAGE_LINES = 3;

/** Says what a restore with this version of etcd would do. Without one, any new enough version is assumed. */
export function findingsOf(backup: Backup, etcdVersion: string | undefined): BackupFinding[] {
  const { contents, damage, directory, whyUnread } = backup;
  if (whyUnread !== undefined) {
    const text = `Drillbook cannot read this file: ${whyUnread}. Decrypt or unpack it first, and pass the snapshot.`;
    return [{ outcome: "inconclusive", text }];
  }
  if (damage.length > 0) {
    return damage.slice(0, MAX_DAMAGE_LINES).map((text) => failed(`The backup cannot be restored: ${text}.`));
  }

  return [
    ...(directory === undefined ? [] : [...missingDataFindingsOf(directory), ...directoryFindingsOf(directory)]),
    ...(contents === null ? [] : contentFindingsOf(contents, backup, etcdVersion)),
    ...archiveFindingsOf(backup),
  ];
}

/** A job that saves a snapshot and a data directory restores the snapshot. Of two snapshots, either may be the newer. */
function archiveFindingsOf({ directory, unusableSnapshots = [] }: Backup): BackupFinding[] {
  return unusableSnapshots.slice(0, MAX_DAMAGE_LINES).map(({ mayBeSound, name }) => ({
    outcome: mayBeSound || directory === undefined ? "inconclusive" : "failed",
    text: `${name} in the archive is named like a snapshot, but ${mayBeSound ? "Drillbook cannot read it" : "holds none"}.`,
  }));
}

function failed(text: string): BackupFinding {
  return { outcome: "failed", text };
}

/** A member's directory may be empty without being damaged, but its backup may not. etcd's data is in its database. */
function missingDataFindingsOf({ findings, last, store }: NonNullable<Backup["directory"]>): BackupFinding[] {
  if (store !== "dqlite" || last !== null || findings.some(({ kind }) => kind === "damage")) return [];

  const problem = "The backup holds no data, because it has no readable log entry and no snapshot.";
  return [failed(`${problem} Check that your backup job copies dqlite's whole directory.`)];
}

function directoryFindingsOf({ findings }: NonNullable<Backup["directory"]>): BackupFinding[] {
  const outcomeByKind = { damage: "failed", "cannot-tell": "inconclusive", note: "passed" } as const;

  return [...Map.groupBy(findings, ({ kind }) => kind).values()]
    .flatMap((group) => group.slice(0, MAX_DAMAGE_LINES))
    .map(({ file, kind, what }) => ({
      outcome: outcomeByKind[kind],
      text: `${file ?? "The data directory"}: ${what}.`,
    }));
}

function contentFindingsOf(contents: BackupContents, backup: Backup, etcdVersion: string | undefined): BackupFinding[] {
  const { directory, sizeBytes } = backup;
  const findings = contents.alarms.map((alarm) => failed(describeAlarm(alarm)));
  const tooOld = versionProblem(contents.etcdVersion, etcdVersion);
  // etcd 3.5 keeps the cluster's version in a file that a restore writes anew, and so does not notice.
  if (tooOld !== null && directory === undefined && etcdVersion?.startsWith("3.5.") === true) {
    findings.push({
      outcome: "passed",
      text: `etcd ${etcdVersion} starts on it, but that is a downgrade, which etcd does not support this way.`,
    });
  } else if (tooOld !== null) {
    findings.push(failed(`It ${tooOld}.`));
  }

  if (directory !== undefined) {
    findings.push({
      outcome: "passed",
      text: "It is a copy of a data directory, so it has no hash. Its log has checksums, but a changed value in its database would go unnoticed.",
    });
  } else if (!contents.hasHash) {
    findings.push({
      outcome: "inconclusive",
      text: `It has no hash, ${sizeBytes % 512 === 0 ? "like a copy of member/snap/db" : "and its size shows that it was truncated or extended"}. A restore needs --skip-hash-check, and a changed value would go unnoticed. Take backups with \`etcdctl snapshot save\`.`,
    });
  }
  if (contents.keys === 0) {
    const text =
      "The backup contains no keys. Check that your backup job connects to the right cluster, and that etcd did not start empty.";
    findings.push({ outcome: "inconclusive", text });
  }

  return findings;
}

function describeAlarm(alarm: string): string {
  return alarm === "NOSPACE"
    ? "The backup has an active NOSPACE alarm, so a restored cluster refuses writes. Compact, defragment, run `etcdctl alarm disarm`, and take a new backup."
    : `The backup has an active ${alarm} alarm, so a restored cluster refuses requests. Replace the corrupt member, run \`etcdctl alarm disarm\`, and take a new backup.`;
}
