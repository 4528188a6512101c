import { expect, test } from "vitest";
import {
  AT,
  entriesOf,
  healthyLedger,
  mapEntries,
  patchEntries,
  withEntries,
  without,
} from "../../../fixtures/builders/ledgers/build.ts";
import { fileChange, fileState } from "../../../fixtures/builders/ledgers/file-entries.ts";
import { MEMBER_ENTRY_SAMPLES } from "../../../fixtures/builders/ledgers/member-entries.ts";
import type { EntryOf, Ledger, LedgerEntry } from "../../ledger/index.ts";
import { lastChangeOf, measureRecovery } from "./index.ts";

/** The cluster is good before `LATE_MS`, and the runbook goes on until `END_MS`. */
const LATE_MS = 18_000;
const END_MS = 18_300;

const withoutLog = mapEntries(healthyLedger(), "runbook", (entry) =>
  entry.event === "ended" ? { ...entry, atMs: END_MS } : entry,
);
const logged = withEntries(withoutLog, [
  ...MEMBER_ENTRY_SAMPLES.filter(({ kind }) => kind === "member-state" || kind === "members-watched"),
  { kind: "change-log", atMs: END_MS, event: "ended", nodes: ["n1"] },
]);

test("extends the recovery time's upper bound to the runbook's end if only the load's keys are watched", () => {
  const partial = patchEntries(logged, "members-watched", {}, { seesOnlyOwnKeys: true });
  const { high, low } = measureRecovery(logged).recoveryTimeMs;

  expect(high).toBeLessThan(END_MS - AT.injecting);
  expect(measureRecovery(partial).recoveryTimeMs).toMatchObject({ low, high: END_MS - AT.injecting });
});

function earliestEndMs(ledger: Ledger): number {
  return AT.injecting + (measureRecovery(ledger).recoveryTimeMs.low ?? NaN);
}

function startOf(process: string): LedgerEntry {
  const [start] = entriesOf(logged, "process");
  return { ...(start as EntryOf<"process">), atMs: LATE_MS, actor: "runbook", process };
}

function writeOf(path: string, change: "rewritten" | "unchanged" = "rewritten"): LedgerEntry {
  return fileChange(LATE_MS, { path, change, before: fileState(), after: fileState() });
}

function objectChange(change: EntryOf<"object-change">["change"]): LedgerEntry {
  return {
    kind: "object-change",
    atMs: END_MS,
    changedAtMs: LATE_MS,
    change,
    resource: "pods",
    namespace: "a",
    name: "b",
  };
}

function clusterChange(subject: EntryOf<"cluster-change">["subject"], fromMs = LATE_MS): EntryOf<"cluster-change"> {
  const untilMs = fromMs + 290;
  return { kind: "cluster-change", atMs: untilMs, fromMs, untilMs, subject, change: "changed", name: null, count: 1 };
}

test.for(
  Object.entries({
    "a member's start": startOf("etcd"),
    "a change of its settings": writeOf("/etc/default/etcd"),
    "a drop-in": writeOf("/run/systemd/system/etcd.service.d/a.conf"),
    "enabling its unit": writeOf("/etc/systemd/system/multi-user.target.wants/etcd.service"),
    "moving its settings away": fileChange(LATE_MS, { change: "moved", from: "/etc/default/etcd", path: "/root/old" }),
    "a change of an operator's object": objectChange("changed"),
    "a change of the membership": clusterChange("member"),
    "a change of authentication": clusterChange("authentication"),
    "a change of keys": clusterChange("keys"),
  }),
)("counts until %s on a good cluster", ([, change]) => {
  expect(earliestEndMs(withEntries(logged, [change]))).toBe(LATE_MS);
});

test.for(
  Object.entries({
    "a backup service": startOf("backup"),
    "a command in a pod": objectChange("entered"),
    "a change of another client's keys": { ...clusterChange("keys"), hasClientPrefix: true as const },
    "a fresh backup": writeOf("/var/backups/after.db"),
    "settings that are written unchanged": writeOf("/etc/default/etcd", "unchanged"),
  }),
)("does not count %s after the recovery", ([, change]) => {
  expect(earliestEndMs(withEntries(logged, [change]))).toBeLessThan(LATE_MS);
});

test("counts an edit of the settings only if the next start finds other values", () => {
  const endMsIfRestartFinds = (dataDir: string): number => {
    const restarts = entriesOf(logged, "member-state").map((start) => ({
      ...start,
      atMs: END_MS,
      startedAtMs: END_MS,
      settings: { "data-dir": dataDir },
    }));
    return earliestEndMs(withEntries(logged, [writeOf("/etc/default/etcd"), ...restarts]));
  };

  expect(endMsIfRestartFinds("/other")).toBe(LATE_MS);
  expect(endMsIfRestartFinds("/data")).toBeLessThan(LATE_MS);
});

const START = entriesOf(logged, "member-state")[0] ?? expect.unreachable();
const UNIT_FILE = "/etc/systemd/system/etcd.service";
const ENV_FILE = { path: "/etc/default/etcd", names: ["data-dir"] };

test.for<[string, LedgerEntry, Partial<EntryOf<"member-state">>]>([
  [
    "a file that only this start has read",
    writeOf("/etc/new"),
    { settingFiles: [ENV_FILE, { path: "/etc/new", names: [] }] },
  ],
  ["its unit", writeOf(UNIT_FILE), { settingFiles: [{ ...ENV_FILE, path: UNIT_FILE }] }],
  ["a new file of settings", fileChange(LATE_MS, { path: ENV_FILE.path, after: fileState() }), {}],
])("counts a write of %s although the next start finds the same settings", ([, change, fields]) => {
  const restart = { ...START, atMs: END_MS, startedAtMs: END_MS, ...fields };

  expect(earliestEndMs(withEntries(logged, [change, restart]))).toBe(LATE_MS);
});

