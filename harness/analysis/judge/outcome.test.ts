/** Interference excuses only the failures that it can have caused, and some runs prove too little for a pass. */
import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import {
  AT,
  healthyLedger,
  mapEntries,
  patchEntries,
  RUNBOOK_RECORD,
  without,
  withEntries,
  withFailedProbes,
  withSpec,
} from "../../../fixtures/builders/ledgers/build.ts";
import { noRecoveryLedger } from "../../../fixtures/builders/ledgers/controls.ts";
import { fileChange } from "../../../fixtures/builders/ledgers/file-entries.ts";
import { MEMBER_ENTRY_SAMPLES } from "../../../fixtures/builders/ledgers/member-entries.ts";
import { findingOf } from "../../../fixtures/builders/ledgers/planted.ts";
import { MUTANTS } from "../../../fixtures/suites/mutants/index.ts";
import { CHECK_IDS, baselineLedger } from "../../../fixtures/suites/mutants/matrix.ts";
import type {
  EntryOf,
  Ledger,
  LedgerEntry,
  LedgerHeader,
  ProcessEntry,
  ProcessorWaitEntry,
  StepEntry,
  WaitingPod,
} from "../../ledger/index.ts";
import { failed, proven } from "./check.ts";
import { evidenceOf } from "./evidence.ts";
import { applyExcuses, decideOutcome, wasStoppedBySandbox } from "./outcome.ts";
import { judge } from "./judge.ts";
import { MAX_CPU_WAIT_MS } from "./excuses/noise.ts";

const overloaded = (ledger: Ledger, when: (entry: ProcessorWaitEntry) => boolean = () => true): Ledger =>
  mapEntries(ledger, "processor-wait", (entry) =>
    when(entry) ? { ...entry, waitedMs: (MAX_CPU_WAIT_MS + 1) * entry.timeslices } : entry,
  );

test.each(CHECK_IDS.filter((id) => MUTANTS[id].outcome === undefined))(
  "%s excuses its mutant only if an overload after the fault can explain it",
  (id) => {
    const ledger = MUTANTS[id].plant(baselineLedger(id));
    const overloadedBeforeFault = overloaded(ledger, ({ atMs }) => atMs < AT.injecting);
    expect(findingOf(overloadedBeforeFault, id).outcome).toBe("failed");

    const finding = findingOf(overloaded(ledger), id);
    const { couldBeSlowHost } = MUTANTS[id];
    expect(finding.outcome).toBe(couldBeSlowHost ? "inconclusive" : "failed");

    if (couldBeSlowHost) expect(finding).toMatchObject({ reason: "host-overloaded", isExcused: true });
  },
);

test.each(["steady-before-fault", "fault-confirmed"] as const)(
  "%s is inconclusive, and names an overloaded host",
  (id) => {
    const ledger = MUTANTS[id].plant(baselineLedger(id));
    expect(findingOf(ledger, id).outcome).toBe("inconclusive");

    const finding = findingOf(overloaded(ledger), id);
    expect(finding.reason).toBe("host-overloaded");
    expect(finding.summary).toMatch(/the host was overloaded.*fewer parallel jobs/);
  },
);

test("attributes an inconclusive restart test to an overload during it, but not to an earlier one", () => {
  const ledger = mapEntries(healthyLedger(), "restart", (entry): EntryOf<"restart"> =>
    entry.event === "steady-again" ? { ...entry, event: "not-steady" } : entry,
  );
  const overloadedBeforeFault = overloaded(ledger, ({ atMs }) => atMs < AT.injecting);
  const overloadedAfterRestart = overloaded(ledger, ({ atMs }) => atMs > AT.allRestarted);

  expect(findingOf(overloadedBeforeFault, "survives-rolling-restart").summary).not.toContain("overloaded");
  expect(findingOf(overloadedAfterRestart, "survives-rolling-restart")).toMatchObject({
    outcome: "inconclusive",
    reason: "host-overloaded",
    summary: expect.stringContaining("the host was overloaded"),
  });
});

