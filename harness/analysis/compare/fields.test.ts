import { expect, test } from "vitest";
import { compareFields, HARMLESS_IN_DRILL, HARMLESS_IN_ENTRY } from "./fields.ts";

const TEXT_FIELDS = [
  { field: "skip", rules: HARMLESS_IN_ENTRY },
  { field: "reason", rules: HARMLESS_IN_ENTRY },
  { field: "plan.skip.Restore", rules: HARMLESS_IN_DRILL },
  { field: "application.workload", rules: HARMLESS_IN_DRILL },
];

test.for(TEXT_FIELDS)("reports a new $field whose text looks like a disabled option", ({ field, rules }) => {
  for (const text of ["false", "null", "kept", "{}"]) {
    expect(compareFields({}, { [field]: text }, rules), text).toHaveLength(1);
  }
});

test.for(TEXT_FIELDS)("needs no consent for the removal of $field", ({ field, rules }) => {
  expect(compareFields({ [field]: "a text" }, {}, rules)).toEqual([]);
});
