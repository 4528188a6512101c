import { hostName } from "../../../../ledger/index.ts";
import { arrivalOf, backupsOf } from "../../../measure/index.ts";
import type { Mistake } from "../mistake.ts";

/** The backup is stored on the same disk as the data, so the fault destroys both. */
export const backupOnLostDisk: Mistake = {
  id: "backup-on-lost-disk",
  source: "https://etcd.io/docs/v3.6/op-guide/recovery/",

  find({ hasFailed, ledger, program }) {
    const { files, usable } = backupsOf(ledger);
    const backups = usable.length > 0 ? usable : files.filter(({ kind }) => kind === "unknown");

    // The last copy is the one that should have gone elsewhere.
    const [last] = backups.toSorted((a, b) => (arrivalOf(ledger, b)?.atMs ?? 0) - (arrivalOf(ledger, a)?.atMs ?? 0));
    if (!hasFailed("backup-usable") || last === undefined) return undefined;

    const host = hostName(ledger, last.node);
    return {
      summary: `The fault destroyed ${backups.length === 1 ? "the only" : "every"} backup of ${program}.`,
      steps: arrivalOf(ledger, last)?.steps ?? [],
      action: `left the backup at ${last.path} on ${host}.`,
      fix: `copy it from ${host} to a bucket or to a machine outside the cluster, and restore from there.`,
    };
  },
};