test("calls the recovery time noisy only beyond MAX_CPU_WAIT_MS", () => {
  const busy = mapEntries(healthyLedger(), "processor-wait", (entry) => ({
    ...entry,
    waitedMs: MAX_CPU_WAIT_MS * entry.timeslices,
  }));

  expect(judge(busy).measurements.timeDisturbance).toBeUndefined();
  expect(judge(overloaded(busy)).measurements.timeDisturbance).toMatch(/overloaded.* 6 ms.*fewer parallel jobs/);
});

test("does not credit the runbook when the control stays down on an overloaded host", () => {
  expect(findingOf(noRecoveryLedger(), "did-not-converge").outcome).toBe("passed");
  expect(findingOf(overloaded(noRecoveryLedger()), "did-not-converge").outcome).toBe("inconclusive");
});

test.each(["membership-as-promised", "no-learner"] as const)(
  "%s does not blame a runbook that an overload may have stopped halfway",
  (id) => {
    const stopped = MUTANTS["every-step-ran"].plant(MUTANTS[id].plant(baselineLedger(id)));
    expect(findingOf(stopped, id).outcome).toBe("failed");
    expect(findingOf(overloaded(stopped), id).outcome).toBe("inconclusive");
  },
);

test.each([
  [3, "failed"],
  [8, "inconclusive"],
])("judges a timeout among %i members that wait 4 ms for a CPU as %s", (size, outcome) => {
  const busy = mapEntries(healthyLedger(), "processor-wait", (entry) => ({ ...entry, waitedMs: 4 * entry.timeslices }));
  const evidence = { ...evidenceOf(busy), startingNodes: Array.from({ length: size }, (_, index) => `n${index}`) };
  expect(
    applyExcuses(evidence, "converged", failed("Writes timed out.", [], { fromMs: 0, untilMs: Infinity })),
  ).toMatchObject({
    outcome,
  });
});

const WHOLE_RUN = { fromMs: 0, untilMs: Infinity };

test("lets a poor warm-up excuse only what slowness can cause", () => {
  const evidence = evidenceOf(withFailedProbes(healthyLedger(), "n2", AT.workload + 500, AT.workload + 2500));

  expect(applyExcuses(evidence, "converged", failed("It is down.", [], WHOLE_RUN))).toMatchObject({
    outcome: "inconclusive",
    summary: expect.stringContaining("even before the fault") as string,
  });
  expect(applyExcuses(evidence, "converged", failed("A member has a bad setting.")).outcome).toBe("failed");
  expect(applyExcuses(evidence, "converged", proven("A write is lost.")).outcome).toBe("failed");
});

test("does not excuse a failure with the probes that timed out while the backup was aged", () => {
  const agedAtMs = AT.workload + 2500;
  const strained = withFailedProbes(healthyLedger(), "n2", AT.workload + 500, agedAtMs);
  const ledger = withEntries(strained, [{ kind: "backup-aged", atMs: agedAtMs, toRevision: "1" }]);

  expect(applyExcuses(evidenceOf(ledger), "converged", failed("It is down.", [], WHOLE_RUN)).outcome).toBe("failed");
});

test.for<[string, string, Partial<ProcessEntry>, Partial<ProcessEntry>]>([
  ["exits at once with an error", "failed", {}, {}],
  ["exits after a long wait", "inconclusive", {}, { atMs: 20_000 }],
  ["is killed", "inconclusive", {}, { exitCode: null, signal: "SIGKILL" }],
  ["exits only before the runbook", "inconclusive", { atMs: 11_000 }, { atMs: 11_100 }],
])("judges a member that %s on a slow host as %s", ([, outcome, start, exit]) => {
  const member = {
    kind: "process",
    node: "n3",
    process: "etcd",
    pid: 9,
    command: null,
    variables: null,
    signal: null,
  } as const;
  const down = withEntries(withFailedProbes(healthyLedger(), "n3", AT.injecting, Infinity), [
    { ...member, event: "started", atMs: 17_850, actor: "runbook", exitCode: null, ...start },
    { ...member, event: "exited", atMs: 17_900, actor: null, exitCode: 1, ...exit },
  ]);
  const afterPoorWarmUp = withFailedProbes(down, "n2", AT.workload + 500, AT.workload + 2500);

  expect(findingOf(afterPoorWarmUp, "converged").outcome).toBe(outcome);
  expect(findingOf(overloaded(down), "converged").outcome).toBe(outcome);
});

