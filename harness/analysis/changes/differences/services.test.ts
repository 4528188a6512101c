import { describe, expect, test } from "vitest";
import { mapEntries, withEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import {
  entriesOf,
  separateOtherServices,
  type EntryOf,
  type Ledger,
  type LedgerEntry,
} from "../../../ledger/index.ts";
import { judge } from "../../judge/index.ts";
import { phaseStartMs } from "../recorded-run.ts";
import { differencesOf } from "./index.ts";

const SOUND = await readRecording("markdown.restore");
const STEP =
  entriesOf(SOUND, "step").find(({ mutates, node, part }) => part === "recovery" && node === "n1" && mutates) ??
  expect.unreachable();
const IN_STEP_MS = (STEP.startMs ?? 0) + 1;
const AT_FAULT_MS = judge(SOUND).timeline.injectedAtMs ?? 0;
const RUNBOOK_END_MS = judge(SOUND).timeline.runbookEndedAtMs ?? 0;

function unitChange(event: EntryOf<"unit-change">["event"], atMs: number): EntryOf<"unit-change"> {
  return { kind: "unit-change", atMs, changedAtMs: atMs, node: "n1", unit: "app.service", event };
}

const KILL = {
  kind: "process",
  atMs: IN_STEP_MS,
  node: "n1",
  process: "app",
  pid: 1,
  event: "signalled",
  actor: "runbook",
  signal: "SIGKILL",
  command: null,
  variables: null,
  exitCode: null,
} as const;

function withServiceDown(events: readonly LedgerEntry[]): Ledger {
  return mapEntries(withEntries(SOUND, events), "machine-state", (state) => ({
    ...state,
    activeServices: state.when === "before" && state.node === "n1" ? ["app.service"] : [],
  }));
}

test.for([
  ["stopped", unitChange("stopped", IN_STEP_MS)],
  ["killed", KILL],
] as const)("fails at the step that %s a service which nobody started again", ([, event]) => {
  expect(judge(withServiceDown([event]))).toMatchObject({
    outcome: "failed",
    causes: [{ places: [{ line: STEP.line }], fix: expect.stringContaining("systemctl start app.service on n1") }],
  });
});

test.for([
  ["the fault stopped", [unitChange("stopped", AT_FAULT_MS)]],
  [
    "crashed until its start limit",
    [{ ...unitChange("stopped", IN_STEP_MS), isAutomatic: true }, unitChange("failed", IN_STEP_MS + 1)],
  ],
] as const)("only notes a service that %s", ([, events]) => {
  const { findings, outcome } = judge(withServiceDown(events));

  expect(outcome).toBe("passed");
  expect(findings.flatMap(({ notes = [] }) => notes)).toContain(
    "on n1, app.service ran before the fault, and no longer does",
  );
});

test("passes if the plan allows the stopped service, or the ledger is too old to list services", () => {
  const events = [unitChange("stopped", IN_STEP_MS)];
  const runbook = SOUND.header.runbook && { ...SOUND.header.runbook, changes: ["app.service"] };

  expect(judge({ ...withServiceDown(events), header: { ...SOUND.header, runbook } }).outcome).toBe("passed");
  expect(judge(withEntries(SOUND, events)).outcome).toBe("passed");
});

const CLEAN_EXIT = { ...KILL, event: "exited", actor: null, signal: null } as const;

test.for([
  {
    title: "is inconclusive if a service ends without an error during the runbook",
    exit: CLEAN_EXIT,
    outcome: "inconclusive",
  },
  { title: "passes if a service ends at the fault", exit: { ...CLEAN_EXIT, atMs: AT_FAULT_MS }, outcome: "passed" },
  { title: "passes if a service crashes during the runbook", exit: { ...CLEAN_EXIT, exitCode: 1 }, outcome: "passed" },
])("$title", ({ exit, outcome }) => {
  expect(judge(withServiceDown([exit])).outcome).toBe(outcome);
});

test("does not advise a start if the runbook has started the service, and it has crashed since", () => {
  const start = { ...KILL, atMs: RUNBOOK_END_MS, event: "started", signal: null } as const;
  const crash = { ...CLEAN_EXIT, atMs: RUNBOOK_END_MS + 1, exitCode: 1 };
  const result = judge(withServiceDown([unitChange("stopped", IN_STEP_MS), start, crash]));

  expect(result.outcome).toBe("failed");
  expect(JSON.stringify(result)).toContain("did not stay up");
  expect(JSON.stringify(result.causes ?? [])).not.toContain("systemctl start");
});

test("blames the step that killed a service, even if its exit was noticed later", () => {
  const lateKill = { ...KILL, atMs: RUNBOOK_END_MS + 1 };
  const { causes } = judge(withServiceDown([unitChange("failed", IN_STEP_MS), lateKill]));

  expect(causes).toMatchObject([{ places: [{ line: STEP.line }] }]);
});

test("names every service that may have been killed", () => {
  const exits = [CLEAN_EXIT, { ...CLEAN_EXIT, process: "proxy" }];
  const ledger = mapEntries(withEntries(SOUND, exits), "machine-state", (state) => ({
    ...state,
    activeServices: state.when === "before" ? ["app.service", "proxy.service"] : [],
  }));
  const finding = judge(ledger).findings.find(({ checkId }) => checkId === "configuration-kept");

  expect(finding?.summary).toMatch(/start app\.service.*start proxy\.service/);
});

test("is inconclusive if a unit is down, and the journal that would say why could not be read", () => {
  const gap = { subject: "units", node: "n1", fromMs: 0, untilMs: 1, reason: "timeout" } as const;
  const ledger = mapEntries(withServiceDown([]), "members-watched", (entry) => ({ ...entry, gaps: [gap] }));

  expect(judge(ledger).outcome).toBe("inconclusive");
});

type StateEdit = Partial<EntryOf<"machine-state">>;

/** The service is active on n1 before and after, unless the edits say otherwise. */
function withService(events: readonly LedgerEntry[], edits: { before?: StateEdit; after?: StateEdit } = {}): Ledger {
  return mapEntries(withEntries(SOUND, events), "machine-state", (state) =>
    state.node === "n1" ? { ...state, activeServices: ["app.service"], ...edits[state.when] } : state,
  );
}

const FROZEN = { frozenServices: ["app.service"] };

test("fails a frozen service, and names it although no step is known", () => {
  expect(judge(withService([], { after: FROZEN }))).toMatchObject({
    outcome: "failed",
    causes: [{ summary: "on n1, a process of app.service is left frozen.", places: [] }],
  });
});

test("passes a service that was frozen before the fault, too", () => {
  expect(judge(withService([], { before: FROZEN, after: FROZEN })).outcome).toBe("passed");
});

const START = { ...KILL, atMs: IN_STEP_MS + 1, event: "started", signal: null } as const;
const RESTART = [unitChange("stopped", IN_STEP_MS), START];

/** A moment between the runbook's end (0) and the reboot (1). */
function momentAt(share: number): number {
  return RUNBOOK_END_MS + share * (phaseStartMs(SOUND, "rolling-restart") - RUNBOOK_END_MS);
}

/** Exits that systemd follows with a restart. */
function crashesAt(times: readonly number[], exit: Partial<EntryOf<"process">> = { exitCode: 1 }): LedgerEntry[] {
  return times.flatMap((atMs) => [
    { ...CLEAN_EXIT, atMs, ...exit },
    { ...START, atMs: atMs + 1, actor: null },
  ]);
}

const LOOP_TIMES = [0.1, 0.9].map(momentAt);
const EARLY_TIMES = [0.1, 0.2, 0.3, 0.4].map(momentAt);

describe.for([
  ["up", {}],
  ["down", { activeServices: [] }],
] as const)("a service that is %s when its machine is read", ([, after]) => {
  test.for([
    ["exits with an error", crashesAt(LOOP_TIMES)],
    ["aborts", crashesAt(LOOP_TIMES, { signal: "SIGABRT" })],
    ["exits with status 0", crashesAt(LOOP_TIMES, {})],
  ] as const)("fails at the restart if it %s again and again", ([, crashes]) => {
    expect(judge(withService([...RESTART, ...crashes], { after }))).toMatchObject({
      outcome: "failed",
      causes: [{ summary: expect.stringContaining("crash loop"), places: [{ line: STEP.line }] }],
    });
  });

  test.for([
    ["crashed only in the first half", [...RESTART, ...crashesAt(EARLY_TIMES)], "4 times"],
    ["crashed once after the runbook", [...RESTART, ...crashesAt([RUNBOOK_END_MS - 2, momentAt(0.9)])], "1 time"],
    ["was not restarted by a step", crashesAt(LOOP_TIMES), "2 times"],
    ["crashed before the fault, too", [...RESTART, ...crashesAt([AT_FAULT_MS - 2, ...LOOP_TIMES])], "2 times"],
  ] as const)("gets a note if it %s", ([, events, count]) => {
    const { findings, outcome } = judge(withService(events, { after }));

    expect(outcome).toBe("passed");
    expect(findings.flatMap(({ notes = [] }) => notes)).toContain(
      `on n1, app.service is active, but crashed ${count} after the runbook had ended`,
    );
  });
});

const BACKUP_START_MS = entriesOf(SOUND, "runbook").find(({ part }) => part === "preparation")?.atMs ?? NaN;
const FAILURES = LOOP_TIMES.map((atMs) => unitChange("failed", atMs));

test.for([
  ["only the journal shows, as on kind", [unitChange("started", IN_STEP_MS), ...FAILURES]],
  ["follows a kill by a step", [KILL, ...crashesAt(LOOP_TIMES)]],
  ["follows a start without a stop", [START, ...crashesAt(LOOP_TIMES)]],
  ["follows a crash during the backup", [...RESTART, ...crashesAt([BACKUP_START_MS + 1, ...LOOP_TIMES])]],
  ["follows a crash at the fault", [...RESTART, ...crashesAt([AT_FAULT_MS + 1, ...LOOP_TIMES])]],
] as const)("fails a crash loop that %s", ([, events]) => {
  expect(judge(withService(events)).outcome).toBe("failed");
});

test("only notes a client that crashes until the cluster is back, long after the runbook's end", () => {
  const ledger = separateOtherServices(withService([...RESTART, ...crashesAt([0.1, 0.6, 0.75].map(momentAt))]));
  const isHarmfulIfBackAt = (share: number): boolean => {
    const timeline = { ...judge(SOUND).timeline, steadyAgainSinceMs: momentAt(share) };
    return differencesOf({ ledger, timeline, nodes: ["n1"] }).some(({ isHarmful }) => isHarmful);
  };

  expect(isHarmfulIfBackAt(0.7)).toBe(false);
  expect(isHarmfulIfBackAt(0)).toBe(true);
});

test.for([
  ["hangs in the runbook's start", RESTART, {}],
  ["hangs in a later start", [...RESTART, ...crashesAt([momentAt(0.1)])], { startingServices: ["app.service"] }],
  [
    "has failed since its last start",
    [...RESTART, ...crashesAt([momentAt(0.1)]), unitChange("failed", momentAt(0.2))],
    {},
  ],
] as const)("fails a restarted service that %s", ([, events, after]) => {
  expect(judge(withService(events, { after: { ...after, activeServices: [] } })).outcome).toBe("failed");
});

test("does not advise a start if only the journal shows that a later start has failed", () => {
  const changes = (["stopped", "started", "failed"] as const).map((event, ms) => unitChange(event, IN_STEP_MS + ms));

  expect(judge(withServiceDown(changes)).causes).toMatchObject([
    { summary: "on n1, app.service was restarted, but did not stay up.", fix: null },
  ]);
});

test("names a frozen service beside another cause", async () => {
  const ledger = mapEntries(await readRecording("script.quota.empty-prefix"), "machine-state", (state) =>
    state.when === "after" && state.node === "etcd-1" ? { ...state, ...FROZEN } : state,
  );

  expect(judge(ledger).causes).toMatchObject([
    { mistake: "keys-deleted" },
    { summary: expect.stringContaining("left frozen") },
  ]);
});

const RESTARTED_BY_SYSTEMD = { ...START, atMs: momentAt(0.5), actor: null };

test.for([
  ["it has restarted on another host", [{ ...RESTARTED_BY_SYSTEMD, node: "n2" }]],
  ["another service has restarted", [{ ...RESTARTED_BY_SYSTEMD, process: "proxy" }]],
  ["the reboot has started it", [{ ...RESTARTED_BY_SYSTEMD, atMs: momentAt(1.01) }]],
  ["systemd had restarted it before the stop", [{ ...RESTARTED_BY_SYSTEMD, atMs: AT_FAULT_MS }]],
  ["the journal has its earlier start", [unitChange("started", 1), { ...RESTARTED_BY_SYSTEMD, atMs: AT_FAULT_MS }]],
] as const)("fails a service that a step has stopped, although %s", ([, events]) => {
  expect(judge(withServiceDown([...events, unitChange("stopped", IN_STEP_MS)])).outcome).toBe("failed");
});

test.for([
  ["it crashed while its machine booted", crashesAt([phaseStartMs(SOUND, "workload") - 2])],
  ["it failed while its machine booted", [unitChange("failed", phaseStartMs(SOUND, "workload") - 2)]],
  ["it was stopped before the fault", crashesAt([AT_FAULT_MS - 2], { actor: "runbook", signal: "SIGTERM" })],
  ["the journal has a start before the fault", [unitChange("started", AT_FAULT_MS - 2)]],
  ["polls saw two starts before the fault", [3, 2].map((ms) => ({ ...RESTARTED_BY_SYSTEMD, atMs: AT_FAULT_MS - ms }))],
  [
    "a step started it again before the fault",
    [
      { ...CLEAN_EXIT, atMs: AT_FAULT_MS - 3 },
      { ...START, atMs: AT_FAULT_MS - 2 },
    ],
  ],
  ["it ended without an error before the fault", [{ ...CLEAN_EXIT, atMs: AT_FAULT_MS - 2 }]],
  ["it failed on another host before the fault", [{ ...unitChange("failed", AT_FAULT_MS - 2), node: "n2" }]],
  ["another unit failed before the fault", [{ ...unitChange("failed", AT_FAULT_MS - 2), unit: "proxy.service" }]],
] as const)("fails a service in a crash loop, although %s", ([, events]) => {
  expect(judge(withService([...events, ...RESTART, ...crashesAt(LOOP_TIMES)])).outcome).toBe("failed");
});

test.for([
  ["an error", { exitCode: 1 }],
  ["a signal", { signal: "SIGABRT" }],
] as const)("counts a last exit with %s as a crash, although no restart has followed yet", ([, exit]) => {
  const crashes = crashesAt(LOOP_TIMES, exit).slice(0, -1);

  expect(judge(withService([...RESTART, ...crashes])).outcome).toBe("failed");
});

test("is inconclusive if a service has exited at a step's signal that nothing recorded", () => {
  expect(judge(withServiceDown([{ ...CLEAN_EXIT, actor: "runbook", signal: "SIGTERM" }])).outcome).toBe("inconclusive");
});

test("finds a crash loop in a run without a fault", () => {
  const ledger = separateOtherServices(withService([...RESTART, ...crashesAt(LOOP_TIMES)]));
  const timeline = { ...judge(SOUND).timeline, injectedAtMs: null };

  expect(differencesOf({ ledger, timeline, nodes: ["n1"] })).toContainEqual(
    expect.objectContaining({ kind: "unit-crashed", isHarmful: true }),
  );
});

test("fails a crash loop that is down when it is read, if the journal shows its next start", () => {
  const nextStart = { ...unitChange("started", momentAt(0.95)), isAutomatic: true } as const;
  const ledger = withService([START, ...crashesAt(LOOP_TIMES), nextStart], { after: { activeServices: [] } });

  expect(judge(ledger).outcome).toBe("failed");
});

test("fails a killed service whose failure systemd logs only after the runbook", () => {
  expect(judge(withServiceDown([KILL, unitChange("failed", momentAt(0.5))])).outcome).toBe("failed");
});
