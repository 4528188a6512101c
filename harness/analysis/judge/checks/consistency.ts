/** Checks that members agree, keep their data over a restart, and are linearizable. */
import { plural } from "../../../core/index.ts";
import type { StoredKey, OperationEntry, ReadBackPass } from "../../../ledger/index.ts";
import { compareHashes } from "../../measure/index.ts";
import { inconclusive, notRecoveredResult, passed, proven, skipped, FULL_RUNS, type Checks } from "../check.ts";
import { printable, type Evidence } from "../evidence.ts";
import type { EvidenceGap } from "../failure/gaps.ts";
import type { WriteEntry } from "../writes/key-histories.ts";
import { checkLinearizability, minimalCounterexample } from "../writes/linearizability.ts";
import { describePass, READ_BACK_PASSES, type MemberReadBack } from "../writes/read-backs.ts";
import { buildHistory, type Epoch } from "../writes/register-history.ts";
import { judgeRevisionOrder } from "./revision-order.ts";

const MAX_COUNTEREXAMPLES = 5;

export const CONSISTENCY_CHECKS = {
  /** Checks each key, and the keys of each transaction, separately. Ordering across unrelated keys is not checked. */
  linearizable: {
    proves:
      "Before the fault and after the recovery, all reads of each key are consistent with a single order of its writes. The keys of a transaction are checked together.",
    reason:
      "etcd guarantees linearizability: each operation takes effect at one instant between its request and its response, in the same order for all clients.",
    source: "https://etcd.io/docs/v3.6/learning/api_guarantees/",
    needsOldCluster: true,
    appliesTo: FULL_RUNS,
    ignoresUnansweredWrites: true,
    judge: (evidence) => {
      if (evidence.audit.violations.length > 0) {
        return inconclusive("The ledger is inconsistent, so linearizability was not checked.");
      }

      const { injectedAtMs, runbookStartedAtMs, runbookEndedAtMs, steadyAgainSinceMs } = evidence.timeline;
      const disruptedAtMs = Math.min(injectedAtMs ?? Infinity, runbookStartedAtMs ?? Infinity);
      const epochs: Epoch[] = [
        { name: "before the fault", fromMs: -Infinity, untilMs: disruptedAtMs, durableFromMs: -Infinity },
      ];

      // Writes from before the runbook's end have an unknown effect, because a restore may have dropped them.
      const durableFromMs = runbookEndedAtMs ?? Infinity;
      if (steadyAgainSinceMs !== null) {
        epochs.push({ name: "after the recovery", fromMs: steadyAgainSinceMs, untilMs: Infinity, durableFromMs });
      }

      const epochResults = epochs.map((epoch) => checkEpoch(evidence, epoch));
      const violations = epochResults.flatMap((result) => result.counterexamples);
      const undecidedCount = epochResults.reduce((sum, result) => sum + result.undecided, 0);
      const keyCount = epochResults.reduce((sum, result) => sum + result.keys, 0);
      const examples = violations.slice(0, MAX_COUNTEREXAMPLES).flat();
      if (violations.length > 0) {
        return proven(
          `Drillbook found ${plural(violations.length, "linearizability violation")}: no order of the writes explains what clients read.`,
          examples,
        );
      }

      const epochsWithNoRead = epochResults.filter((result) => result.keys === 0).map(({ epoch }) => epoch.name);
      if (epochsWithNoRead.length > 0) return inconclusive(`No read was answered ${epochsWithNoRead.join(" or ")}.`);
      if (undecidedCount > 0) {
        return inconclusive(`${undecidedCount} key histories are too large to check for linearizability.`);
      }
      if (disruptedAtMs !== Infinity && steadyAgainSinceMs === null) return notRecoveredResult();
      return passed(
        `The reads of ${keyCount} keys are linearizable, per key and per transaction; the order across unrelated keys was not checked.`,
      );
    },
  },

  /** Compares the members key by key, and by hash if they report the same revision and compact revision. */
  "members-agree": {
    proves: "All members have the same keys, values, revisions and hash, both after the recovery and after the reboot.",
    reason:
      "Healthy members can hold different data. For example, etcd 3.5.0 to 3.5.2 could silently lose applied entries in a crash.",
    source: "https://github.com/etcd-io/etcd/issues/13766",
    needsOldCluster: true,
    appliesTo: FULL_RUNS,
    judge: (evidence) => {
      const { audit, unsupported, nodes, spec } = evidence;
      const noHashReason = unsupported["state-hash"];
      let differences: string[] = [];
      const uncertainties: string[] = [];
      const gaps: EvidenceGap[] = [];
      for (const pass of READ_BACK_PASSES) {
        const members = audit.readBacks.filter((readBack) => readBack.pass === pass);
        const completeReadBacks = members.filter((member) => member.complete);
        if (completeReadBacks.length < 2 || completeReadBacks.length < members.length) {
          uncertainties.push(`${describePass(pass)}: not every member's data was read`);
        }

        const readBackGaps = members.flatMap(({ gap }) => gap ?? []);
        gaps.push(...readBackGaps);
        differences = differences.concat(
          markerDifferences(evidence, members),
          keyDifferences(evidence, completeReadBacks, pass),
        );

        const { differ, comparable } = compareHashes(members);
        if (differ) {
          differences.push(`${describePass(pass)}: the members' own hashes differ`);
        } else if (noHashReason === undefined && !comparable) {
          uncertainties.push(`${describePass(pass)}: the members' own hashes are not comparable`);
          if (readBackGaps.length === 0) gaps.push("unexplained");
        }
      }

      if (spec.steadyState.voters === 1) {
        return differences.length > 0
          ? proven("The member does not return the final test write as it was acknowledged.", differences)
          : skipped("The cluster has only one member, so there is nothing to compare.");
      }
      if (differences.length > 0) return proven("Members hold different data.", differences);
      if (uncertainties.length > 0 || nodes.length < 2) {
        return inconclusive(
          "It is not known whether all members have the same data.",
          uncertainties,
          nodes.length === 0 ? [] : gaps,
        );
      }

      const hashClause =
        noHashReason === undefined ? " and by their own hashes" : `; they have no hashes (${noHashReason})`;
      return passed(`All ${nodes.length} members have the same data, key by key${hashClause}.`);
    },
  },

  /** The workload has stopped, so the keys must be the same before and after the restart, apart from delayed writes. */
  "restart-keeps-data": {
    proves: "Each member had the same data before and after it was restarted.",
    reason: "Recovered data must be durable. A restart must not remove a key or bring back an older value.",
    source: "https://etcd.io/docs/v3.6/learning/api_guarantees/",
    needsOldCluster: true,
    appliesTo: FULL_RUNS,
    judge: ({ audit, hostOf, nodes }) => {
      const { readBacks, violations } = audit;
      if (violations.length > 0) return inconclusive("The ledger is inconsistent, so no state was compared.");

      const unreadNodes: string[] = [];
      const lateChanges: string[] = [];
      const provenChanges: string[] = [];
      for (const node of nodes) {
        const [firstRead, secondRead] = readBacks.filter((readBack) => readBack.node === node && readBack.complete);
        if (firstRead === undefined || secondRead === undefined) {
          unreadNodes.push(`${hostOf(node)}: its data was not fully read both before and after the restart`);
          continue;
        }

        for (const { key, left: previous, right: current } of differingKeys(firstRead, secondRead)) {
          const write = audit.histories.byKey.get(key)?.writes.at(-1);
          const mayBeLateWrite =
            write !== undefined && audit.late.has(write) && produces(write, current) && !produces(write, previous);
          const change = `${printable(key)} on ${hostOf(node)}: ${keyText(previous)} before the restart, ${keyText(current)} after it`;
          if (mayBeLateWrite) {
            lateChanges.push(change);
          } else {
            provenChanges.push(change);
          }
        }
      }

      if (provenChanges.length > 0) return proven("The restart changed the members' data.", provenChanges);
      if (lateChanges.length > 0) {
        return inconclusive(
          "The data differs after the restart, possibly because writes with an unknown outcome were applied late.",
          lateChanges,
        );
      }

      const gaps = readBacks.flatMap(({ gap }) => gap ?? []);
      return unreadNodes.length > 0 || nodes.length === 0
        ? inconclusive("It is not known whether the members kept their data across the restart.", unreadNodes, gaps)
        : passed("Every member kept its data across the restart, key by key.");
    },
  },

  /**
   * A revision that goes back breaks watches and caches even if no key is lost. If the drill allows that (`mayGoBack`),
   * the order of revisions is checked separately before and after the runbook's start.
   */
  "revision-monotonic": {
    proves:
      "Revisions only increased, and none was used twice. A drill can allow a revision rollback during the runbook.",
    reason:
      "Clients remember the last revision that they saw. After a revision rollback, their caches are stale and their watches miss events (kubernetes/kubernetes#107457).",
    source: "https://github.com/etcd-io/etcd/issues/16028",
    needsOldCluster: true,
    appliesTo: FULL_RUNS,
    parameters: ({ membership }) => ({ mayGoBack: membership.revisionMayGoBack }),
    needs: "revisions",
    ignoresUnansweredWrites: true,
    judge: judgeRevisionOrder,
  },
} satisfies Partial<Checks>;