test.for([
  ["script.replace.client-port", "failed"],
  ["script.restore.token-per-member", "failed"],
  // Its member runs and finds no leader, as a starved one might.
  ["script.force.no-reload", "inconclusive"],
] as const)("judges the recording %s on an overloaded host as %s", { timeout: 60_000 }, async ([name, outcome]) => {
  const ledger = await readRecording(name);
  expect(judge(overloaded(ledger)).outcome).toBe(outcome);
});

test("fails a cluster with too few members on an overloaded host", () => {
  const ledger = withSpec(healthyLedger(), { steadyState: { voters: 5 }, objectives: { rtoMs: 5000, rpoMs: 0 } });
  expect(findingOf(overloaded(ledger), "converged").outcome).toBe("failed");
  expect(findingOf(overloaded(ledger), "recovery-time-within-objective").outcome).toBe("failed");
});

test.for([
  ["until the end", Infinity, "failed"],
  ["only until the runbook starts", AT.runbookStarted, "inconclusive"],
] as const)("judges members that hold different data %s on a slow host", ([, untilMs, outcome]) => {
  const down = withFailedProbes(healthyLedger(), "n3", AT.injecting, Infinity);
  const diverged = mapEntries(withSpec(down, { objectives: { rtoMs: 5000, rpoMs: 0 } }), "cluster-probe", (probe) => {
    if (probe.atMs < AT.injecting || probe.atMs > untilMs) return probe;

    const statuses = probe.statuses.map((status) => ({
      ...status,
      stateHash: { revision: "7", compactRevision: "-1", hash: status.node },
    }));
    return { ...probe, statuses };
  });
  const afterPoorWarmUp = withFailedProbes(diverged, "n2", AT.workload + 500, AT.workload + 2500);

  for (const ledger of [overloaded(diverged), afterPoorWarmUp]) {
    expect(findingOf(ledger, "converged").outcome).toBe(outcome);
    expect(findingOf(ledger, "recovery-time-within-objective").outcome).toBe(outcome);
  }
});

test("fails a step whose command is not found on an overloaded host", () => {
  const ledger = mapEntries(healthyLedger(), "step", (step) => ({ ...step, exitCode: 127 }));
  expect(findingOf(overloaded(ledger), "every-step-ran").outcome).toBe("failed");
});

test.for([
  { subject: "Drillbook's own snapshot", fields: { isOwn: true } },
  { subject: "a program that no machine ever had", fields: { neverHad: { need: "program", name: "jq" } } },
] as const)("ends as broken after a stop at $subject", ({ fields }) => {
  const ledger = mapEntries(healthyLedger(), "step", (step) => ({ ...step, exitCode: 127, ...fields }));

  expect(judge(ledger).outcome).toBe("broken");
});

test("fails a stop after a stub's empty download", () => {
  const stopped = mapEntries(healthyLedger(), "step", (step) => ({ ...step, exitCode: 1 }));
  const download = { kind: "stub-download", atMs: AT.workload, name: "https://ping.example.com" } as const;

  expect(judge(withEntries(stopped, [download])).outcome).toBe("failed");
  expect(wasStoppedBySandbox(evidenceOf(withEntries(stopped, [download])))).toBe(false);
});

test("does not blame the runbook for a step whose role has no machine", () => {
  const unbound = mapEntries(healthyLedger(), "role", (role) => ({ ...role, node: null }));
  const neverRan = { status: "skipped", node: null, exitCode: null, startMs: null, endMs: null } as const;
  const ledger = mapEntries(unbound, "step", (step) => ({ ...step, ...neverRan }));

  expect(judge(ledger).outcome).toBe("broken");
  expect(wasStoppedBySandbox(evidenceOf(ledger))).toBe(true);
  expect(findingOf(ledger, "every-step-ran").excuse).toContain("which machine");
});

const STOPPED = MUTANTS["every-step-ran"].plant(healthyLedger());

