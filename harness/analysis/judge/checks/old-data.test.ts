/** Tests the check of lost members that return with their old data. */
import { describe } from "vitest";
import {
  AT,
  mapEntries,
  entriesOf,
  healthyLedger,
  without,
  withEntries,
} from "../../../../fixtures/builders/ledgers/build.ts";
import {
  returningMembersLedger,
  LOST_NODES,
  ledgerWithFencedMembers,
  splitBrainLedger,
} from "../../../../fixtures/builders/ledgers/returning-members.ts";
import { registerPlantedBugTests } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { Ledger, MemberStatus, OldDataAttempt, OldDataEntry } from "../../../ledger/index.ts";
import type { Finding } from "../index.ts";

const healthy = healthyLedger();

const withStatus = (node: string, change: (status: MemberStatus) => MemberStatus): Ledger =>
  mapEntries(healthy, "old-data-probe", (probe) => ({
    ...probe,
    statuses: probe.statuses.map((status) => (status.node === node ? change(status) : status)),
  }));
const attempts = (ledger: Ledger, change: Partial<OldDataAttempt>): Ledger =>
  mapEntries(ledger, "old-data-probe", (probe) => ({
    ...probe,
    attempts: probe.attempts.map((attempt) => ({ ...attempt, ...change })),
  }));
const ended = (change: Partial<OldDataEntry>, ledger = healthy): Ledger =>
  mapEntries(ledger, "old-data", (entry) => (entry.event === "ended" ? { ...entry, ...change } : entry));
const answering = withStatus("n2", (status) => ({ ...status, answered: true, reason: null, memberId: "12" }));

const crashedAtMessage = ended({ refusals: [], hasCrashedAtMessage: true });
/** Gives the member on n2 the same id before the fault as after the recovery. */
const stillListed = (ledger: Ledger): Ledger =>
  mapEntries(ledger, "cluster-probe", (probe) => ({
    ...probe,
    statuses: probe.statuses.map((status) => (status.node === "n2" ? { ...status, memberId: "22" } : status)),
  }));

const unknownWrite = (ledger: Ledger): Ledger => attempts(ledger, { write: "unknown", writeReason: "deadline" });
/** Makes the old member report the id of the member that replaced it. */
const asListed = (change: Partial<MemberStatus>): Ledger =>
  mapEntries(healthy, "old-data-probe", (probe) => ({
    ...probe,
    statuses: probe.statuses.map((status) =>
      status.node === "n2"
        ? { ...(probe.statuses.find(({ node }) => node === "n1") ?? status), node: "n2", memberId: "22", ...change }
        : status,
    ),
  }));
const rejoined = asListed({});
const leaderless = asListed({ leaderId: null });
const [onlyProbe] = entriesOf(healthy, "old-data-probe");
const silencedInTheEnd =
  onlyProbe === undefined
    ? healthy
    : withEntries(healthy, [
        {
          ...onlyProbe,
          atMs: onlyProbe.atMs + 1,
          sentAtMs: onlyProbe.sentAtMs + 1,
          statuses: onlyProbe.statuses.map((status) => ({
            ...status,
            answered: false,
            members: null,
            clusterId: null,
          })),
        },
      ]);

