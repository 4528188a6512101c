/** Nothing passes by default. Each ledger lacks one piece of evidence, and the check that needs it must say so. */
import { describe } from "vitest";
import {
  AT,
  entriesOf,
  healthyLedger,
  mapEntries,
  patchEntries,
  patchStatuses,
  withEntries,
  withFailedProbes,
  without,
  withReadBackKeys,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { registerPlantedBugTests } from "../../../../fixtures/builders/ledgers/planted.ts";
import { ledgerWithBackup, SAVE_STEP, snapshotAt } from "../../../../fixtures/builders/ledgers/with-backup.ts";
import type { CheckId, EntryOf, Ledger, LedgerEntry } from "../../../ledger/index.ts";

const HEALTHY = healthyLedger();

const IDLE = patchEntries(
  withReadBackKeys(without(HEALTHY, "operation"), () => []),
  "workload-stopped",
  {},
  { sent: 0 },
);
const UNREAD = without(HEALTHY, "read-back-end", ({ node, pass }) => node === "n2" && pass === "after-restart");
/** A write was answered after the keys had been read. */
const INCONSISTENT = patchEntries(HEALTHY, "marker", { pass: "after-convergence" }, { atMs: AT.runbookEnded });

function inconclusiveWhen(condition: string, ledger: Ledger, texts: Partial<Record<CheckId, string>>): void {
  registerPlantedBugTests(
    Object.entries(texts).map(([id, text]) => [id as CheckId, condition, ledger, "inconclusive", text]),
  );
}

function withScanEnd(fields: Partial<EntryOf<"read-back-end">>): Ledger {
  return patchEntries(HEALTHY, "read-back-end", { node: "n2", pass: "after-restart" }, fields);
}

describe("data", () => {
  inconclusiveWhen("nothing was written", IDLE, {
    "acknowledged-writes-kept": "data loss was not tested",
    "no-stale-values": "Nothing was written",
    "no-duplicate-writes": "Nothing was written",
    "transactions-atomic": "No transaction over several keys",
    "loss-within-objective": "No write was acknowledged",
    linearizable: "No read was answered",
  });

  inconclusiveWhen("one member was not read after the restart", UNREAD, {
    "read-back-complete": "1 of 6 scans",
    "acknowledged-writes-kept": "lost writes cannot be ruled out",
    "no-stale-values": "values cannot be ruled out",
    "no-duplicate-writes": "duplicates cannot be ruled out",
    "transactions-atomic": "partial transactions cannot be ruled out",
    "loss-within-objective": "the loss is not known",
    "members-agree": "not every member's data was read",
    "restart-keeps-data": "n2: its data was not fully read",
  });

  inconclusiveWhen("the workload went on after the final test write", INCONSISTENT, {
    "acknowledged-writes-kept": "lost writes cannot be ruled out",
    linearizable: "The ledger is inconsistent",
    "restart-keeps-data": "The ledger is inconsistent",
  });

  inconclusiveWhen("no node was recorded", without(HEALTHY, ["node", "role", "cluster-probe"]), {
    "read-back-complete": "no nodes",
    "acknowledged-writes-kept": "lost writes cannot be ruled out",
    "members-agree": "It is not known",
    "restart-keeps-data": "It is not known",
    "survives-rolling-restart": "no nodes",
  });

  inconclusiveWhen("no recovery point was recorded", without(HEALTHY, "recovery-point"), {
    "loss-within-objective": "no recovery point",
  });

  const earlyBackup = { steps: [{ ...SAVE_STEP, atMs: 4500 }], files: [snapshotAt(4500)], restoredToMs: 4500 };
  inconclusiveWhen("the backup did not have to hold any write", ledgerWithBackup(earlyBackup), {
    "loss-within-objective": "early enough",
  });

  const startData = { kind: "start-data", atMs: AT.workload, itemCount: 5 } as const;
  inconclusiveWhen("the data from before the drill was not compared", withEntries(HEALTHY, [startData]), {
    "acknowledged-writes-kept": "was not read from every member",
  });

  inconclusiveWhen("a member has given no hash", withScanEnd({ stateHash: null }), {
    "members-agree": "hashes are not comparable",
  });

  inconclusiveWhen("the cluster did not recover", withFailedProbes(HEALTHY, "n3", AT.injecting, Infinity), {
    linearizable: "recover",
  });
});

describe("a member's scan", () => {
  const withMarker = (fields: Partial<EntryOf<"marker">>): Ledger => patchEntries(HEALTHY, "marker", {}, fields);
  const withoutHashes = patchEntries(withMarker({ valueHash: null }), "read-back-end", {}, { markerValueHash: null });
  const withoutRevisions = patchEntries(withMarker({ revision: null }), "read-back-end", {}, { revision: null });

  const id = "read-back-complete";
  registerPlantedBugTests([
    [id, "it has stopped halfway", withScanEnd({ complete: false, reason: "deadline" }), "inconclusive", "deadline"],
    [id, "it holds another final test write", withScanEnd({ markerValueHash: "00" }), "inconclusive", "too early"],
    [id, "the final test write has no value", withoutHashes, "inconclusive", "too early"],
    [id, "the final test write has no revision", withoutRevisions, "inconclusive", "not acknowledged"],
    [id, "the final test write got no answer", withMarker({ acknowledged: false }), "inconclusive", "not acknowledged"],
    [id, "it counts other keys than it lists", withScanEnd({ keys: 1 }), "broken", "do not agree"],
    [id, "it has no revision", withScanEnd({ revision: null }), "broken", "do not agree"],
    [id, "it ends twice", withEntries(HEALTHY, entriesOf(HEALTHY, "read-back-end")), "broken", "do not agree"],
    [
      id,
      "it lists a key twice",
      withReadBackKeys(HEALTHY, (keys) => [...keys, ...keys.slice(0, 1)]),
      "broken",
      "do not agree",
    ],
    [
      id,
      "one key lacks its revision",
      withReadBackKeys(HEALTHY, (keys) => keys.map((key, index) => (index === 0 ? { ...key, revision: null } : key))),
      "broken",
      "do not agree",
    ],
  ]);

  const withOtherHash = mapEntries(HEALTHY, "read-back-end", (end) =>
    end.node === "n2" ? { ...end, stateHash: end.stateHash && { ...end.stateHash, hash: "1" } } : end,
  );
  const withOtherRevision = withReadBackKeys(HEALTHY, (keys) => keys.map((key) => ({ ...key, revision: "1" })), {
    node: "n2",
  });
  const withOtherValue = withReadBackKeys(HEALTHY, (keys) => keys.map((key) => ({ ...key, valueHash: "00" })), {
    node: "n2",
  });

  registerPlantedBugTests([
    ["members-agree", "only a hash differs", withOtherHash, "failed", "own hashes differ"],
    ["members-agree", "only the keys' revisions differ", withOtherRevision, "failed", "revision 1 on n2"],
    ["members-agree", "only the keys' values differ", withOtherValue, "failed", "on n2"],
    ["members-agree", "the final test write has two revisions", withScanEnd({ revision: "1" }), "failed", "held at 1"],
  ]);
});

describe("time", () => {
  inconclusiveWhen("no fault was injected", without(HEALTHY, "fault"), {
    "timing-reliable": "No fault was injected",
    "recovery-time-within-objective": "No recovery time was measured",
  });

  inconclusiveWhen("Drillbook's own delays are unknown", without(HEALTHY, "loop-lag"), {
    "timing-reliable": "delays were not measured.",
    "recovery-time-within-objective": "cannot be trusted",
  });

  const isInGap = ({ sentAtMs }: EntryOf<"service-probe">): boolean => sentAtMs > 18_500 && sentAtMs % 1000 > 600;
  inconclusiveWhen("each hold has a gap", without(HEALTHY, "service-probe", isInGap), {
    "timing-reliable": "gap in probing",
  });

  inconclusiveWhen(
    "the drill has an alert but no rule",
    withSpec(HEALTHY, { detection: { kind: "none", reason: "" } }),
    {
      "timing-reliable": "no alert rule",
    },
  );

  const longOutage = withSpec(HEALTHY, { detection: { kind: "not-steady", unavailableForMs: 1500 } });
  inconclusiveWhen("the alert fired before its rule would have", longOutage, {
    "timing-reliable": "long enough outage",
  });

  const withoutEarlyFailure = mapEntries(HEALTHY, "service-probe", (probe) =>
    probe.node === "n2" && probe.ok === false && probe.sentAtMs <= AT.detected ? { ...probe, ok: null } : probe,
  );
  inconclusiveWhen("no probe of one member failed before the alert", withoutEarlyFailure, {
    "timing-reliable": "no probe through n2",
  });

  const lateAlert = patchEntries(HEALTHY, "detection", {}, { atMs: AT.runbookStarted + 1 });
  inconclusiveWhen("the alert followed the runbook's start", lateAlert, { "timing-reliable": "before the fault was" });

  const endsAtHold = patchEntries(HEALTHY, "phase", { phase: "read-back" }, { phase: "teardown" });
  inconclusiveWhen("the run ended during the application's hold", withSpec(endsAtHold, { applicationHoldMs: 1000 }), {
    "recovery-time-within-objective": "before the application's recovery was confirmed",
  });
});

describe("the restart", () => {
  const isByHarness = (event: string) => (entry: EntryOf<"process">) =>
    entry.node === "n2" && entry.event === event && entry.atMs > AT.rollingRestart && entry.atMs < AT.allRestarted;
  const lateExit = entriesOf(HEALTHY, "process")
    .filter(isByHarness("exited"))
    .map((exit): LedgerEntry => ({ ...exit, atMs: AT.allRestarted }));

  const withoutId = (fromMs: number, untilMs: number): Ledger =>
    patchStatuses(HEALTHY, (status) => ({ ...status, memberId: null }), fromMs, untilMs);
  const isAfterHoldStart = ({ atMs }: LedgerEntry): boolean => atMs > AT.allRestarted + 1000;
  const shortHold = without(HEALTHY, ["service-probe", "cluster-probe"], isAfterHoldStart);
  const inOtherCluster = patchStatuses(HEALTHY, (status) => ({ ...status, clusterId: "5" }), AT.rollingRestart);

  const id = "survives-rolling-restart";
  const cases: readonly (readonly [condition: string, ledger: Ledger, text: string])[] = [
    ["no member was restarted", without(HEALTHY, "restart"), "did not run its restart test"],
    ["one restart is not recorded", without(HEALTHY, "restart", ({ node }) => node === "n2"), "n2 was restarted"],
    ["a member was never signalled", without(HEALTHY, "process", isByHarness("signalled")), "n2 was restarted"],
    ["a member never exited", without(HEALTHY, "process", isByHarness("exited")), "n2 was restarted"],
    ["a member never started again", without(HEALTHY, "process", isByHarness("started")), "n2 was restarted"],
    ["a member exited again", withEntries(HEALTHY, lateExit), "n2 was restarted"],
    ["the probes end during the hold", shortHold, "probes do not confirm"],
    ["the members' earlier IDs are unknown", withoutId(AT.readBack - 500, AT.readBack), "are not known"],
  ];

  registerPlantedBugTests([
    ...cases.map(([condition, ledger, text]) => [id, condition, ledger, "inconclusive", text] as const),
    [id, "a member is still down", withFailedProbes(HEALTHY, "n2", AT.allRestarted, Infinity), "broken", "not confirm"],
    [id, "the members come back as another cluster", inOtherCluster, "failed", "different member ID or cluster ID"],
  ]);
});
