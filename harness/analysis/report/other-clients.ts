/** Shows what `clientPrefixes` has covered, and points to it if a run has signs of an undeclared client. */
import { lateKeyWrites } from "../changes/index.ts";
import { listOf, plural } from "../../core/index.ts";
import { describeItemDifference, type DrillResult } from "../judge/index.ts";
import { entriesOf, type Ledger } from "../../ledger/index.ts";

const ADVICE = "If another client owns these keys, add their prefix to `clientPrefixes` in the drill.";

/** Uses the first comparison, because the other clients have written more by the time of the later ones. */
export function describeClientChanges(ledger: Ledger): readonly string[] {
  const changes = entriesOf(ledger, "start-data-compared").find(({ clientChanges }) => clientChanges)?.clientChanges;
  if (changes === undefined) return [];

  return [`Below \`clientPrefixes\`, ${listOf(changes.map(describeItemDifference))}.`];
}

export function otherClientHintsOf(ledger: Ledger, { findings }: DrillResult): readonly string[] {
  // A member that has diverged reports Drillbook's own writes under other revisions, so they look like another client's.
  const hasDiverged = findings.some(({ checkId, outcome }) => checkId === "members-agree" && outcome === "failed");
  if (hasDiverged) return [];

  const lateCount = lateKeyWrites(ledger).reduce((sum, { count }) => sum + count, 0);
  if (lateCount > 0) {
    return [
      `Keys were written ${plural(lateCount, "time")} after the runbook had ended, which counts as recovery time. ${ADVICE}`,
    ];
  }

  return hasUnexplainedValues(ledger) ? [`Keys have new values, but no step was seen to write them. ${ADVICE}`] : [];
}

/** Whether every member has changed values and no other difference, although no write was seen during the recovery. */
function hasUnexplainedValues(ledger: Ledger): boolean {
  const comparisons = entriesOf(ledger, "start-data-compared");
  const hasSeenWrites = entriesOf(ledger, "cluster-change").some(({ subject }) => subject === "keys");
  if (comparisons.length === 0 || hasSeenWrites) return false;

  return comparisons.every(
    ({ differences }) =>
      differences.length > 0 && differences.every(({ change, kind }) => kind === "key" && change === "changed"),
  );
}
