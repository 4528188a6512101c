import { clusterChanges } from "../../../changes/index.ts";
import { plural } from "../../../../core/index.ts";
import { entriesOf } from "../../../../ledger/index.ts";
import { narrowByOutput } from "../../facts/cluster.ts";
import { noUsableBackup } from "../backup/no-usable-backup.ts";
import { olderBackup } from "../backup/older-backup.ts";
import { staleCopy } from "../backup/stale-copy.ts";
import type { Mistake } from "../mistake.ts";
import { restoreNotUsed } from "../restore/restore-not-used.ts";
import { startedEmpty } from "./started-empty.ts";

export const keysDeleted: Mistake = {
  id: "keys-deleted",
  source: "https://etcd.io/docs/v3.6/dev-guide/interacting_v3/#delete-keys",
  followsFrom: [startedEmpty, restoreNotUsed, noUsableBackup, staleCopy, olderBackup],

  find(run) {
    const deletions = clusterChanges(run, "keys").filter(({ change }) => change === "removed");
    const [largest] = deletions.toSorted((first, second) => second.count - first.count);
    if (largest === undefined || !run.hasFailed("acknowledged-writes-kept")) return undefined;

    const comparisons = entriesOf(run.ledger, "start-data-compared").flatMap(({ differences }) => differences);
    const goneCount = comparisons.find(({ change, kind }) => kind === "key" && change === "gone")?.count ?? 0;
    const lostCount = goneCount + new Set(run.lostWrites.map(({ key }) => key)).size;

    // A deleted canary does not explain a large loss.
    const deletedCount = deletions.reduce((sum, { count }) => sum + count, 0);
    if (lostCount === 0 || deletedCount < lostCount / 2) return undefined;

    return {
      summary: `The runbook deleted keys in ${run.program} that must survive.`,
      // `del` prints the number of keys.
      steps: narrowByOutput(run, largest.steps, "keys-deleted"),
      action: `deleted ${plural(largest.count, "key")}.`,
      fix: "delete only keys that nobody needs. If nobody needs these, add `promises: { deletes: [PREFIX] }` to the plan.",
    };
  },
};
