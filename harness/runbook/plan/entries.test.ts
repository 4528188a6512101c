import { expect, test } from "vitest";
import { accepted, sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { ignoredLinesOf, resolvePlan, runbookFromPlan, type RunbookSource, type RunEnv } from "../index.ts";

const NODES = ["n1", "n2", "n3"];
const ENV: RunEnv = { nodes: NODES, members: NODES, roles: { preparation: [], recovery: ["failed"] }, files: [] };

const page = (...blocks: readonly string[]): string => blocks.map((text) => `\n\`\`\`sh\n${text}\n\`\`\`\n`).join("");
const entry = (block: string, fields: object = {}): object => ({ block, on: "n1", ...fields });
const rulesOf = (source: RunbookSource): readonly string[] =>
  resolvePlan(source, ENV).questions.map(({ rule }) => rule);
const runbookOf = (source: RunbookSource) => runbookFromPlan(source, resolvePlan(source, ENV), ENV, 1);
const stepsOf = (source: RunbookSource): readonly string[] =>
  runbookOf(source).steps.map(({ command, role }) => `${role}: ${command}`);

test("asks about swapped blocks even after the text is accepted", () => {
  const source = accepted(sourceOf(page("rm a", "rm b"), { steps: [entry("rm a"), entry("rm b")] }));

  expect(rulesOf(accepted({ ...source, text: page("rm b", "rm a") }))).toEqual(["out-of-order"]);
});

// A capital letter is an entry with a reason.
test.each([
  ["aabc", []],
  ["Bac", []],
  ["bAc", []],
  ["abcABC", []],
  ["cab", ["out-of-order 0"]],
  ["bca", ["out-of-order 2"]],
  ["abcaaa", ["out-of-order 3", "out-of-order 4", "out-of-order 5"]],
  ["aBc", ["needless-reason 1"]],
])("gives the order %s the questions %j", (order, expected) => {
  const steps = order
    .split("")
    .map((letter) => entry(`rm ${letter}`, letter === letter.toLowerCase() ? {} : { reason: "step 4 says so" }));
  const source = sourceOf(page("rm a", "rm b", "rm c"), { steps });

  expect(resolvePlan(source, ENV).questions.map(({ path, rule }) => `${rule} ${path?.[1]}`)).toEqual(expected);
  expect(stepsOf(source)).toEqual(order.split("").map((letter) => `n1: rm ${letter.toLowerCase()}`));
});

test("records a reason for the verdict", () => {
  const steps = [entry("rm b", { reason: "see the note" }), entry("rm a")];

  expect(runbookOf(sourceOf(page("rm a", "rm b"), { steps })).plan).toMatchObject({
    reordered: [{ line: 7, reason: "see the note" }],
  });
});

test("checks the order of steps in one paragraph", () => {
  const steps = ["Start it", "Stop it"].map((text) => ({ text, on: "n1", run: "true" }));

  expect(rulesOf(sourceOf("# A\nStop it. Start it.", { steps }))).toEqual(["out-of-order"]);
});

test("lets the backup stand anywhere in the runbook", () => {
  const plan = { before: [entry("cp")], steps: [entry("rm a"), entry("rm b")] };

  expect(rulesOf(sourceOf(page("rm a", "rm b", "cp a b"), plan))).toEqual([]);
});

test("asks which block a further entry means if several have its quote", () => {
  const steps = [entry("rm"), entry("rm"), entry("rm")];

  expect(rulesOf(sourceOf(page("rm a", "rm b"), { steps }))).toEqual(["ambiguous-block"]);
});

test("does not give a block's second entry to a new block", () => {
  const source = accepted(sourceOf(page("rm a"), { steps: [entry("rm a"), entry("rm a")] }));

  expect(rulesOf({ ...source, text: page("rm a", "sync") })).toEqual(["unplanned-block"]);
});

test("replaces a placeholder and a variable in only one run of a block", () => {
  const steps = [entry("echo", { with: { "<a>": "$N2_NAME", B: "own" } }), entry("echo")];
  const source = sourceOf(page("echo <a> $B"), { values: { "<a>": "x", B: "y" }, steps });

  expect(stepsOf(source)).toEqual(["n1: echo {{N2_NAME}} own", 'n1: B="y"; echo x $B']);
});

test.each([
  [[entry("echo", { with: { "name=one": "name=two" } })], ["with-without-effect"]],
  [[entry("echo", { with: { one: "one" } })], ["with-without-effect"]],
  [[entry("echo", { with: { "--name=one": "--name=two" } })], []],
  [[entry("echo", { parallel: "with previous" })], ["field-without-effect"]],
  [[entry("echo"), { command: "echo" }], ["entry-without-effect"]],
  [[entry("echo"), { block: "echo", skip: "no" }], ["entry-without-effect"]],
  [[entry("echo"), { command: "echo", skip: "no", mayFail: true }], ["field-without-effect"]],
  [[entry("echo", { saveOutput: "A" }), { command: "sync", skip: "no" }], ["field-without-effect"]],
])("gives the entries %j the questions %j", (steps, rules) => {
  expect(rulesOf(sourceOf(page("echo --name=one\nsync"), { steps }))).toEqual(rules);
});

test.each([
  ["ssh n2\nsync", ["login-to-one-machine"]],
  ["ssh n2 sync", ["login-to-one-machine"]],
  ["ssh n2 cat a >a", []],
  ["ssh n2 mkdir $(hostname)", []],
  ["ssh $(hostname)\nsync", []],
])("gives %j on each member the questions %j", (commands, rules) => {
  expect(rulesOf(sourceOf(page(commands), { steps: [entry("ssh", { on: "each member" })] }))).toEqual(rules);
});

test("lists the possible machines for an unanswered on", () => {
  const { questions } = resolvePlan(sourceOf(page("sync"), { steps: [entry("sync", { on: "?" })] }), ENV);

  expect(questions).toMatchObject([{ fix: expect.stringContaining("workstation, failed, each member, n1") }]);
});

test("runs a step that a comment describes between the commands around it", () => {
  const steps = [entry("rm a"), { text: "Wait a bit", on: "n2", run: "sleep 1" }];

  expect(stepsOf(sourceOf(page("rm a\n# Wait a bit\nrm b"), { steps }))).toEqual([
    "n1: rm a",
    "n2: sleep 1",
    "n1: rm b",
  ]);
});

test("asks nothing about the comments in a block of settings", () => {
  const text = "```yaml\n# ETCD_NAME in etcd.conf.yml, on 192.0.2.9\nname: a # isn't <name>\n```";

  expect(rulesOf(sourceOf(text, { steps: [entry("name", { run: "cat" })] }))).toEqual([]);
});

test("asks for no value that only skipped text uses", () => {
  const plan = { values: { "<a>": "?" }, steps: [entry("sync"), { block: "rm", skip: "no" }] };

  expect(rulesOf(sourceOf(page("sync", "rm <a>"), plan))).toEqual([]);
});

test("ignores the lines of comments, skipped commands and skipped sections", () => {
  const plan = { skip: { B: "no" }, steps: [entry("rm a"), { command: "rm b", skip: "no" }] };
  const source = sourceOf(`# A${page("rm a\n# why\nrm b")}# B${page("rm c")}`, plan);
  const isIgnored = ignoredLinesOf(source, resolvePlan(source, ENV).plannedCommands);

  expect([3, 4, 5, 9].map(isIgnored)).toEqual([false, true, true, true]);
});

test.each([
  [["notes", "notes-1"], []],
  [["#notes-1"], ["unplanned-block"]],
  [["Notes"], ["ambiguous-section"]],
  [["notes", "Later > Notes"], []],
])("gives the skipped sections %j the questions %j", (names, rules) => {
  const text = `# Notes:${page("rm a")}# Fix${page("sync")}# Later\n## Notes:${page("rm b")}`;
  const skip = Object.fromEntries(names.map((name) => [name, "no"]));

  expect(rulesOf(sourceOf(text, { skip, steps: [entry("sync")] }))).toEqual(rules);
});

test.each(["(", "a*"])("refuses the output pattern %s", (pattern) => {
  const steps = [entry("sync", { saveOutput: { name: "A", pattern } })];

  expect(() => sourceOf(page("sync"), { steps })).toThrow(/regular expression|empty text/);
});