/** All members must report the same revision for the harness's last write (`marker`), which happened once. */
function markerDifferences({ hostOf }: Evidence, members: readonly MemberReadBack[]): string[] {
  const differences: string[] = [];
  for (const { complete, marker, node, pass } of members) {
    if (complete && marker !== null && marker.storedRev !== marker.ackedRev) {
      differences.push(
        `the final test write ${describePass(pass)}: acknowledged at revision ${marker.ackedRev}, held at ${marker.storedRev} on ${hostOf(node)}`,
      );
    }
  }

  for (const { lacksMarker, node, pass } of members) {
    if (lacksMarker) {
      differences.push(
        `the final test write ${describePass(pass)}: ${hostOf(node)} reached its revision, but lacks it`,
      );
    }
  }

  return differences;
}

/** Compares the first member with each of the others. */
function keyDifferences(
  { hostOf }: Evidence,
  [first, ...others]: readonly MemberReadBack[],
  pass: ReadBackPass,
): string[] {
  if (first === undefined) return [];

  const differences: string[] = [];
  for (const other of others) {
    for (const { key, left, right } of differingKeys(first, other)) {
      differences.push(
        `${printable(key)} ${describePass(pass)}: ${keyText(left)} on ${hostOf(first.node)}, ${keyText(right)} on ${hostOf(other.node)}`,
      );
    }
  }

  return differences;
}

