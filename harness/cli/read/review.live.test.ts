import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { DRILLBOOK, openTerminal } from "../../../fixtures/helpers/live/real-terminal.ts";
import { createEditor } from "../../../fixtures/helpers/live/scripted-editor.ts";

const RUNBOOK = "# Repair\n\nOn the first host:\n\n```sh\ntouch <file>\n```\n";
const INIT = [
  ...["init", "r.md", "--platform=etcd", "--site=defaults", "--cluster-version=3.6.14", "--members=3"],
  ...["--fault=all-killed", "--backup=none", "--rto=2m", "--rpo=0s", "--name=r"],
];

const ANSWER_MACHINE = `sed -i 's/on: "?"/on: n1/' "$file"`;
const ANSWER_VALUE = `sed -i 's/>: "?"/>: a/' "$file"`;

function createProject(...sessions: readonly string[]) {
  const folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-review-"));
  onTestFinished(() => folder.remove());

  const cwd = folder.path;
  writeFileSync(join(cwd, "r.md"), RUNBOOK);
  const editor = createEditor(cwd, ...sessions);

  return {
    cwd,
    editor,
    open: (args: readonly string[], env = {}) =>
      openTerminal([...DRILLBOOK, ...args], { cwd, env: { ...editor.env, ...env } }),
    planText: () => readFileSync(join(cwd, "r.plan.yaml"), "utf8"),
  };
}

test("reopens the editor for an error and for a question, and continues after the user has left", async () => {
  const mistype = `sed -i 's/on: "?"/no: n1/' "$file"`;
  const correct = `sed -i 's/no: n1/on: n1/' "$file"`;
  const { editor, open, planText } = createProject(mistype, "true", correct, ANSWER_VALUE);

  await using first = open(INIT);
  await first.waitFor("To continue: npx --no-install drillbook init r.md");
  expect(planText()).not.toContain("#?");

  const [, line] = /#\? r\.plan\.yaml:(\d+): unknown field "no"/.exec(editor.shownIn(2)) ?? [];
  expect(editor.shownIn(2).split("\n")[Number(line) - 1]).toContain("no: n1");

  await using second = open(["init", "r.md"]);
  await second.waitFor("touch a");
  await second.choose("yes");
  await second.waitFor("Run the drill now?");
  second.type("n");

  expect(await second.exitCode).toBe(0);
  expect(planText()).toContain("reviewed:");
});

test("prints how to continue if the editor is missing", async () => {
  const { open, planText } = createProject();

  await using terminal = open(INIT, { VISUAL: "no-such-editor" });
  await terminal.waitFor('The editor "no-such-editor" failed');
  await terminal.waitFor("To continue:");

  expect(planText()).not.toContain("#?");
});

test("shows changed text with its block, and asks for the machine again if the user doubts it", async () => {
  const { cwd, editor, open, planText } = createProject(
    `${ANSWER_MACHINE}; ${ANSWER_VALUE}`,
    ANSWER_MACHINE.replace("n1", "n2"),
  );
  await using first = open(INIT);
  await first.choose("yes");
  await first.waitFor("Run the drill now?");

  writeFileSync(join(cwd, "r.md"), RUNBOOK.replace("first", "second"));
  await using second = open(["read", "r.md", "--accept"]);
  await second.choose("no");
  await second.choose("yes");

  expect(await second.exitCode).toBe(0);
  expect(second.text()).toMatch(/On the second host:[^]*touch <file>[^]*Does it still run on n1\?/);
  expect(editor.shownIn(2)).toContain('was "on: n1"');
  expect(planText()).toContain("on: n2");
});
