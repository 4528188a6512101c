/** The old data of a lost member: what proves that it came back, that it was refused, and what proves neither. */
import { expect, test } from "vitest";
import { AT, mapEntries, entriesOf, healthyLedger, without, withEntries } from "../../../fixtures/ledgers/build.ts";
import {
  returningMembersLedger,
  LOST_NODES,
  ledgerWithFencedMembers,
  splitBrainLedger,
} from "../../../fixtures/ledgers/returning-members.ts";
import type { Ledger, MemberStatus, OldDataAttempt, OldDataEntry } from "../../ledger/index.ts";
import { judge } from "../index.ts";

const healthy = healthyLedger();

const seen = (node: string, change: (status: MemberStatus) => MemberStatus): Ledger =>
  mapEntries(healthy, "old-data-probe", (look) => ({
    ...look,
    statuses: look.statuses.map((status) => (status.node === node ? change(status) : status)),
  }));
const attempts = (ledger: Ledger, change: Partial<OldDataAttempt>): Ledger =>
  mapEntries(ledger, "old-data-probe", (look) => ({
    ...look,
    attempts: look.attempts.map((one) => ({ ...one, ...change })),
  }));
const ended = (change: Partial<OldDataEntry>, ledger = healthy): Ledger =>
  mapEntries(ledger, "old-data", (one) => (one.event === "ended" ? { ...one, ...change } : one));
const answering = seen("n2", (status) => ({ ...status, answered: true, reason: null, memberId: "12" }));

const unknownWrite = (ledger: Ledger): Ledger => attempts(ledger, { write: "unknown", writeReason: "deadline" });
/** Its own view as that of the recovered member whose place it took. */
const asListed = (change: Partial<MemberStatus>): Ledger =>
  mapEntries(healthy, "old-data-probe", (look) => ({
    ...look,
    statuses: look.statuses.map((status) =>
      status.node === "n2"
        ? { ...(look.statuses.find((one) => one.node === "n1") ?? status), node: "n2", memberId: "22", ...change }
        : status,
    ),
  }));
const rejoined = asListed({});
const leaderless = asListed({ leaderId: null });
const [onlyLook] = entriesOf(healthy, "old-data-probe");
const silencedInTheEnd =
  onlyLook === undefined
    ? healthy
    : withEntries(healthy, [
        {
          ...onlyLook,
          atMs: onlyLook.atMs + 1,
          sentAtMs: onlyLook.sentAtMs + 1,
          statuses: onlyLook.statuses.map((status) => ({ ...status, answered: false, members: null, clusterId: null })),
        },
      ]);

test.each<readonly [string, Ledger, string, RegExp]>([
  ["it was refused", healthy, "passed", /as its log shows/],
  [
    "it ran, and its write was refused",
    ended({ refusals: [], isRunning: true }, answering),
    "passed",
    /refused a write/,
  ],
  [
    "it ran, and nobody knows of its write",
    ended({ refusals: [], isRunning: true }, unknownWrite(answering)),
    "inconclusive",
    /not known whether the cluster would refuse it/,
  ],
  [
    "it is a member again: listed, of the same cluster, with a leader",
    ended({ refusals: [], isRunning: true }, unknownWrite(rejoined)),
    "failed",
    /n2 is the listed member 22 .* with a leader/,
  ],
  ["it says that it is a listed member and has no leader", unknownWrite(leaderless), "passed", /as its log shows/],
  ["the others no longer answer in the end", silencedInTheEnd, "inconclusive", /other member answered/],
  ["it takes writes", attempts(healthy, { write: "acknowledged", writeReason: null }), "failed", /a write through n2/],
  [
    "it answers reads",
    attempts(healthy, { read: "acknowledged", readReason: null }),
    "failed",
    /a read through n2 was answered/,
  ],
  [
    "another member lists it again",
    seen("n1", (status) => ({
      ...status,
      members: status.members?.map((one) => (one.name === "n2" ? { ...one, memberId: "12" } : one)) ?? null,
    })),
    "failed",
    /n1 listed 11, 22, 23 and lists 11, 12, 23/,
  ],
  [
    "another member's revision goes back",
    seen("n3", (status) => ({ ...status, revision: "7" })),
    "failed",
    /n3 went back/,
  ],
  [
    "another member is in another cluster",
    seen("n3", (status) => ({ ...status, clusterId: "5" })),
    "failed",
    /is in 5/,
  ],
  ["it ended for a reason that nobody knows", ended({ refusals: [] }), "inconclusive", /logged no refusal/],
  [
    "nobody heard of the others",
    seen("n1", (status) => ({ ...status, members: null })),
    "inconclusive",
    /other member answered/,
  ],
  ["no look", without(healthy, "old-data-probe"), "inconclusive", /other member answered/],
  [
    "no process was started",
    without(healthy, "process", (one) => one.atMs >= AT.oldData),
    "inconclusive",
    /does not show that a process/,
  ],
  ["it was not tried", without(healthy, "old-data"), "inconclusive", /No lost member was started/],
  [
    "the trial was cut short",
    without(healthy, "old-data", (one) => one.event === "ended"),
    "inconclusive",
    /did not finish/,
  ],
  [
    "it could not be started",
    mapEntries(healthy, "old-data", (one) => ({ ...one, event: "failed", detail: "no room" })),
    "inconclusive",
    /no room/,
  ],
  [
    "there was none",
    mapEntries(healthy, "old-data", (one) => ({ ...one, event: "none", detail: "nothing was lost" })),
    "skipped",
    /nothing was lost/,
  ],
])("%s", expectFinding);