function checkEpoch(evidence: Evidence, epoch: Epoch) {
  const { all } = evidence;
  const { histories } = evidence.audit;
  const answeredReads = all("operation").filter(({ op, outcome }) => op === "get" && outcome === "acknowledged");
  const epochReads = answeredReads.filter(({ atMs, sentAtMs }) => sentAtMs >= epoch.fromMs && atMs < epoch.untilMs);
  const readsByKey = Map.groupBy(epochReads, ({ key }) => key);

  const counterexamples: string[][] = [];
  const failedKeys = new Set<string>();
  let undecidedCount = 0;
  const checkKeys = (keys: readonly string[]): void => {
    const history = buildHistory(keys, readsByKey, histories, epoch);
    const verdict = checkLinearizability(history);
    if (verdict === "undecided") undecidedCount++;
    if (verdict !== "not-linearizable") return;

    for (const key of keys) failedKeys.add(key);

    const ids = counterexamples.length < MAX_COUNTEREXAMPLES ? minimalCounterexample(history).map(({ id }) => id) : [];
    const isInCounterexample = ({ id, key, op, transaction }: OperationEntry): boolean =>
      ids.includes(id) || (op !== "get" && ids.includes(transaction ?? id) && keys.includes(key));
    const counterexampleOps = all("operation").filter(isInCounterexample);
    const lines = counterexampleOps
      .sort((a, b) => a.sentAtMs - b.sentAtMs)
      .map((op) => `  ${describeOp(evidence, op)}`);
    counterexamples.push([`${epoch.name}, these operations are not linearizable:`, ...lines]);
  };

  for (const key of readsByKey.keys()) checkKeys([key]);

  for (const parts of histories.transactions.values()) {
    const keys = parts.map((part) => part.key).filter((key) => readsByKey.has(key) && !failedKeys.has(key));
    if (keys.length > 1) checkKeys(keys);
  }

  return { epoch, keys: readsByKey.size, undecided: undecidedCount, counterexamples };
}

function describeOp({ hostOf }: Evidence, operation: OperationEntry): string {
  const { id, key, op, node, sentAtMs, atMs, outcome, valueHash, transaction } = operation;
  const value = valueHash?.slice(0, SHOWN_HASH_DIGITS);
  const transactionClause = transaction === null ? "" : ` of transaction ${transaction}`;
  const valueClause = value ? ` of ${value}` : "";
  const write = `${op} ${id}${transactionClause}${valueClause}`;

  const description = op === "get" ? `read ${id} found ${value ?? "nothing"}` : write;
  const endTimeOrOutcome = outcome === "acknowledged" ? atMs.toFixed(1) : outcome;
  return `${printable(key)}: ${description}, through ${hostOf(node)}, ${sentAtMs.toFixed(1)} to ${endTimeOrOutcome} ms`;
}

function* differingKeys(member: MemberReadBack, other: MemberReadBack) {
  if (member.stored === other.stored) return;
  for (const key of new Set([...member.stored.keys(), ...other.stored.keys()])) {
    const left = member.stored.get(key);
    const right = other.stored.get(key);
    if (left?.valueHash !== right?.valueHash || left?.revision !== right?.revision) yield { key, left, right };
  }
}

function produces({ op, valueHash }: WriteEntry, storedKey: StoredKey | undefined): boolean {
  return op === "put" ? storedKey?.valueHash === valueHash : storedKey === undefined;
}

const SHOWN_HASH_DIGITS = 8;

function keyText(storedKey: StoredKey | undefined): string {
  if (storedKey === undefined) return "absent";
  return storedKey.revision === null
    ? `the value ${storedKey.valueHash.slice(0, SHOWN_HASH_DIGITS)}`
    : `revision ${storedKey.revision}`;
}
