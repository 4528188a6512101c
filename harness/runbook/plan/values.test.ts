import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { resolvePlan, type Plan } from "../index.ts";

function planOf(commands: string, values: object = {}): Plan {
  const text = `Mind the gap.\n\n\`\`\`sh\nsync\n${commands}\n\`\`\`\n`;
  return resolvePlan(sourceOf(text, { values, steps: [{ block: "sync", on: "n1" }] }), null);
}

test.for([
  { command: "enroll --token ... --hash=...", subjects: ["--token ...", "--hash=..."] },
  { command: "ssh n2 'enroll a ...'", subjects: ["..."] },
  { command: "export COPY=/srv/kv-2027-XX_XXXX.db", subjects: ["kv-2027-XX_XXXX.db"] },
  { command: "COPY=/srv/YYYYMMDD/kv.db", subjects: ["YYYYMMDD"] },
  { command: "ping -c1 192.0.2.xxx", subjects: ["192.0.2.xxx"] },
  { command: "echo waiting ...", subjects: [] },
  { command: "go vet ./... && git diff a...b", subjects: [] },
  { command: "DIR=$(mktemp -d /tmp/kv.XXXXXX)", subjects: [] },
  { command: "java -XX:+UseG1GC -jar xxxl.jar", subjects: [] },
  { command: "cat >a.yaml <<EOF\na: 1\n...\nEOF", subjects: [] },
])("asks for $subjects in $command", ({ command, subjects }) => {
  expect(planOf(command).questions.map(({ subject }) => subject)).toEqual(subjects);
});

test("fills in blanks without calling the command adapted", () => {
  const values = { "--token ...": "a", "--hash ...": "b", "kv-XXXX.db": "kv.db" };

  const { plannedCommands, questions } = planOf("enroll --token ... --hash ... /srv/kv-XXXX.db", values);

  expect(questions).toEqual([]);
  expect(plannedCommands[1]).toMatchObject({ command: "enroll --token a --hash b /srv/kv.db", how: "as written" });
});

test("replaces the option too if the value has one", () => {
  const { plannedCommands } = planOf("enroll --token ...", { "--token ...": "--token-file a" });

  expect(plannedCommands[1]).toMatchObject({ command: "enroll --token-file a", how: "replaced" });
});

test.for([
  { values: { "<hots>": "a" }, fix: "Correct or remove it." },
  { values: { gap: "a" }, fix: "Correct or remove it." },
  { values: { daily: "a" }, fix: 'A key matches only whole words, such as "kv-daily.db".' },
])("refuses $values, which match no command", ({ fix, values }) => {
  expect(planOf("rm /srv/kv-daily.db", values).questions).toMatchObject([{ rule: "value-without-effect", fix }]);
});

test("accepts a variable that a command or another value reads", () => {
  expect(planOf("rm ${A} <b>", { A: "a", "<b>": "$C", C: "c" }).questions).toEqual([]);
});
