import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { resolvePlan, type Plan, type RunEnv } from "../index.ts";

const ENV: RunEnv = { nodes: ["n1", "n2"], members: ["n1", "n2"], roles: { preparation: [], recovery: [] } };

function planFor({ prints = "mint", uses = "enroll <token>", first = {}, second = {}, values = {} }): Plan {
  const text = ["```sh", "cd /", prints, "```", "", "```sh", uses, "```"].join("\n");
  const steps = [
    { block: prints, on: "n1", saveOutput: "TOKEN", ...first },
    { block: uses, on: "n2", ...second },
  ];
  const token = text.includes("<token>") ? { "<token>": "$TOKEN" } : {};
  return resolvePlan(sourceOf(text, { values: { ...token, ...values }, steps }), ENV);
}

test.each([
  [{}, "enroll {{TOKEN}}"],
  [{ first: { on: "each member" } }, "enroll {{TOKEN}}"],
  [{ first: { saveOutput: ["A", "TOKEN"].map((name) => ({ name, pattern: "a" })) } }, "enroll {{TOKEN}}"],
  [{ uses: "enroll $TOKEN", values: { TOKEN: "$TOKEN" } }, 'TOKEN="{{TOKEN}}"; enroll $TOKEN'],
  [{ second: { run: "enroll $TOKEN" }, values: { TOKEN: "$TOKEN" } }, "enroll {{TOKEN}}"],
  [{ first: { saveOutput: "POD_NAME" }, values: { "<token>": "${POD_NAME}" } }, "enroll {{POD_NAME}}"],
])("passes on the output of a block's last command with %j", (options, command) => {
  const { plannedCommands, questions } = planFor(options);

  expect(questions).toEqual([]);
  expect(plannedCommands.map(({ entry }) => entry.saveOutput !== undefined)).toEqual([false, true, false]);
  expect(plannedCommands.at(-1)?.command).toBe(command);
});

test.each([
  ["output-not-saved", { prints: "mint <token>" }],
  ["output-not-saved", { second: { parallel: "with previous" } }],
  ["output-of-other-machines", { first: { on: "each member" }, second: { on: "workstation" } }],
  ["output-of-shell", { prints: "ssh n2" }],
  ["output-with-exit-code", { prints: "echo $?" }],
  ["output-with-other-field", { first: { mayFail: true } }],
  ["output-name-taken", { first: { saveOutput: "N1_NAME" }, values: { "<token>": "a" } }],
  ["output-as-command", { uses: "sudo <token> --control-plane" }],
  ["output-as-command", { uses: "ssh n1 '<token>'" }],
  ["output-as-command", { uses: 'eval "<token>"' }],
])("reports the mistake %s with %j", (rule, options) => {
  expect(planFor(options).questions).toMatchObject([{ rule, topic: "mistake" }]);
});

test("suggests saveOutput for an unanswered token", () => {
  expect(planFor({ values: { "<token>": "?" } }).questions[0]?.fix).toContain("saveOutput: NAME");
});

test("leaves a variable under secrets out of the command", () => {
  const plan = { secrets: ["ROOT_PW"], values: { "<pw>": "$ROOT_PW" }, steps: [{ block: "login", on: "n1" }] };

  const { plannedCommands, questions } = resolvePlan(sourceOf("```sh\nlogin <pw>\n```", plan), ENV);

  expect(questions).toEqual([]);
  expect(plannedCommands).toMatchObject([{ command: "login {{ROOT_PW}}" }]);
});
