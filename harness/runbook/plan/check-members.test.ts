import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { resolvePlan, type RunEnv } from "../index.ts";

const MEMBERS = ["kv1", "kv2", "kv3"];
const ENV: RunEnv = { nodes: MEMBERS, members: MEMBERS, roles: { preparation: [], recovery: ["failed", "healthy"] } };
const ID = "8e9e05c52164694d";

function questionsFor(commands: string, answers: object = {}, env = ENV): readonly string[] {
  const source = sourceOf(`\`\`\`sh\n${commands}\n\`\`\``, {
    ...answers,
    steps: [{ block: "etcdctl", on: "healthy" }],
  });
  return resolvePlan(source, env).questions.map(({ rule, subject }) => `${rule} ${subject}`);
}

test.each([
  `etcdctl member remove ${ID}`,
  `etcdctl member update "${ID}" --peer-urls=https://kv1:2380`,
  `ssh kv1 'etcdctl move-leader ${ID}'`,
  `docker exec 3f2a9c1b7d4e etcdctl member promote ${ID}`,
  `OLD=${ID}\netcdctl member remove $OLD`,
  `for id in ${ID}; do etcdctl member remove $id; done`,
])("asks for the member id in %j until the plan gives it a value", (commands) => {
  expect(questionsFor(commands)).toEqual([`member-id ${ID}`]);
  expect(questionsFor(commands, { values: { [ID]: "?" } })).toEqual([`member-id ${ID}`]);
  expect(questionsFor(commands, { values: { [ID]: "$FAILED_MEMBER_ID" } })).toEqual([]);
  expect(questionsFor(commands, { values: { [ID]: ID } })).toEqual([]);
});

test("ignores an id in a comment", () => {
  expect(questionsFor(`etcdctl member remove $(cat id) # such as ${ID}`)).toEqual([]);
});

test("asks which member to break until the fault or the plan fits the member that is added", () => {
  const command = "etcdctl member add kv3 --endpoints kv1:2379 --peer-urls https://kv3:2380";

  expect(questionsFor(command)).toEqual(["other-member kv3"]);
  expect(questionsFor(command, {}, { ...ENV, faultTargets: ["kv2"] })).toEqual(["other-member kv3"]);
  expect(questionsFor(command, {}, { ...ENV, faultTargets: ["kv3"] })).toEqual([]);
  expect(questionsFor(command, { machines: { kv3: "failed" } })).toEqual([]);
});
