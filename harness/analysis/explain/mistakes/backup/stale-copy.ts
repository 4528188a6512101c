import { plural } from "../../../../core/index.ts";
import type { Ledger, StepEntry } from "../../../../ledger/index.ts";
import { backupsOf, backupStartOf, backupSteps, backupWrites, type UsableBackup } from "../../../measure/index.ts";
import type { Mistake } from "../mistake.ts";

/** The backup comes from a member that is behind, or from a database file that is behind its log. */
export const staleCopy: Mistake = {
  id: "stale-copy",
  source: "https://etcd.io/docs/v3.6/op-guide/recovery/",
  isFixForEtcd: true,

  find({ hasFailed, ledger, lostWrites, program }) {
    const [newest] = backupsOf(ledger).usable;
    const startMs = backupStartOf(ledger);
    if (newest === undefined || startMs === null || !hasFailed("acknowledged-writes-kept")) return undefined;

    const dueAtMs = startMs - ledger.header.spec.electionTimeoutMs;
    const missing = lostWrites.filter(
      ({ atMs, revision }) => atMs < dueAtMs && Number(revision) > Number(newest.revision),
    );
    if (missing.length === 0) return undefined;

    const summary = `The backup lacks ${plural(missing.length, "write")} that ${program} had acknowledged before it was taken.`;
    const steps = stepsThatSaved(ledger, newest) ?? backupSteps(ledger);
    const file = `${newest.path} ends at revision ${newest.revision}`;

    if (newest.hasHash) {
      const fix = "take the snapshot from a member of this cluster that passes `etcdctl endpoint health`.";
      return { summary, steps, action: `saved an outdated snapshot: ${file}.`, fix };
    }

    const fix = "take the backup with `etcdctl snapshot save`, from a healthy member.";
    return { summary, steps, action: `copied a database that lacks acknowledged writes: ${file}.`, fix };
  },
};

/**
 * The steps that wrote the first copy of a snapshot. `backupSteps` cannot tell a stale snapshot from one that was saved
 * earlier and unseen, so it would name the backup's first step.
 */
function stepsThatSaved(ledger: Ledger, snapshot: UsableBackup): readonly StepEntry[] | undefined {
  const copies = backupsOf(ledger).usable.filter(({ hasHash, revision }) => hasHash && revision === snapshot.revision);
  const firstWrite = backupWrites(ledger).find((write) =>
    copies.some(({ node, path }) => node === write.node && path === write.path),
  );
  return firstWrite?.steps;
}
