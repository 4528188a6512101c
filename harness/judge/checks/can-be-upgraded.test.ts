/** The next version on the recovered data: whose word is needed to blame the runbook, and what proves nothing. */
import { mapEntries, healthyLedger, without, withEntries } from "../../../fixtures/ledgers/build.ts";
import { registerPlantedBugTests, type PlantedBugCase } from "../../../fixtures/ledgers/planted.ts";
import type { Ledger, UpgradedMember, UpgradeEntry } from "../../ledger/index.ts";

const healthy = healthyLedger();
const FATAL = '{"level":"fatal","error":"membership: too many learner members in cluster"}';

const upgraded = (change: Partial<UpgradeEntry>): Ledger =>
  mapEntries(healthy, "upgrade", (one) => ({ ...one, ...change }));
const onN2 = (change: Partial<UpgradedMember>): Ledger =>
  mapEntries(healthy, "upgrade", (one) => ({
    ...one,
    members: one.members.map((member) => (member.node === "n2" ? { ...member, ...change } : member)),
  }));
const refused = onN2({ write: "refused", isRunning: false, fatalLine: FATAL });
const oldData = healthy.entries.find((one) => one.kind === "old-data");

const rows: readonly (readonly [what: string, Ledger, PlantedBugCase[3], RegExp])[] = [
  ["every member took a write", healthy, "passed", /^etcd 3\.7\.3 started on the data of 3 members/],
  [
    "one refuses to start",
    refused,
    "failed",
    /: etcd 3\.7\.3 does not .* n2 \(membership: too many .* cluster\), and 3\.6\.14 did\..* latest 3\.6 release.*\nn2: \{/,
  ],
  [
    "one refuses to start, and its data may lie elsewhere",
    oldData === undefined ? healthy : withEntries(refused, [{ ...oldData, event: "failed", detail: "no room" }]),
    "inconclusive",
    /n2 has ended: .*too many learner/,
  ],
  [
    "one ended without a word",
    onN2({ write: "refused", isRunning: false }),
    "inconclusive",
    /n2 has ended: its log does not say why/,
  ],
  [
    "the machine has no room for one",
    onN2({ write: "refused", isRunning: false, fatalLine: '{"level":"fatal","error":"no space left on device"}' }),
    "inconclusive",
    /n2 has ended: .*no space left/,
  ],
  ["one ended after its write", onN2({ isRunning: false }), "inconclusive", /n2 has ended/],
  ["one took no write in time", onN2({ write: "unknown" }), "inconclusive", /n2 took no write in time/],
  ["a fatal line of one that still runs", onN2({ fatalLine: FATAL }), "passed", /3 members/],
  ["nobody is a member", upgraded({ members: [] }), "inconclusive", /not known/],
  [
    "it was not tried",
    upgraded({ skipReason: "there is none", members: [] }),
    "skipped",
    /^Upgrade not checked: there is none\./,
  ],
  ["the drill did not come to it", without(healthy, "upgrade"), "inconclusive", /^The upgrade was not attempted/],
  [
    "no other version is recorded",
    { ...healthy, header: { ...healthy.header, environment: { ...healthy.header.environment, programs: [] } } },
    "inconclusive",
    /which version/,
  ],
];
registerPlantedBugTests(rows.map((row) => ["can-be-upgraded", ...row]));
