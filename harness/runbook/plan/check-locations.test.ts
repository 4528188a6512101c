import { expect, test } from "vitest";
import { accepted, sourceOf } from "../../../fixtures/in-memory/runbook.ts";
import { resolvePlan, type Entry, type RunEnv } from "../index.ts";

const MEMBERS = ["n1", "n2", "n3"];
const ENV: RunEnv = {
  nodes: MEMBERS,
  members: MEMBERS,
  roles: { preparation: [], recovery: ["survivor", "replacement-1", "replacement-2"] },
};
const HOSTS = "| etcd-a | 10.0.0.1 |\n| etcd-b | 10.0.0.2 |\n| charlie | 10.0.0.3 |";
const MACHINES = { "etcd-a": "survivor", "etcd-b": "replacement-1", charlie: "replacement-2" };

/** The rules of the questions that remain after `read --accept`. */
function questionsFor(prose: string, entry: Entry, commands = "sync", env: RunEnv | null = ENV): readonly string[] {
  const text = `# Restore\n\n${HOSTS}\n\n${prose}\n\n   \`\`\`sh\n${commands}\n   \`\`\`\n`;
  const source = accepted(sourceOf(text, { machines: MACHINES, steps: [{ block: "sync", ...entry }] }));
  return resolvePlan(source, env).questions.map(({ rule }) => rule);
}

test.each([
  ["On etcd-a, give the data to the etcd user:", "etcd-a", "each member"],
  ["On etcd-a only, restore. Replace the name.", "survivor", "each member"],
  ["On `charlie`:", "charlie", "etcd-a"],
  ["On 10.0.0.2:", "etcd-b", "etcd-a"],
  ["On etcd-b.example.com:", "etcd-b", "etcd-a"],
  ["On etcd-a:", "etcd-a", "workstation"],
  ["On etcd-b and charlie:", "each replacement", "etcd-b"],
  ["On etcd-a, etcd-b and charlie:", "each member", "each replacement"],
  ["On etcd-a, prepare the copy for etcd-b:", "etcd-a", "etcd-b"],
  ["On etcd-a, check that etcd runs on all nodes:", "etcd-a", "each member"],
  ["On all three nodes:", "survivor, each replacement", "etcd-a"],
  ["On all nodes except etcd-a:", "each replacement", "etcd-a, etcd-b"],
  ["On the other two:", "each replacement", "each member"],
  ["On the remaining nodes:", "each replacement", "etcd-b"],
  ["On survivor and replacement-1:", "survivor, replacement-1", "survivor"],
  ["On etcd-b, fetch it from the others:", "etcd-b", "each replacement"],
  ["## On all nodes\n\nOn delta only, flush:", "etcd-a", "each member"],
  ["On any node:", "etcd-a", "each member"],
  ["On the leader:", "etcd-a", "each member"],
  ["## On etcd-b\n\nFlush the disk:", "etcd-b", "each member"],
  ["## On all nodes\n\nOnly Charlie needs this:", "charlie", "each member"],
  ["1. On etcd-b:\n\n   Flush the disk.", "etcd-b", "etcd-a"],
  ["Run it on these hosts:\n\n- etcd-a\n- etcd-b", "etcd-a, etcd-b", "etcd-b"],
  ["Nur auf etcd-a ausführen:", "etcd-a", "each member"],
])("accepts %j on %s, and asks if the plan says %s", (prose, right, wrong) => {
  for (const env of [ENV, null]) {
    expect(questionsFor(prose, { on: right }, "sync", env)).toEqual([]);
    expect(questionsFor(prose, { on: wrong }, "sync", env)).toEqual(["other-machine"]);
  }
});

test("asks if a comment moves the rest of a block to another host", () => {
  expect(questionsFor("On etcd-a:", { on: "etcd-a" }, "sync\n# on etcd-b\nls")).toEqual(["other-machine"]);
});

test("accepts a block that reaches the named host through ssh", () => {
  expect(questionsFor("On etcd-b:", { on: "etcd-a" }, "ssh etcd-b sync")).toEqual([]);
  expect(questionsFor("On etcd-b:", { on: "workstation" }, "ssh etcd-b\nsync")).toEqual([]);
});

test("asks if every member would run an ssh command that is meant for one", () => {
  expect(questionsFor("On etcd-a:", { on: "each member" }, "ssh etcd-b sync")).toEqual(["other-machine"]);
});

test.each([
  ["Now copy it to etcd-b:", []],
  ["On etcd-b:", ["other-machine"]],
  ["On charlie, copy it to etcd-b:", ["other-machine"]],
])("applies despite to %j only if it quotes all that the text names", (prose, rules) => {
  expect(questionsFor(prose, { on: "etcd-a", despite: "copy it to etcd-b" })).toEqual(rules);
});

test("names the planned machines as the runbook does, also for a block with several commands", () => {
  const plan = { machines: MACHINES, steps: [{ block: "sync", on: "each member" }] };
  const source = sourceOf(`${HOSTS}\n\nOn etcd-a:\n\`\`\`sh\nsync\nls\n\`\`\``, plan);

  const [question] = resolvePlan(source, ENV).questions;

  expect(question?.message).toContain("on etcd-a, etcd-b and charlie (each member)");
});

test.for([
  { host: "n3", on: "failed", faultTargets: ["n3"], rules: [] },
  { host: "n1", on: "healthy", faultTargets: ["n3"], rules: [] },
  { host: "n3", on: "healthy", faultTargets: ["n3"], rules: ["other-machine"] },
  { host: "n1", on: "failed", faultTargets: ["n3"], rules: ["other-machine"] },
  { host: "n3", on: "failed", faultTargets: [], rules: ["other-machine"] },
])("asks $rules about $host as $on if the fault names $faultTargets", ({ faultTargets, host, on, rules }) => {
  const env = { ...ENV, faultTargets, roles: { preparation: [], recovery: ["failed", "healthy"] } };
  const text = `# Rebuild\n\nFlush the box (\`${host}\`):\n\n\`\`\`sh\nsync\n\`\`\`\n`;
  const source = accepted(sourceOf(text, { steps: [{ block: "sync", on }] }));

  expect(resolvePlan(source, env).questions.map(({ rule }) => rule)).toEqual(rules);
});