test.for<[string, Partial<StepEntry>]>([
  ["has only a hint about a program", { hint: 'The machines have no program "jq".' }],
  ["comes from the plan", { planLine: 3 }],
  ["misses a file below /opt", { outputTail: "open /opt/nigthly.db: no such file or directory" }],
  ["misses a variable", { outputTail: "restore.sh: line 7: DATA_DRI: unbound variable" }],
])("fails a runbook that stops at a command that %s", ([, fields]) => {
  expect(judge(mapEntries(STOPPED, "step", (step) => ({ ...step, ...fields }))).outcome).toBe("failed");
});

test.for([
  { when: "during the runbook", atMs: AT.runbookEnded - 1, outcome: "broken" },
  { when: "after the runbook", atMs: AT.allRestarted, outcome: "failed" },
])("judges a stop as $outcome if the harness fails $when", ({ atMs, outcome }) => {
  const ledger = withEntries(STOPPED, [{ kind: "run-error", atMs, outcome: "broken", phase: "drill", message: "" }]);
  expect(judge(ledger).outcome).toBe(outcome);
});

function withWaitingPod(ledger: Ledger, fields: Partial<WaitingPod>): Ledger {
  const pod = { name: "default/tools", image: "tools:1", createdAtMs: 0, owner: "other", ...fields } as const;
  return withEntries(ledger, [{ kind: "missing-images", atMs: AT.allRestarted, images: [pod.image], pods: [pod] }]);
}

test.for([
  ["converged", "inconclusive", "control-plane"],
  ["converged", "failed", "system"],
  ["services-routed", "inconclusive", "system"],
  ["services-routed", "failed", "application"],
  ["objects-intact", "failed", "system"],
  ["application-answers", "inconclusive", "application"],
  ["application-answers", "failed", "other"],
  ["recovery-time-within-objective", "failed", "application"],
  ["configuration-kept", "failed", "control-plane"],
  ["acknowledged-writes-kept", "failed", "control-plane"],
] as const)("judges a failure of %s as %s if a pod of the kind %s waits for an image", ([id, outcome, owner]) => {
  const ledger = withWaitingPod(MUTANTS[id].plant(baselineLedger(id)), { owner });

  expect(findingOf(ledger, id).outcome).toBe(outcome);
});

// In this recording, the runbook starts at 53.9 s, and line 5 waits from 54.2 s to 69.4 s.
test.for<[string, string, Partial<WaitingPod>, Partial<StepEntry>]>([
  ["broken", "the runbook created the waiting pod", { createdAtMs: 54_000 }, {}],
  ["failed", "the waiting pod is older than the runbook", { createdAtMs: 40_000 }, {}],
  ["failed", "the waiting pod is newer than the stop", { createdAtMs: 71_000 }, {}],
  ["failed", "a CronJob created the waiting pod", { createdAtMs: 54_000, owner: "schedule" }, {}],
  ["failed", "the step failed without waiting for the pod", { createdAtMs: 54_000 }, { endMs: 54_400 }],
])("judges a stop as %s if %s", async ([outcome, , pod, stop]) => {
  const recording = await readRecording("image-missing.without-pod");
  const ledger = mapEntries(recording, "step", (step) => (step.line === 5 ? { ...step, ...stop } : step));

  expect(judge(withWaitingPod(ledger, pod)).outcome).toBe(outcome);
});

test.for<[string, LedgerEntry[]]>([
  [
    "the ClusterRoleBindings cannot be read after the recovery",
    [
      { kind: "role-grants", atMs: AT.workload, when: "before", grants: [] },
      { kind: "role-grants", atMs: AT.allRestarted, when: "after", grants: null },
    ],
  ],
  ["an old token cannot be tested", [{ kind: "old-token", atMs: AT.allRestarted, node: "n1", answer: "unknown" }]],
])("is inconclusive if %s", ([, entries]) => {
  expect(judge(withEntries(healthyLedger(), entries)).outcome).toBe("inconclusive");
});

test("keeps the state, the cause and the stop of an excused failure", async () => {
  const ledger = await readRecording("script.force.no-reload");
  const { causes, stop, troubles: failureStates } = judge(ledger);

  expect(causes).toBeDefined();
  expect(judge(overloaded(ledger))).toMatchObject({ outcome: "inconclusive", causes, stop, troubles: failureStates });
});

const HEALTHY = healthyLedger();

