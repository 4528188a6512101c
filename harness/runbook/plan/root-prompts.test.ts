import { expect, test } from "vitest";
import { accepted, sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { resolvePlan, type RunbookSource } from "../index.ts";
import { completeSkeleton } from "../skeleton/index.ts";

const sh = (text: string, language = "sh"): string => `\n\`\`\`${language}\n${text}\n\`\`\`\n`;
const LAST_STEP = { block: "uptime", on: "n1" };

/** A page with this code, and with a block that runs in any case. */
function sourceWith(code: string, ...entries: readonly object[]): RunbookSource {
  const steps = entries.map((entry) => ({ block: code, on: "n1", ...entry }));
  return sourceOf(sh(code) + sh("uptime"), { steps: [...steps, LAST_STEP] });
}

function rulesOf(source: RunbookSource): string[] {
  return resolvePlan(accepted(source), null).questions.map(({ rule }) => rule);
}

function commandsOf(source: RunbookSource): string[] {
  const running = resolvePlan(source, null).plannedCommands.filter(({ how }) => how !== "skipped");
  return running.map(({ command }) => command).filter((command) => command !== LAST_STEP.block);
}

const AMBIGUOUS_BLOCKS = [
  { code: "# Drop the log\n# rm a", asPrompt: ["rm a"], asComment: [] },
  { code: "恢复：\n# rm a\n# rm b", asPrompt: ["rm a", "rm b"], asComment: [] },
  { code: "$ ls -l\n# rm a", asPrompt: ["ls -l", "rm a"], asComment: ["ls -l"] },
  { code: "# /opt/restore.sh\nRestored", asPrompt: ["/opt/restore.sh"], asComment: [] },
  { code: "  # rm a", asPrompt: ["rm a"], asComment: [] },
  { code: "# cp a b\n# mv a c && \\\n  rm d", asPrompt: ["cp a b", "mv a c && \\\n  rm d"], asComment: ["rm d"] },
  { code: "ls\n# tool a &&\n  rm d", asPrompt: ["ls", "tool a &&\n  rm d"], asComment: ["ls", "rm d"] },
  { code: "# cat >a <<EOF\nrm b\n# c\nEOF", asPrompt: ["cat >a <<EOF\nrm b\n# c\nEOF"], asComment: ["rm b", "EOF"] },
];

test.for(AMBIGUOUS_BLOCKS)("reads $code as the plan says", ({ asComment, asPrompt, code }) => {
  const withPrompt = sourceWith(code, { rootPrompt: true });
  const withComments = sourceWith(code, { rootPrompt: false });

  expect([commandsOf(withPrompt), commandsOf(withComments)]).toEqual([asPrompt, asComment]);
  expect([...rulesOf(withPrompt), ...rulesOf(withComments)]).toEqual([]);
});

test.for(AMBIGUOUS_BLOCKS)("asks about $code in a confirmed plan, and runs no comment", ({ asComment, code }) => {
  const source = sourceWith(code, {});

  expect(rulesOf(source)).toEqual(["root-prompt"]);
  expect(commandsOf(source)).toEqual(asComment);
});

test.for([
  { what: "a question mark", entries: [{ rootPrompt: "?" }] },
  { what: "a replacement", entries: [{ run: "ls" }] },
  { what: "two answers that differ", entries: [{ rootPrompt: true }, { rootPrompt: false }] },
])("asks once if the block's entries have $what", ({ entries }) =>
  expect(rulesOf(sourceWith("# rm a", ...entries))).toEqual(["root-prompt"]),
);

test.for(["# rm a\nrm b", "root@n1:~# rm a", "cat <<E\n# rm a \\\nb\nE"])("does not ask about %j", (code) =>
  expect(rulesOf(sourceWith(code, {}))).toEqual([]),
);

test("does not ask about a skipped block", () =>
  expect(rulesOf(sourceWith("# rm a", { on: undefined, skip: "an alternative" }))).toEqual([]));

test("asks about a line of a plain text file", () => {
  const source = sourceOf("# rm a\nls -l\n", "steps: [{ block: rm, on: n1 }, { block: ls, on: n1 }]", "notes.txt");
  expect(rulesOf(source)).toEqual(["root-prompt"]);
});

test("runs an unknown program after the prompt if the plan says so", () =>
  expect(commandsOf(sourceWith("# tool a", { rootPrompt: true }))).toEqual(["tool a"]));

test("refuses the field for a block without such a line", () =>
  expect(rulesOf(sourceWith("rm a", { rootPrompt: true }))).toEqual(["field-without-effect"]));

test("keeps a plan confirmed that was written when Drillbook guessed the prompt", () => {
  const plan = "steps: [{ block: rm a, on: n1, rootPrompt: true }]\nreviewed: { (top): 75544d }";
  expect(resolvePlan(sourceOf(sh("# rm a"), plan), null)).toMatchObject({ questions: [], unreviewed: [] });
});

test.for(["", "steps: [{ block: rm a, on: n1 }]"])("offers the field in the skeleton of the plan %j", (plan) => {
  const planText = completeSkeleton(sourceOf(sh("# rm a", "console"), plan), { env: null });
  expect(planText).toMatch(/\{ block: rm a, on: \S+, rootPrompt: "\?" \}/);
});
