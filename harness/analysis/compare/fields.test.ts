import { expect, test } from "vitest";
import { compareFields, STRICTER_COMMAND, STRICTER_PLAN, type Fields } from "./fields.ts";

const TEXT_FIELDS = [
  { field: "skip", rules: STRICTER_COMMAND },
  { field: "reason", rules: STRICTER_COMMAND },
  { field: "plan.skip.Restore", rules: STRICTER_PLAN },
];

test.for(TEXT_FIELDS)("reports a new $field whose text looks like a disabled option", ({ field, rules }) => {
  for (const text of ["false", "null", "kept", "{}"]) {
    expect(compareFields({}, { [field]: text }, rules), text).toHaveLength(1);
  }
});

test.for(TEXT_FIELDS)("needs no consent for the removal of $field", ({ field, rules }) => {
  expect(compareFields({ [field]: "a text" }, {}, rules)).toEqual([]);
});

test.for<[string, Fields[string], Fields[string], boolean]>([
  ["objectives.rto", "5m", "6m", true],
  ["objectives.rto", "5m", "300s", false],
  ["objectives.rto", "5m", "4m", false],
  ["objectives.rpo", "5m", "null", true],
  ["objectives.rpo", "null", "5m", false],
  ["mayDelete", ["/a"], ["/a", "/b"], true],
  ["mayDelete", ["/a", "/b"], ["/b"], false],
  ["plan.promises.quota", undefined, "raised", true],
  ["plan.promises.quota", "raised", undefined, false],
  ["cluster.members", ["a"], ["a"], false],
])("decides whether a change of %s from %j to %j needs consent", ([field, before, after, needsConsent]) => {
  const differences = compareFields({ [field]: before }, { [field]: after }, STRICTER_PLAN);

  expect(differences.map(({ subject }) => subject)).toEqual(needsConsent ? [field] : []);
});