const withHeader = (fields: Partial<LedgerHeader>): Ledger => ({
  ...HEALTHY,
  header: { ...HEALTHY.header, ...fields },
});

/** The run's outcome if all its checks have passed. */
function outcomeDespiteChecks(ledger: Ledger): string {
  return decideOutcome(evidenceOf(ledger), ["passed"]).outcome;
}

function withAutomaticRestart(ledger: Ledger, fields: Partial<EntryOf<"own-restart">> = {}): Ledger {
  const restart = { atMs: AT.detected, sinceMs: AT.injected, nodes: ["n2"], hasHealed: false, isExpected: false };
  return withEntries(ledger, [{ kind: "own-restart", ...restart, ...fields }]);
}

const MISSING_JQ = {
  kind: "missing-dependency",
  atMs: 1,
  need: "program",
  name: "jq",
  file: "a.md",
  line: 1,
  advice: "",
} as const;
const UNREVIEWED_PLAN = { file: "a.plan.yaml", sha256: "", exceptions: [], skippedSections: [], unreviewed: [7] };
const WITHOUT_ALERT = without(
  without(HEALTHY, ["detection", "runbook", "step"]),
  "phase",
  ({ phase }) => phase === "runbook",
);

test.for<[string, string, Ledger]>([
  ["broken", "a dependency was missing", withEntries(HEALTHY, [MISSING_JQ])],
  [
    "broken",
    "the store has a feature that it denies",
    withSpec(HEALTHY, { store: { unsupported: { revisions: "none" } } }),
  ],
  ["inconclusive", "it is a replayed recording", withHeader({ isRecording: true })],
  ["inconclusive", "nobody has reviewed a text", withHeader({ runbook: { ...RUNBOOK_RECORD, plan: UNREVIEWED_PLAN } })],
  ["inconclusive", "no alert fired", WITHOUT_ALERT],
  [
    "inconclusive",
    "Restart= healed the cluster",
    withAutomaticRestart(without(HEALTHY, "runbook"), { hasHealed: true }),
  ],
  ["passed", "Restart= healed it as expected", withAutomaticRestart(HEALTHY, { hasHealed: true, isExpected: true })],
  ["passed", "the runbook healed what Restart= did not", withAutomaticRestart(HEALTHY)],
])("judges a run whose checks pass as %s if %s", ([outcome, , ledger]) => {
  expect(outcomeDespiteChecks(ledger)).toBe(outcome);
});

const IDLE_RUNBOOK = without(HEALTHY, "process", ({ actor }) => actor === "runbook");
const MEMBER_STATE = MEMBER_ENTRY_SAMPLES.find((entry) => entry.kind === "member-state") ?? expect.unreachable();

/** n1 keeps its data in /data. */
function withChangeLog(ledger: Ledger, ...changes: readonly LedgerEntry[]): Ledger {
  const end = { kind: "change-log", atMs: AT.runbookEnded, event: "ended", nodes: ["n1", "n2"] } as const;
  return withEntries(ledger, [MEMBER_STATE, ...changes, end, { kind: "members-watched", atMs: AT.readBack, gaps: [] }]);
}

const IN_STEP_MS = 14_300;
const NEW_DATA = fileChange(IN_STEP_MS, { path: "/data/member" });
const BACKUP_STEPS = patchEntries(IDLE_RUNBOOK, "step", {}, { part: "preparation" });

test.for<[string, string, Ledger]>([
  ["inconclusive", "started no process", IDLE_RUNBOOK],
  ["inconclusive", "changed nothing", withChangeLog(IDLE_RUNBOOK)],
  ["inconclusive", "wrote only beside the data", withChangeLog(IDLE_RUNBOOK, { ...NEW_DATA, path: "/data.old" })],
  ["inconclusive", "wrote that path only on another node", withChangeLog(IDLE_RUNBOOK, { ...NEW_DATA, node: "n2" })],
  ["inconclusive", "wrote data only before the fault", withChangeLog(BACKUP_STEPS, NEW_DATA)],
  ["passed", "wrote a member's data", withChangeLog(IDLE_RUNBOOK, NEW_DATA)],
  ["passed", "restarted a member", withChangeLog(HEALTHY)],
])("judges a recovery after a failed automatic restart as %s if the runbook %s", ([outcome, , ledger]) => {
  expect(outcomeDespiteChecks(withAutomaticRestart(ledger))).toBe(outcome);
});

