/** Planted ledgers: all members have lost their data, and have restarted empty before the runbook. */
import { expect, test } from "vitest";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import {
  AT,
  entriesOf,
  healthyLedger,
  patchEntries,
  withEntries,
  without,
  withoutReadBackKeys,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";
import { clusterChanges } from "../../changes/index.ts";
import type { Ledger, LedgerEntry } from "../../../ledger/index.ts";
import { runReport } from "../../report/index.ts";
import { changesByStep } from "../change-log/index.ts";
import { judge } from "../index.ts";

/** Its runbook begins at 16.9 s, restores all three members, and starts two of them at 18.3 s. */
const NEVER_STARTED = await readRecording("never-started");
const STATES_BEFORE = entriesOf(NEVER_STARTED, "member-state").filter(({ when }) => when === "before");

const USERS_CHANGED = {
  kind: "cluster-change",
  subject: "authentication",
  change: "changed",
  name: null,
  count: 1,
} as const;

function emptyStartsAt(atMs: number): readonly LedgerEntry[] {
  return STATES_BEFORE.map((state) => {
    const data = state.data && ({ ...state.data, found: "empty" } as const);
    return { ...state, when: "start", atMs, startedAtMs: atMs, data };
  });
}

/** Every key from before the last put that precedes the fault is gone. The empty cluster has taken that put. */
function wipedLedger(): Ledger {
  const healthy = healthyLedger();
  const puts = entriesOf(healthy, "operation").filter(({ op }) => op === "put");
  const lastPut = puts.findLast(({ atMs, outcome }) => outcome === "acknowledged" && atMs < AT.injecting);
  const wipedAtMs = lastPut?.sentAtMs ?? 0;
  const oldHashes = new Set(puts.filter(({ sentAtMs }) => sentAtMs < wipedAtMs).map(({ valueHash }) => valueHash));

  const wiped = withoutReadBackKeys(healthy, ({ valueHash }) => oldHashes.has(valueHash));
  const completeLog = [...entriesOf(NEVER_STARTED, "change-log"), ...entriesOf(NEVER_STARTED, "members-watched")];
  const added = [
    ...STATES_BEFORE,
    ...emptyStartsAt(wipedAtMs),
    ...completeLog.map((entry) => ({ ...entry, atMs: AT.readBack })),
  ];
  const unlogged = without(wiped, ["member-state", "file-change"]);
  return withSpec(withEntries(unlogged, added), { recoveryPoint: { kind: "everything", description: "all" } });
}

test("passes transactions-atomic when the fault wiped the keys", () => {
  expect(findingOf(wipedLedger(), "transactions-atomic").outcome).toBe("passed");
});

test("names the members that no step has restored", () => {
  expect(findingOf(wipedLedger(), "acknowledged-writes-kept")).toMatchObject({
    outcome: "failed",
    summary: expect.stringContaining("n1, n2 and n3 started empty before the runbook"),
  });
});

test("starts the headline with the failed step if the runbook has restored nothing", () => {
  const stopped = patchEntries(wipedLedger(), "step", { part: "recovery" }, { exitCode: 1 });

  expect(runReport(stopped, judge(stopped)).headline).toMatch(
    /^Stopped at line \d+ before any data was restored.* are lost/,
  );
});

test.for([
  { situation: "the first poll finds the empty cluster", fromMs: 7000, untilMs: 17_000, isBlamed: false },
  { situation: "a later poll finds it", fromMs: 16_950, untilMs: 17_000, isBlamed: true },
  { situation: "the first poll finds a restored cluster", fromMs: 7000, untilMs: 18_450, isBlamed: true },
])("decides who has changed the users if $situation", ({ fromMs, isBlamed, untilMs }) => {
  const unchanged = without(NEVER_STARTED, "cluster-change");
  const ledger = withEntries(unchanged, [
    ...emptyStartsAt(15_000),
    { ...USERS_CHANGED, atMs: untilMs, fromMs, untilMs },
  ]);
  const run = { ledger, nodes: [], timeline: judge(ledger).timeline };

  expect(clusterChanges(run, "authentication")).toHaveLength(isBlamed ? 1 : 0);
});

test.for([
  { situation: "a restore brings back the old users", fromMs: 17_500, isAsAtStart: true, isListed: false },
  { situation: "a restore brings other users", fromMs: 17_500, isAsAtStart: false, isListed: true },
  { situation: "a step creates users on running members", fromMs: 18_350, isAsAtStart: true, isListed: true },
])("decides whether a step has changed the users if $situation", ({ fromMs, isAsAtStart, isListed }) => {
  const emptying = { ...USERS_CHANGED, atMs: 17_000, fromMs: 7000, untilMs: 17_000 };
  const refilling = { ...USERS_CHANGED, atMs: 18_450, fromMs, untilMs: 18_450, ...(isAsAtStart && { isAsAtStart }) };
  const unchanged = without(NEVER_STARTED, "cluster-change");
  const ledger = withEntries(unchanged, [...emptyStartsAt(15_000), emptying, refilling]);

  const listedChanges = [...changesByStep(ledger).values()].flat();

  expect(listedChanges.some(({ name }) => name === "authentication")).toBe(isListed);
});

test("advises to start a member only if the others were restored", () => {
  const exits = entriesOf(NEVER_STARTED, "process").filter(
    ({ actor, event }) => actor === "fault" && event === "exited",
  );
  const laterExits = exits.map((exit) => ({ ...exit, atMs: 17_600 }));
  const restored = withEntries(NEVER_STARTED, [...emptyStartsAt(15_000), ...laterExits]);
  const partlyRestored = without(restored, "file-change", ({ node }) => node !== "n3");
  const fixesOf = (ledger: Ledger) => judge(ledger).causes?.flatMap(({ fix }) => fix ?? []);

  expect(fixesOf(restored)).toEqual(["start it on n3."]);
  expect(fixesOf(partlyRestored)).toEqual([]);
});

test.for([
  { when: "before", outcome: "broken" },
  { when: "after", outcome: "failed" },
])("is $outcome with lost writes if the harness stops the runbook $when its restore", ({ outcome, when }) => {
  const error = {
    kind: "run-error",
    atMs: AT.teardown,
    outcome: "broken",
    phase: "runbook",
    message: "the disk is full",
  } as const;
  const dataChanges = entriesOf(NEVER_STARTED, "file-change").map(
    (change) => ({ ...change, change: "moved" }) as const,
  );
  const starts = STATES_BEFORE.map(
    (state) => ({ ...state, when: "start", atMs: 19_000, startedAtMs: 19_000 }) as const,
  );
  const restore = when === "after" ? [...dataChanges, ...starts] : [];

  expect(judge(withEntries(wipedLedger(), [...restore, error])).outcome).toBe(outcome);
});

test.for(["complete", "missing"])(
  "does not credit a runbook that only saves a log; the change log is %s",
  async (log) => {
    const restored = await readRecording("restored-in-turn");
    const onlySaved = patchEntries(without(restored, "cluster-change"), "file-change", {}, { path: "/root/etcd.log" });
    const healed = patchEntries(onlySaved, "process", { actor: "runbook" }, { actor: null });

    const { notes } = judge(log === "complete" ? healed : without(healed, "change-log"));

    expect(notes).toContainEqual(expect.stringContaining("the cluster came back by itself"));
  },
);
