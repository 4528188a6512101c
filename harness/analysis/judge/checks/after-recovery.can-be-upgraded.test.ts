/** Tests when a failed upgrade counts against the runbook. */
import { mapEntries, healthyLedger, without, withEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { withSpec } from "../../../../fixtures/builders/ledgers/edit.ts";
import { registerPlantedBugTests, type PlantedBugCase } from "../../../../fixtures/builders/ledgers/planted.ts";
import type { EntryOf, Ledger, UpgradedMember } from "../../../ledger/index.ts";

const healthy = healthyLedger();
const FATAL = '{"level":"fatal","error":"membership: too many learner members in cluster"}';

const upgraded = (change: Partial<EntryOf<"upgrade">>): Ledger =>
  mapEntries(healthy, "upgrade", (entry) => ({ ...entry, ...change }));
const onN2 = (change: Partial<UpgradedMember>): Ledger =>
  mapEntries(healthy, "upgrade", (entry) => ({
    ...entry,
    members: entry.members.map((member) => (member.node === "n2" ? { ...member, ...change } : member)),
  }));
const refused = onN2({ write: "refused", isRunning: false, fatalLine: FATAL });
const oldData = healthy.entries.find((entry) => entry.kind === "old-data");

const rows: readonly (readonly [condition: string, Ledger, PlantedBugCase[3], PlantedBugCase[4]])[] = [
  ["every member accepts a write", healthy, "passed", /^etcd 3\.7\.3 started on the data of 3 members/],
  [
    "a member exits with a fatal error",
    refused,
    "failed",
    [
      ": etcd 3.7.3 does not start on the data of n2 (membership: too many learner members in cluster), although 3.6.14 did.",
      /did\..* latest 3\.6 release.*\nn2: \{/,
    ],
  ],
  [
    "a member exits after the test of the old data has failed",
    oldData === undefined ? healthy : withEntries(refused, [{ ...oldData, event: "failed", detail: "no room" }]),
    "inconclusive",
    /n2 exited: .*too many learner/,
  ],
  [
    "a member exits without a fatal log line",
    onN2({ write: "refused", isRunning: false }),
    "inconclusive",
    /n2 exited: its log does not say why/,
  ],
  [
    "a member exits because the disk is full",
    onN2({ write: "refused", isRunning: false, fatalLine: '{"level":"fatal","error":"no space left on device"}' }),
    "inconclusive",
    /n2 exited: .*no space left/,
  ],
  ["a member exits after its write", onN2({ isRunning: false }), "inconclusive", /n2 exited/],
  ["a member accepts no write in time", onN2({ write: "unknown" }), "inconclusive", /n2 accepted no write in time/],
  ["a member logs a fatal line, but keeps running", onN2({ fatalLine: FATAL }), "passed", /3 members/],
  ["no member is recorded", upgraded({ members: [] }), "inconclusive", /not known/],
  [
    "a requested upgrade was not tried",
    upgraded({ skipReason: "there is none", members: [] }),
    "inconclusive",
    /^Upgrade not checked: there is none\./,
  ],
  [
    "an old ledger has not tried an upgrade that nobody requested",
    withSpec(upgraded({ skipReason: "there is none", members: [] }), { checks: [{ id: "can-be-upgraded" }] }),
    "skipped",
    /^Upgrade not checked: there is none\./,
  ],
  [
    "the drill did not reach the upgrade",
    without(healthy, "upgrade"),
    "inconclusive",
    /^The upgrade was not attempted/,
  ],
  [
    "no other version is recorded",
    { ...healthy, header: { ...healthy.header, environment: { ...healthy.header.environment, programs: [] } } },
    "inconclusive",
    /which version/,
  ],
];
registerPlantedBugTests(rows.map((row) => ["can-be-upgraded", ...row]));
