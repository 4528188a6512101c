import { expect, test } from "vitest";
import { healthyLedger, mapEntries, withEntries, without } from "../../../../fixtures/builders/ledgers/build.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import { entriesOf, type Ledger, type StepEntry } from "../../../ledger/index.ts";
import { judge } from "../judge.ts";

const HEALTHY = without(healthyLedger(), "cluster-change");
const STEP = entriesOf(HEALTHY, "step").find(({ id }) => id === "replace-first") as StepEntry;
const START_MS = STEP.startMs ?? NaN;
const NOT_RUN = { status: "skipped", node: null, exitCode: null, startMs: null, endMs: null } as const;

function stoppedRun({ hasWorkLeft = true, isDiagnostic = false, isServing = false }): Ledger {
  const mayFailEdit = { entry: "{ command: a, mayFail: true }", planLine: 4, isNew: true, isDiagnostic };
  const ledger = mapEntries(HEALTHY, "service-probe", (probe) =>
    probe.sentAtMs >= START_MS ? { ...probe, ok: isServing } : probe,
  );

  return mapEntries(ledger, "step", (step) => {
    if (step === STEP) return { ...step, exitCode: 1, mayFailEdit };
    return step.atMs > STEP.atMs ? { ...step, ...NOT_RUN, mutates: hasWorkLeft } : step;
  });
}

function withRemovalSince(fromMs: number): Ledger {
  const removal = { kind: "cluster-change", subject: "member", change: "removed", name: "kv3", count: 1 } as const;
  return withEntries(stoppedRun({}), [{ ...removal, atMs: STEP.atMs, fromMs, untilMs: STEP.atMs }]);
}

test("offers mayFail for a diagnostic command", () => {
  expect(judge(stoppedRun({ isDiagnostic: true })).stop?.mayFail).toContain("{ command: a, mayFail: true }");
});

test("offers mayFail for a command that changed the membership, and names the change", () => {
  expect(judge(withRemovalSince(START_MS + 1)).stop?.mayFail).toContain("did remove kv3");
});

test.for<[string, Ledger]>([
  ["the membership is unchanged", stoppedRun({})],
  ["an earlier step may have changed the membership", withRemovalSince(0)],
  ["other members accept writes", stoppedRun({ isDiagnostic: true, isServing: true })],
  ["the command is a closing check", stoppedRun({ isDiagnostic: true, hasWorkLeft: false })],
])("offers no mayFail if %s", ([, ledger]) => {
  expect(judge(ledger).stop).toEqual({ file: HEALTHY.header.runbook?.file, line: STEP.line, node: STEP.node });
});

test("offers no mayFail if the step changed the membership, but its member failed to start", async () => {
  const mayFailEdit = { entry: "", planLine: 4, isNew: false, isDiagnostic: false };
  const ledger = mapEntries(await readRecording("no-chown"), "step", (step) => ({ ...step, mayFailEdit }));
  const atMs = entriesOf(ledger, "step").find(({ exitCode }) => exitCode === 1)?.endMs ?? NaN;
  const addition = { kind: "cluster-change", subject: "member", change: "added", name: "kv3", count: 1 } as const;

  const { stop } = judge(withEntries(ledger, [{ ...addition, atMs, fromMs: atMs, untilMs: atMs }]));

  expect(stop).not.toHaveProperty("mayFail");
});

test.for<[string, Partial<StepEntry>, readonly string[] | undefined]>([
  ["a failure under mayFail", { exitCode: 1, expect: "any" }, ["plan"]],
  ["an error that a script ignores", { exitCode: 1, expect: "handled", number: 3, outputBytes: 9 }, ["code"]],
  ["a missing program behind `|| true`", { hint: "The machines have no jq." }, ["code"]],
  ["a success under mayFail", { expect: "any" }, undefined],
  ["a script's false condition", { exitCode: 1, expect: "handled", number: 3, outputBytes: 0 }, undefined],
])("decides whether a pass lists %s", ([, fields, toleratedBy]) => {
  const result = judge(mapEntries(HEALTHY, "step", (step) => (step === STEP ? { ...step, ...fields } : step)));

  expect(result.outcome).toBe("passed");
  expect(result.tolerated?.map(({ by }) => by)).toEqual(toleratedBy);
});