const comingBack = returningMembersLedger();
const fenced = ledgerWithFencedMembers();
const [survivorOfBoth] = LOST_NODES;
const endedOn = (node: string | undefined, change: Partial<OldDataEntry>, ledger: Ledger): Ledger =>
  mapEntries(ledger, "old-data", (one) =>
    one.event === "ended" && (node === undefined || one.node === node) ? { ...one, ...change } : one,
  );
const inUse = (node: string): Ledger =>
  mapEntries(fenced, "old-data", (one) => (one.node === LOST_NODES[0] ? { ...one, node, event: "in-use" } : one));

test.each<readonly [string, Ledger, string, RegExp]>([
  ["both are refused", comingBack, "passed", /data of n4 was refused.*data of n5 was refused/],
  [
    "both lead themselves and serve",
    splitBrainLedger(),
    "failed",
    /write through n4.*n5 is the member 15 of a separate cluster/,
  ],
  [
    "both know a leader, and answer nothing else",
    attempts(splitBrainLedger(), {
      write: "unknown",
      writeReason: "deadline",
      read: "unknown",
      readReason: "deadline",
    }),
    "failed",
    /a separate cluster/,
  ],
  ["both are fenced", fenced, "passed", /n4 there was nothing to start: it is fenced.*n5 there was nothing/],
  [
    "both are fenced, and something answers there",
    attempts(fenced, { read: "acknowledged" }),
    "failed",
    /read through n4/,
  ],
  ["both are fenced, and nobody looked", without(fenced, "old-data-probe"), "inconclusive", /other member answered/],
  [
    "one was refused and runs on alone",
    endedOn(survivorOfBoth, { isRunning: true }, comingBack),
    "passed",
    /n4 was refused/,
  ],
  [
    "both were refused by somebody and run on",
    endedOn(undefined, { isRunning: true }, comingBack),
    "inconclusive",
    /n4 was refused by one member, but still runs/,
  ],
  ["one ended without a word", endedOn("n5", { refusals: [] }, comingBack), "inconclusive", /n5 .* logged no refusal/],
  [
    "the trial of one was cut short",
    without(comingBack, "old-data", ({ event, node }) => event === "ended" && node === "n5"),
    "inconclusive",
    /did not finish/,
  ],
  [
    "one could not be started",
    endedOn("n5", { event: "failed", detail: "no room" }, comingBack),
    "inconclusive",
    /n5: no room/,
  ],
  [
    "one was started before, and not now",
    mapEntries(comingBack, "process", (one) => (one.node === "n5" ? { ...one, atMs: 10 } : one)),
    "inconclusive",
    /does not show that a process/,
  ],
  ["one was taken into use by the runbook", inUse("n3"), "passed", /n3 was in use again/],
  ["on one a process runs that is no member's", inUse("n4"), "inconclusive", /not a listed member/],
])("of several machines that come back: %s", expectFinding);

function expectFinding(_what: string, ledger: Ledger, outcome: string, says: RegExp): void {
  const finding = judge(ledger).findings.find((one) => one.checkId === "old-data-cannot-rejoin");
  expect([finding?.outcome, [finding?.summary, ...(finding?.details ?? [])].join(" ")]).toEqual([
    outcome,
    expect.stringMatching(says),
  ]);
}
