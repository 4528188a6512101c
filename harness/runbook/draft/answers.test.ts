import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/in-memory/runbook.ts";
import { parsePlan, resolvePlan, type RunbookSource, type RunEnv } from "../index.ts";
import { draftPlan, Questioner } from "./index.ts";

const ENV: RunEnv = { nodes: ["n1", "n2"], members: ["n1", "n2"], roles: { preparation: [], recovery: [] } };
const sh = (text: string): string => `\n\n\`\`\`sh\n${text}\n\`\`\`\n\n`;
const planOf = (source: RunbookSource) => resolvePlan(source, ENV);

/** Drafts the plan, and answers each question with its suggestion, or else its first choice. */
async function interview(text: string, earlierPlan: object | null = null) {
  const earlier = sourceOf(text, earlierPlan);
  const drafted = { ...earlier, ...parsePlan("r.plan.yaml", draftPlan(earlier, "r.md", ENV, planOf)) };
  const questions: string[] = [];

  const questioner = new Questioner(
    async (question, suggestion, choices) => {
      questions.push(question);
      return suggestion || (choices[0] ?? "a");
    },
    ENV,
    earlier.plan,
  );
  const { plan } = parsePlan("r.plan.yaml", await questioner.answer(drafted, planOf(drafted)));
  return { plan, questions };
}

test("asks once about all checks before the first change", async () => {
  const { plan, questions } = await interview(
    `On n1:${sh("etcdctl endpoint health\netcdctl member list")}${sh("ls /b\nsystemctl is-active etcd\ncp a b\netcdctl alarm list")}`,
  );

  expect(questions).toEqual([expect.stringMatching(/^Lines 4, 5, 12 are checks/)]);
  expect(plan.steps?.map(({ mayFail }) => mayFail)).toEqual([true, undefined, true]);
});

test("asks once for a machine and for a placeholder that have two spellings", async () => {
  const { plan, questions } = await interview(`On all nodes:${sh("rm <old-dir>")}On each node:${sh("rm <OLD_DIR>")}`);

  expect(questions).toHaveLength(2);
  expect(plan.values).toEqual({ "<old-dir>": "a", "<OLD_DIR>": "a" });
});

test("asks only once for a snapshot's file that has a placeholder", async () => {
  const { plan, questions } = await interview(`On n1:${sh("etcdutl snapshot restore /b/<DATE>.db")}`);

  expect(plan.values).toEqual({ "/b/<DATE>.db": plan.before?.[0]?.snapshot });
  expect(questions).toHaveLength(1);
});

test("does not ask again what the plan has answered", async () => {
  const earlierPlan = { values: { "<a>": "1" }, steps: [{ block: "rm", on: "n1" }] };
  const { questions } = await interview(sh("rm <a> <b>"), earlierPlan);

  expect(questions).toEqual([expect.stringContaining("<b>")]);
});
