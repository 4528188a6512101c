import { healthyLedger } from "../../../../fixtures/builders/ledgers/build.ts";
import { withCheck, withEntries } from "../../../../fixtures/builders/ledgers/edit.ts";
import { registerPlantedBugTests } from "../../../../fixtures/builders/ledgers/planted.ts";
import { comparedKeys, ledgerWithNewMember } from "../../../../fixtures/builders/ledgers/with-new-member.ts";
import { AT } from "../../../../fixtures/builders/ledgers/world.ts";
import type { DataDirectory, EntryOf, Ledger } from "../../../ledger/index.ts";

const CHECK = "new-member-gets-data";

const SAME_KEYS = ledgerWithNewMember(comparedKeys());
const NOT_TRIED = ledgerWithNewMember({ status: "not-tried", reason: "--keep preserves the cluster" });
const NOT_JOINED = ledgerWithNewMember({ status: "failed", node: "n1", error: "it exited: no space left on device" });

const WITHOUT_LOG = { found: "empty", lacks: "log" } as const;

interface Start {
  readonly data: Partial<DataDirectory>;
  readonly settings?: Readonly<Record<string, string>>;
}

/** Adds these starts of n2, in their order. */
function withStarts(ledger: Ledger, ...starts: readonly Start[]): Ledger {
  const identity = { clusterId: null, memberId: null, revision: null };
  const directory = { path: "/var/lib/etcd", owner: "etcd", denied: null, found: "data", ...identity } as const;

  const entries = starts.map(({ data, settings = {} }, index): EntryOf<"member-state"> => {
    const atMs = AT.readBack + index;
    const process = { node: "n2", process: "etcd", startedAtMs: atMs, user: "etcd" };
    const files = { ignoredSettings: {}, settingFiles: [], tlsFiles: [] };
    return {
      kind: "member-state",
      atMs,
      when: "start",
      ...process,
      ...files,
      settings,
      data: { ...directory, ...data },
    };
  });
  return withEntries(ledger, entries);
}

registerPlantedBugTests([
  [CHECK, "the new member has every key", SAME_KEYS, "passed", "got all 80 keys"],
  [CHECK, "it lacks one key", ledgerWithNewMember(comparedKeys({ missing: 1 })), "failed", "lacks 1 of"],
  [CHECK, "one value differs", ledgerWithNewMember(comparedKeys({ otherValue: 1 })), "failed", "another value"],
  [
    CHECK,
    "one revision differs",
    ledgerWithNewMember(comparedKeys({ otherRevision: 1 })),
    "failed",
    "another revision",
  ],
  [CHECK, "it has one key more", ledgerWithNewMember(comparedKeys({ extra: 1 })), "failed", "that the cluster lacks"],
  [CHECK, "no key was read", ledgerWithNewMember(comparedKeys({ expected: 0 })), "inconclusive", "No key was read"],
  [CHECK, "it could not join", NOT_JOINED, "inconclusive", "no space left on device"],
  [CHECK, "the drill may not add one", NOT_TRIED, "skipped", "--keep"],
  [CHECK, "the ledger has no attempt", withCheck(healthyLedger(), { id: CHECK }), "inconclusive", "did not test"],

  [
    CHECK,
    "a founder had no log, and none was added",
    withStarts(NOT_TRIED, { data: WITHOUT_LOG }),
    "failed",
    "without its log on n2",
  ],
  [
    CHECK,
    "a founder had no log, and none could join",
    withStarts(NOT_JOINED, { data: WITHOUT_LOG }),
    "failed",
    "without its log on n2",
  ],
  [
    CHECK,
    "a founder had no log, and restarted on its new one",
    withStarts(SAME_KEYS, { data: WITHOUT_LOG }, { data: {} }),
    "failed",
    "without its log on n2",
  ],
  [
    CHECK,
    "a member without a log joined a running cluster",
    withStarts(SAME_KEYS, { data: WITHOUT_LOG, settings: { "initial-cluster-state": "existing" } }),
    "passed",
    "got all",
  ],
  [
    CHECK,
    "a founder had no log, but was emptied later",
    withStarts(SAME_KEYS, { data: WITHOUT_LOG }, { data: { found: "missing" } }),
    "passed",
    "got all",
  ],
  [
    CHECK,
    "a founder had no log, but moved to other data",
    withStarts(SAME_KEYS, { data: WITHOUT_LOG }, { data: { path: "/restored" } }),
    "passed",
    "got all",
  ],
]);