test("passes a runbook that changes nothing only if all automatic restarts are expected", () => {
  const expected = withAutomaticRestart(IDLE_RUNBOOK, { isExpected: true });

  expect(outcomeDespiteChecks(expected)).toBe("passed");
  expect(outcomeDespiteChecks(withAutomaticRestart(expected))).toBe("inconclusive");
});

function withHarnessError(ledger: Ledger, phase: string): Ledger {
  return withEntries(ledger, [{ kind: "run-error", atMs: AT.end, outcome: "broken", phase, message: "" }]);
}

const UNFINISHED_RUNBOOK = patchEntries(HEALTHY, "runbook", { event: "ended" }, { part: "preparation" });
const WITHOUT_SYMPTOMS = patchEntries(HEALTHY, "witness", { when: "after" }, { seen: false });

test.for<[string, string, Ledger]>([
  ["failed", "the harness fails after the runbook", withHarnessError(HEALTHY, "read-back")],
  ["failed", "the fault shows no symptoms later", WITHOUT_SYMPTOMS],
  ["inconclusive", "the harness fails in the runbook", withHarnessError(HEALTHY, "runbook")],
  ["inconclusive", "the harness fails before the runbook has ended", withHarnessError(UNFINISHED_RUNBOOK, "read-back")],
  ["inconclusive", "no alert starts the runbook", WITHOUT_ALERT],
])("judges an earlier failure as %s if %s", ([outcome, , ledger]) => {
  const earlyFailure = failed("It is down.", [], { fromMs: AT.workload, untilMs: AT.injecting - 1 });

  expect(applyExcuses(evidenceOf(ledger), "converged", earlyFailure).outcome).toBe(outcome);
});

test("does not excuse a stop with a later error of the harness", () => {
  const evidence = evidenceOf(withHarnessError(STOPPED, "read-back"));

  expect(applyExcuses(evidence, "every-step-ran", failed("It stopped.")).outcome).toBe("failed");
});

const EMPTY_START: readonly LedgerEntry[] = [
  { ...MEMBER_STATE, when: "before" },
  { ...MEMBER_STATE, startedAtMs: AT.detected, data: MEMBER_STATE.data && { ...MEMBER_STATE.data, found: "missing" } },
];

test.for<[string, string, Ledger]>([
  ["failed", "an excused stop", overloaded(STOPPED)],
  ["failed", "an unexcused stop before the restore", withEntries(STOPPED, EMPTY_START)],
  ["inconclusive", "an excused stop before the restore", overloaded(withEntries(STOPPED, EMPTY_START))],
  ["inconclusive", "a missed alert", WITHOUT_ALERT],
])("judges a proven loss as %s after %s", ([outcome, , ledger]) => {
  expect(applyExcuses(evidenceOf(ledger), "acknowledged-writes-kept", proven("A write is lost.")).outcome).toBe(
    outcome,
  );
});

const INTERRUPTION = {
  kind: "run-error",
  atMs: AT.end,
  outcome: "interrupted",
  phase: "runbook",
  message: "",
} as const;
const SKIPPED_STEP = { status: "skipped", node: null, exitCode: null, startMs: null, endMs: null } as const;
const WITHOUT_SURVIVOR = patchEntries(HEALTHY, "role", { role: "survivor" }, { node: null });

test.for<[string, Ledger]>([
  ["the run is interrupted", withEntries(STOPPED, [INTERRUPTION])],
  ["the roles have no machine, but its step had one", patchEntries(STOPPED, "role", {}, { node: null })],
  ["only another role has no machine", patchEntries(WITHOUT_SURVIVOR, "step", { id: "replace-first" }, SKIPPED_STEP)],
  [
    "its step was skipped, but its role has a machine",
    patchEntries(HEALTHY, "step", { id: "replace-first" }, SKIPPED_STEP),
  ],
])("does not excuse a stop if %s", ([, ledger]) => {
  expect(applyExcuses(evidenceOf(ledger), "every-step-ran", failed("It stopped.")).outcome).toBe("failed");
});
