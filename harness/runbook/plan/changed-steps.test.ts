import { expect, test } from "vitest";
import { accepted, sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { changedStepsOf, resolvePlan, type Entry } from "../index.ts";

const sh = (text: string): string => `\n\n\`\`\`sh\n${text}\n\`\`\`\n\n`;

const RUNBOOK = [
  "# Page\n\nOwner: SRE\n\n- [Stop](#stop)\n\n## Stop\n\n![layout](a.png)\n\n",
  `Be careful.\n\nOn kv1:${sh("sync")}${sh("date")}On kv2:${sh("# as root\nid")}Done.\n\n`,
  `## Start\n\n1. On kv3:\n\n   \`\`\`sh\n   uptime\n   \`\`\`\n\n   Then:\n\n   \`\`\`sh\n   pwd\n   \`\`\`\n`,
].join("");
const STEPS: readonly Entry[] = ["sync", "date", "id", "uptime", "pwd"].map((block) => ({ block, on: "n1" }));

const { reviewed } = accepted(sourceOf(RUNBOOK, { steps: STEPS })).plan;

function changedCommandsOf(text: string, steps = STEPS): readonly (string | undefined)[] {
  const source = sourceOf(text, { steps, reviewed });
  const changed = changedStepsOf(source, resolvePlan(source, null).plannedCommands);
  return changed.map(({ block }) => block.commands[0]?.text);
}

test.for([
  { from: "On kv1", to: "Auf kv2", changed: ["sync", "date"] },
  { from: "On kv1:", to: "", changed: ["sync", "date"] },
  { from: "Be careful.", to: "Use kv3 instead.", changed: ["sync", "date"] },
  { from: "# as root", to: "# on kv3", changed: ["id"] },
  { from: "On kv3", to: "On kv1", changed: ["uptime", "pwd"] },
  { from: "## Start", to: "## Start kv2", changed: ["uptime", "pwd"] },
  { from: "Owner: SRE", to: "Owner: DBA", changed: [] },
  { from: "Done.", to: "", changed: [] },
  { from: "a.png", to: "b.png", changed: [] },
  { from: "date", to: "date -u", changed: [] },
])("doubts $changed after $from has become $to", ({ changed, from, to }) => {
  expect(changedCommandsOf(RUNBOOK.replace(from, to))).toEqual(changed);
});

test("doubts both blocks if their introductions are swapped", () => {
  const swapped = RUNBOOK.replace(/On kv1:([^]*)On kv2:/, "On kv2:$1On kv1:");

  expect(changedCommandsOf(swapped)).toEqual(expect.arrayContaining(["sync", "id"]));
});

test("trusts the entry of a new block", () => {
  const text = RUNBOOK.replace("Done.", `On kv4:${sh("who")}Done.`);

  expect(changedCommandsOf(text, STEPS.toSpliced(3, 0, { block: "who", on: "n2" }))).toEqual([]);
});

test("doubts nothing if only the plan has changed", () => {
  const steps = [
    { text: "Be careful", on: "n1", run: "true" },
    ...STEPS.with(1, { block: "date", on: "n2", run: "ls" }),
  ];

  expect(changedCommandsOf(RUNBOOK, steps)).toEqual([]);
});

test("does not ask to confirm an image or a table of contents", () => {
  const { unreviewed } = resolvePlan(sourceOf(RUNBOOK, { steps: STEPS }), null);
  const edited = RUNBOOK.replace("a.png", "b.png").replace("[Stop]", "[Halt]");

  expect(unreviewed.slice(1).map(({ text }) => text)).toEqual(["Owner: SRE", "Be careful.", "Done."]);
  expect(resolvePlan(sourceOf(edited, { steps: STEPS, reviewed }), null).unreviewed).toEqual([]);
});