describeCases("one returning member", [
  ["its log shows a refusal", healthy, "passed", /as its log shows/],
  [
    "it ran, and its write was refused",
    ended({ refusals: [], isRunning: true }, answering),
    "passed",
    /refused a write/,
  ],
  [
    "it ran, and its write got no reply",
    ended({ refusals: [], isRunning: true }, unknownWrite(answering)),
    "inconclusive",
    /not known whether the cluster would refuse it/,
  ],
  [
    "it rejoined the cluster and has a leader",
    ended({ refusals: [], isRunning: true }, unknownWrite(rejoined)),
    "failed",
    /n2 is the listed member 22 .* with a leader/,
  ],
  ["it says that it is a listed member and has no leader", unknownWrite(leaderless), "passed", /as its log shows/],
  ["the other members miss the last probe", silencedInTheEnd, "inconclusive", /other member answered/],
  ["it takes writes", attempts(healthy, { write: "acknowledged", writeReason: null }), "failed", /a write through n2/],
  [
    "it answers reads",
    attempts(healthy, { read: "acknowledged", readReason: null }),
    "failed",
    /a read through n2 was answered/,
  ],
  [
    "another member lists it again",
    withStatus("n1", (status) => ({
      ...status,
      members: status.members?.map((member) => (member.name === "n2" ? { ...member, memberId: "12" } : member)) ?? null,
    })),
    "failed",
    /n1 listed 11, 22, 23 and lists 11, 12, 23/,
  ],
  [
    "it stays silent, but another member elects it",
    withStatus("n3", (status) => ({ ...status, leaderId: "12", term: "99" })),
    "failed",
    /n3 has elected the old member on n2/,
  ],
  [
    "another member names its id as the leader of the term before its return",
    withStatus("n3", (status) => ({ ...status, leaderId: "12" })),
    "passed",
    /as its log shows/,
  ],
  [
    "another member's revision goes back",
    withStatus("n3", (status) => ({ ...status, revision: "7" })),
    "failed",
    /n3 rolled back/,
  ],
  [
    "another member is in another cluster",
    withStatus("n3", (status) => ({ ...status, clusterId: "5" })),
    "failed",
    /is in 5/,
  ],
  ["it exited without logging a refusal", ended({ refusals: [] }), "inconclusive", /logged no refusal/],
  ["it crashed at a message for its successor", crashedAtMessage, "passed", /no longer a member/],
  ["it crashed at a message, but is still listed", stillListed(crashedAtMessage), "inconclusive", /logged no refusal/],
  [
    "another member reports no member list",
    withStatus("n1", (status) => ({ ...status, members: null })),
    "inconclusive",
    /other member answered/,
  ],
  ["no probe ran", without(healthy, "old-data-probe"), "inconclusive", /other member answered/],
  [
    "no process was started",
    without(healthy, "process", (entry) => entry.atMs >= AT.oldData),
    "inconclusive",
    /does not show that a process/,
  ],
  ["it was not tried", without(healthy, "old-data"), "inconclusive", /did not test whether a lost member/],
  [
    "the trial was cut short",
    without(healthy, "old-data", (entry) => entry.event === "ended"),
    "inconclusive",
    /did not finish/,
  ],
  [
    "it could not be started",
    mapEntries(healthy, "old-data", (entry) => ({ ...entry, event: "failed", detail: "no room" })),
    "inconclusive",
    /no room/,
  ],
  [
    "no member was lost",
    mapEntries(healthy, "old-data", (entry) => ({ ...entry, event: "none", detail: "nothing was lost" })),
    "skipped",
    /nothing was lost/,
  ],
]);

const comingBack = returningMembersLedger();
const fenced = ledgerWithFencedMembers();
const [survivorOfBoth] = LOST_NODES;
const endedOn = (node: string | undefined, change: Partial<OldDataEntry>, ledger: Ledger): Ledger =>
  mapEntries(ledger, "old-data", (entry) =>
    entry.event === "ended" && (node === undefined || entry.node === node) ? { ...entry, ...change } : entry,
  );
const inUse = (node: string): Ledger =>
  mapEntries(fenced, "old-data", (entry) =>
    entry.node === LOST_NODES[0] ? { ...entry, node, event: "in-use" } : entry,
  );

describeCases("two returning members", [
  ["both are refused", comingBack, "passed", /member on n4 was refused.*member on n5 was refused/],
  [
    "both elect a leader and serve",
    splitBrainLedger(),
    "failed",
    /write through n4.*n5 is the member 15 of a separate cluster/s,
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
  ["both are fenced", fenced, "passed", "n4 no old member was left to start, so it cannot rejoin. On n5 no old member"],
  ["both are fenced, yet a read is answered", attempts(fenced, { read: "acknowledged" }), "failed", /read through n4/],
  ["both are fenced, and no probe ran", without(fenced, "old-data-probe"), "inconclusive", /other member answered/],
  [
    "one was refused and runs on alone",
    endedOn(survivorOfBoth, { isRunning: true }, comingBack),
    "passed",
    /n4 was refused/,
  ],
  [
    "both were refused and keep running",
    endedOn(undefined, { isRunning: true }, comingBack),
    "inconclusive",
    /n4 was refused by one member, but still runs/,
  ],
  [
    "one exited without logging a refusal",
    endedOn("n5", { refusals: [] }, comingBack),
    "inconclusive",
    /n5 .* logged no refusal/,
  ],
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
    "the only recorded start of one precedes the test",
    mapEntries(comingBack, "process", (entry) => (entry.node === "n5" ? { ...entry, atMs: 10 } : entry)),
    "inconclusive",
    /does not show that a process/,
  ],
  ["the runbook reused one as a member", inUse("n3"), "passed", /n3 was in use again/],
  ["one runs a process that is no member", inUse("n4"), "inconclusive", /not a listed member/],
]);

type Case = readonly [condition: string, ledger: Ledger, outcome: Finding["outcome"], expectedText: RegExp | string];

function describeCases(title: string, cases: readonly Case[]): void {
  describe(`with ${title}`, () => {
    registerPlantedBugTests(cases.map((row) => ["old-data-cannot-rejoin", ...row]));
  });
}
