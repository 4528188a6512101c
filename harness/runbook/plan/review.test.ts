import { expect, test } from "vitest";
import { accepted, sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { parsePlan, resolvePlan, type RunbookSource } from "../index.ts";
import { followTextChanges } from "../skeleton/index.ts";

const sh = (text: string): string => `\n\n\`\`\`sh\n${text}\n\`\`\`\n\n`;
const rulesOf = (source: RunbookSource): readonly string[] =>
  resolvePlan(source, null).questions.map(({ rule }) => rule);

const PAGE = [
  "# Disasters\n\nOwner: SRE\n\n## etcd\n\nIt has three members.\n\n",
  `### Quorum loss\n\nUse the survivor.\n\n#### Stop${sh("sync")}#### Wait\n\nGive it a minute.\n\n`,
  `#### Start${sh("date")}#### With Docker${sh("id")}### Disk full${sh("df")}`,
].join("");
const STEPS = ["sync", "date"].map((block) => ({ block, on: "n1" }));
const CONFIRMED = accepted(sourceOf(PAGE, { steps: STEPS, skip: { "With Docker": "no", "Disk full": "no" } }));

test.for([
  { from: "Owner: SRE", to: "Owner: DBA", isNoticed: false },
  { from: "Owner: SRE", to: "", isNoticed: false },
  { from: "# Disasters", to: "---\nreviewed: May\n---\n# Disasters", isNoticed: false },
  { from: "three members", to: "five members", isNoticed: false },
  { from: "Use the survivor.", to: "Use a new host.", isNoticed: true },
  { from: "Use the survivor.", to: "", isNoticed: true },
  { from: "a minute", to: "an hour", isNoticed: true },
  { from: "Owner: SRE", to: sh("rm -r /srv"), isNoticed: true },
  { from: "Owner: SRE", to: `## First${sh("rm -r /srv")}`, isNoticed: true },
])("notices that $from has become $to: $isNoticed", ({ from, isNoticed, to }) => {
  const { questions, unreviewed } = resolvePlan({ ...CONFIRMED, text: PAGE.replace(from, to) }, null);

  expect(questions.length + unreviewed.length > 0).toBe(isNoticed);
});

test("notices a changed introduction if the plan skips no section", () => {
  const text = `# Restore\n\nUse kv1.\n\n## Stop${sh("sync")}## Start${sh("date")}`;
  const source = { ...accepted(sourceOf(text, { steps: STEPS })), text: text.replace("kv1", "kv2") };

  expect(resolvePlan(source, null).unreviewed).toMatchObject([{ text: "Use kv2." }]);
});

test("notices text that is removed from a section with the same heading as the introduction", () => {
  const page = (introduction: string, ending: string): string =>
    `# Restore\n\n${introduction}\n\n## Restore${sh("sync")}${ending}\n\n## Other${sh("df")}`;
  const source = accepted(sourceOf(page("", "Wait."), { steps: STEPS.slice(0, 1), skip: { Other: "no" } }));

  expect(resolvePlan({ ...source, text: page("Hello.", "") }, null).unreviewed).toHaveLength(1);
});

test("calls a section new although another has its heading", () => {
  const text = `# Check${sh("sync")}# Start${sh("date")}`;
  const source = accepted(sourceOf(text, { steps: STEPS }));

  expect(rulesOf({ ...source, text: `${text}# Check\n\nAsk the owner.` })).toEqual(["new-section"]);
});

test.for([
  { command: "id", reason: "a dashboard" },
  { command: "rm -r /srv", reason: "?" },
])("answers $reason for $command in place of a section that is skipped by its anchor", ({ command, reason }) => {
  const text = `# Check${sh("sync")}# Start${sh("date")}# Check${sh("id")}`;
  const committed = accepted(sourceOf(text, { steps: STEPS, skip: { "#check-1": "a dashboard" } }));
  const edited = text.replace(`# Check${sh("id")}`, `# Start${sh(command)}`);

  const planText = followTextChanges({ ...committed, text: edited }, committed);

  expect(parsePlan("plan.yaml", planText).plan.skip).toEqual({ "#start-1": reason });
});

test("asks about a new section that has taken over the anchor of a skipped one", () => {
  const text = `# Notes${sh("sync")}${sh("date")}# Notes\n\nAsk the owner.`;
  const source = accepted(sourceOf(text, { steps: STEPS, skip: { "#notes-1": "no commands" } }));
  const edited = text.replace("# Notes\n\nAsk", `# Notes${sh("rm -r /srv")}# Notes\n\nAsk`);
  const skip = { "#notes-1": "dangerous", "#notes-2": "no commands" };

  expect(rulesOf({ ...source, text: edited })).toContain("shifted-anchor");
  expect(rulesOf({ ...source, text: edited, plan: { ...source.plan, skip } })).toEqual([]);
});
