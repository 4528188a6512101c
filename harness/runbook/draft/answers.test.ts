import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/in-memory/runbook.ts";
import { parsePlan, resolvePlan, type RunbookSource, type RunEnv } from "../index.ts";
import { draftPlan, Questioner } from "./index.ts";

const ENV: RunEnv = { nodes: ["n1", "n2"], members: ["n1", "n2"], roles: { preparation: [], recovery: [] } };
const sh = (text: string): string => `\n\n\`\`\`sh\n${text}\n\`\`\`\n\n`;

/** Drafts the plan, and answers each question with its suggestion, or else its first choice. */
async function interview(text: string, earlierPlan: object | null = null, env = ENV) {
  const planOf = (source: RunbookSource) => resolvePlan(source, env);
  const earlier = sourceOf(text, earlierPlan);
  const drafted = { ...earlier, ...parsePlan("r.plan.yaml", draftPlan(earlier, "r.md", env, planOf)) };
  const questions: string[] = [];

  const questioner = new Questioner(
    async (question, suggestion, choices) => {
      questions.push(question);
      return suggestion || (choices[0] ?? "a");
    },
    env,
    earlier.plan,
  );

  let source = drafted;
  for (let round = 0; round < 2; round++) {
    for await (const planText of questioner.answer(source, planOf(source))) {
      source = { ...drafted, ...parsePlan("r.plan.yaml", planText) };
    }
  }
  return { plan: source.plan, questions, open: planOf(source).questions };
}

test("asks once about all checks before the first change", async () => {
  const { plan, questions } = await interview(
    `On n1:${sh("etcdctl endpoint health\netcdctl member list")}${sh("ls /b\nsystemctl is-active etcd\ncp a b\netcdctl alarm list")}`,
  );

  expect(questions).toEqual([expect.stringMatching(/^Lines 4, 5, 12 are diagnostic commands/)]);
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

test.each([
  ["etcd-a", "etcd-b"],
  ["alpha", "bravo"],
])("asks once about %s and %s, and not about their addresses", async (first, second) => {
  const command = `etcd --initial-cluster ${first}=https://10.0.0.1:2380,${second}=https://10.0.0.2:2380 &`;
  const { open, plan, questions } = await interview(`On ${first}:${sh(command)}`, null, { ...ENV, files: [] });

  expect(questions).toEqual([expect.stringContaining(first), expect.stringContaining(second)]);
  expect(plan.machines).toEqual({ [first]: "n1", [second]: "n2", "10.0.0.1": first, "10.0.0.2": second });
  expect(open).toEqual([]);
});

test("asks once for a literal member id", async () => {
  const { plan, questions } = await interview(`On n1:${sh("etcdctl member remove 8e9e05c52164694d")}`);

  expect(questions).toEqual([expect.stringContaining("Which member's id")]);
  expect(plan.values).toEqual({ "8e9e05c52164694d": "$N1_MEMBER_ID" });
});

test("records that the plan is right although the text names another host", async () => {
  const { open, plan } = await interview(`Pack it for n2:${sh("gzip a")}`, { steps: [{ block: "gzip", on: "n1" }] });

  expect(plan.steps?.[0]?.despite).toBe("Pack it for n2");
  expect(open).toEqual([]);
});
