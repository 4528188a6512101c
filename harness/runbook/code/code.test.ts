import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { formOf, loadCode } from "./code.ts";
import { itemsOf, blockOf } from "./outline.ts";

function readPlaybook(text: string) {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-code-"));
  writeFileSync(join(folder.path, "a.yml"), text);

  const code = loadCode(join(folder.path, "a.yml"), "a.yml");
  return {
    plays: itemsOf(code.file, code.text).flatMap(({ fields, kind }) => (kind === "play" ? fields : [])),
    block: blockOf(code),
  };
}

test.for([
  { mistake: "an empty prompt", text: "  vars_prompt:\n    -\n", line: 3 },
  { mistake: "a prompt without a name", text: "  vars_prompt: Sure?", line: 2 },
  { mistake: "tasks that are no list", text: "  tasks:\n    command: ls", line: 3 },
  { mistake: "a task that is a word", text: "  tasks:\n    - block:\n        - ls", line: 4 },
  { mistake: "an open quote", text: '  name: "a\n', line: 2 },
  { mistake: "an open bracket", text: "  tasks: [\n", line: 2 },
  { mistake: "an unquoted colon", text: "  name: a: b", line: 2 },
])("refuses a playbook with $mistake, at its line", ({ line, text }) => {
  const refusal = { code: "usage", message: expect.stringContaining(`a.yml:${line}: `) };

  expect(() => readPlaybook(`- hosts: all\n${text}`)).toThrow(expect.objectContaining(refusal));
});

test.for([
  { feature: "a repeated key", text: "  name: a\n  name: b" },
  { feature: "an outdented string", text: '  name: "a\n  b"' },
  { feature: "an outdented list", text: "  tags: [\n  a,\n  b\n  ]" },
  { feature: "tags and aliases", text: "  name: !unsafe a\n  tasks: &tasks [debug: ]\n  handlers: *tasks" },
  { feature: "a merge key", text: "  tasks:\n    - &first { debug: }\n    - <<: *first" },
  { feature: "a map in place of a text", text: "  tasks: [{ debug: , until: { toString: 1 } }]" },
])("leaves a playbook with $feature to Ansible", ({ text }) => {
  expect(readPlaybook(`- hosts: all\n${text}`).plays).toMatchObject([{ hosts: "all" }]);
});

test("copies nothing from above a project that is itself a role", () => {
  using project = mkdtempDisposableSync(join(tmpdir(), "drillbook-code-"));
  mkdirSync(join(project.path, ".git"));
  mkdirSync(join(project.path, "tasks"));
  writeFileSync(join(project.path, "tasks/main.yml"), "- debug:");

  expect(loadCode(join(project.path, "tasks/main.yml"), "main.yml").root).toBe(project.path);
});

test("takes a directory for no form of code", () => {
  expect(formOf(import.meta.dirname)).toBeNull();
});
