/** Follows a plan's commands and hosts into the report. */
import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { entriesOf, hostName, type Ledger, type StepEntry } from "../../ledger/index.ts";
import { resolvePlan, runbookFromPlan, type RunEnv } from "../../runbook/index.ts";
import { judge } from "../judge/index.ts";
import { commandsOf } from "./commands.ts";
import { concessionsOf, summarizeConcessions } from "./concessions.ts";
import { renderJunit } from "./junit.ts";
import { runReport } from "./run-report.ts";
import { describeStepCoverage } from "./steps.ts";
import { renderSummary } from "./summary.ts";
import { renderVerdict } from "./verdict.ts";

const NODES = ["n1", "n2", "n3"];
const ENV: RunEnv = {
  nodes: NODES,
  members: NODES,
  roles: { preparation: [], recovery: ["survivor", "replacement-1"] },
};
const healthy = healthyLedger();

/** A run of one block, by default on every member. The block is followed by the paragraph "Repeat it." */
function runOf(block: string, plan: object = {}, ending: Partial<StepEntry> = {}): Ledger {
  const text = `# Restore\n\`\`\`sh\n${block}\n\`\`\`\nRepeat it.`;
  const source = sourceOf(text, { steps: [{ block, on: "each member" }], ...plan });
  const runbook = runbookFromPlan(source, resolvePlan(source, ENV), ENV, 1);

  const steps = runbook.steps.map((step) => ({
    ...firstStepOf(healthy),
    ...step,
    node: step.role,
    ...(step.isSnapshot && { isOwn: true as const }),
    ...ending,
  }));
  const entries = [...healthy.entries.filter(({ kind }) => kind !== "step"), ...steps];
  return { ...healthy, header: { ...healthy.header, runbook: { ...runbook, redactions: 0 } }, entries };
}

function firstStepOf(ledger: Ledger): StepEntry {
  return entriesOf(ledger, "step")[0] as StepEntry;
}

test.each([
  ["cat /pki/server.crt", { "server.crt": "client.crt" }, "cat /pki/client.crt", true],
  ["export CERT=server.crt", { CERT: "client.crt" }, 'export CERT="client.crt"', true],
  ["export CERT=<file>", { CERT: "client.crt" }, 'export CERT="client.crt"', false],
  ["cat <file>", { "<file>": "a.db" }, "cat a.db", false],
  ["ping NODE1_IP", { NODE1_IP: "10.0.0.1" }, "ping 10.0.0.1", false],
  ["cat /a.db", { "/a.db": "/a.db" }, undefined, false],
])("tells an adaptation from a placeholder in %s", (written, values, executed, isAdapted) => {
  const ledger = runOf(written, { values });

  expect(commandsOf(firstStepOf(ledger))).toEqual({ written, executed, isAdapted, isOwn: false });
});

test("neither counts Drillbook's snapshot nor lists it as a replacement", () => {
  const ledger = runOf("rm a\nrm b", { before: [{ snapshot: "/b/a.db", on: "each member" }] });

  expect(commandsOf(firstStepOf(ledger))).toMatchObject({ written: undefined, isAdapted: false, isOwn: true });
  expect(ledger.header.runbook?.plan?.exceptions).toEqual([]);
  expect(describeStepCoverage(ledger)).toEqual(["2 of 2 commands ran as written."]);
});

const BLOCK = { block: "rm a", on: "each member" };

test.each([
  ["a second run", { steps: [BLOCK, BLOCK] }, "3 of 3 commands ran as written."],
  ["a skip", { steps: [BLOCK, { command: "rm b", skip: "no" }] }, "2 of 3 commands ran as written (1 skipped)."],
  [
    "a replaced block",
    { steps: [{ ...BLOCK, run: "ls" }] },
    "0 of 3 commands ran as written (3 adapted for the drill).",
  ],
  [
    "an added command",
    { before: [{ run: "ls", on: "n1, n2" }] },
    "3 of 3 commands ran as written. The plan added 1 command before the fault.",
  ],
])("counts each command once with %s", (_what, plan, expected) => {
  expect(describeStepCoverage(runOf("rm a\necho $?\nrm b", plan)).join(" ")).toBe(expected);
});

test("shows an entry that is out of order in the verdict and in summaries", () => {
  const ledger = runOf("rm a", { steps: [{ text: "Repeat", on: "n1", run: "ls", reason: "it says first" }, BLOCK] });
  const result = judge(ledger);
  const phrase = "line 5 runs out of the runbook's order (it says first)";

  expect(renderVerdict(runReport(ledger, result), { color: false, reportFile: null })).toContain(phrase);
  expect(summarizeConcessions([concessionsOf(ledger, result)])).toContain(`Reordered: ${phrase}`);
});

test("does not present a function's template as the executed command", () => {
  const step = { ...firstStepOf(healthy), line: 1, command: "rm ${…}" };

  expect(commandsOf(step)).toMatchObject({ written: step.command, executed: undefined, isAdapted: false });
});

test("shows the executed command and the user's host in every format", () => {
  const plan = { values: { "server.crt": "client.crt" }, machines: { "etcd-a": "n1" } };
  const ledger = runOf("cat server.crt", plan, { exitCode: 1, outputTail: "not on n1" });
  const report = runReport(ledger, judge(ledger));

  for (const text of [
    renderVerdict(report, { color: false, reportFile: null }),
    renderSummary(report),
    renderJunit(report),
  ]) {
    expect(text).toMatch(/3 \| cat server.crt\n *ran \| cat client.crt\n/);
    expect(text).toContain('exit 1 on etcd-a: "not on n1"');
  }
  expect(report.stop).toContain("failed on etcd-a");
});

test.each(["first", "every", "survivor", "replacement-1", "10.0.0.1"])("does not take %s for a host name", (words) => {
  expect(hostName(runOf("ls", { machines: { [words]: "n1" } }), "n1")).toBe("n1");
});