test("counts an edit of the settings on a node that had no member before", () => {
  const firstStart = { ...START, node: "n4", atMs: END_MS, startedAtMs: END_MS };
  const edit = fileChange(LATE_MS, { node: "n4", path: ENV_FILE.path, change: "rewritten" });

  expect(earliestEndMs(withEntries(logged, [edit, firstStart]))).toBe(LATE_MS);
});

test("counts the start of any process if no member's process is known", () => {
  expect(earliestEndMs(withEntries(without(logged, "member-state"), [startOf("backup")]))).toBe(LATE_MS);
});

test("finds no last change if only the backup steps have ended", () => {
  const unfinished = patchEntries(logged, "runbook", { event: "ended" }, { part: "preparation" });

  expect(lastChangeOf(unfinished)).toBeUndefined();
});

test("ends no sooner than the poll that saw the last change", () => {
  const { timeline } = measureRecovery(withEntries(logged, [clusterChange("alarm")]));
  expect(timeline.steadyAgainSinceMs).toBe(LATE_MS + 290);
});

test("ends the runbook's part with the recovery", () => {
  const { parts, timeline } = measureRecovery(logged);

  expect(parts.at(-1)).toEqual({ part: "settling", durationMs: 0, steps: [] });
  expect(parts.at(-2)?.durationMs).toBe((timeline.steadyAgainSinceMs ?? NaN) - AT.runbookStarted);
});

test.for(["authentication", "keys"] as const)("counts until a background job has changed %s", (subject) => {
  const { timeline } = measureRecovery(withEntries(logged, [clusterChange(subject, END_MS + 1000)]));
  expect(timeline.steadyAgainSinceMs).toBe(END_MS + 1290);
});

const gap = { subject: "keys", node: null, fromMs: 13_000, untilMs: 14_000, reason: "" } as const;

test.for(
  Object.entries({
    "there is no change log": withoutLog,
    "the members' log has no end": without(logged, "members-watched"),
    "the members' log has a gap": mapEntries(logged, "members-watched", (entry) => ({ ...entry, gaps: [gap] })),
    "the files' log has a gap": withEntries(logged, [
      { kind: "change-gap", sinceMs: 13_000, atMs: 14_000, node: "n1", reason: "overflow", detail: "" },
    ]),
    "keys change after its end": withEntries(logged, [clusterChange("keys", END_MS + 5)]),
  }),
)("counts the whole runbook if %s", ([, ledger]) => {
  expect(earliestEndMs(ledger)).toBe(END_MS);
});

test.for([true, false])("ignores what the plan says of the steps (mutates: %s)", (mutates) => {
  const declared = mapEntries(logged, "step", (step) => ({ ...step, mutates }));
  expect(measureRecovery(declared).recoveryTimeMs).toEqual(measureRecovery(logged).recoveryTimeMs);
});

function withLatePod(...others: readonly LedgerEntry[]): Ledger {
  const attempt = { kind: "kubernetes-check", problems: [] } as const;
  return withEntries(logged, [
    { ...attempt, check: "new-pods-run", sentAtMs: END_MS + 100, atMs: END_MS + 110, holds: false },
    { ...attempt, check: "new-pods-run", sentAtMs: END_MS + 600, atMs: END_MS + 610, holds: true },
    { ...attempt, check: "services-routed", sentAtMs: END_MS + 600, atMs: END_MS + 620, holds: true },
    ...others,
  ]);
}

test("keeps closing steps out of the lower bound if a new pod was tried only after them", () => {
  expect(earliestEndMs(withLatePod())).toBe(earliestEndMs(logged) + 100);
  expect(measureRecovery(withLatePod()).recoveryTimeMs.high).toBe(END_MS + 620 - AT.injecting);
});

test("counts the runbook until its last restart of a unit, which a new pod may have needed", () => {
  const restart = { kind: "unit-change", node: "n1", unit: "kubelet.service", event: "started" } as const;
  const restarts = [END_MS - 20, END_MS + 300].map((atMs) => ({ ...restart, atMs, changedAtMs: atMs }));

  expect(earliestEndMs(withLatePod(...restarts))).toBe(END_MS - 20 + 100);
});

function withControllerTries(...results: readonly boolean[]): Ledger {
  const tries = results.map((holds, index) => {
    const sentAtMs = END_MS + 100 + 500 * index;
    return {
      kind: "kubernetes-check",
      check: "controllers-act",
      problems: [],
      sentAtMs,
      atMs: sentAtMs + 10,
      holds,
    } as const;
  });
  return withEntries(logged, tries);
}

test("lasts until a controller acts, and is not complete without one", () => {
  const { parts, recoveryTimeMs } = measureRecovery(withControllerTries(false, false, false, false, false, true));

  expect(recoveryTimeMs).toMatchObject({ low: END_MS + 2100 - AT.injecting, high: END_MS + 2610 - AT.injecting });
  expect(parts.at(-1)?.part).toBe("controllers");
  expect(measureRecovery(withControllerTries(false, false, false)).recoveryTimeMs.high).toBeNull();
});

test("does not raise the lower bound for a controller that has acted at once", () => {
  expect(earliestEndMs(withControllerTries(false, true))).toBe(earliestEndMs(logged));
});
