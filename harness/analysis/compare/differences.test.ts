import { expect, test } from "vitest";
import { findDifferences, type DrillDescription } from "./differences.ts";

/** A drill whose runbook as written, and whose corrected one if it has one, get these values of one option. */
function drillWith(asWritten: string, corrected?: string): DrillDescription {
  const variantWith = (option: string) => ({
    fields: { option },
    commands: [],
    entries: [],
    texts: [],
    skippedTexts: [],
  });
  return { asWritten: variantWith(asWritten), corrected: corrected ? variantWith(corrected) : undefined, files: {} };
}

test.for<[string, DrillDescription, string[]]>([
  ["keeps both runbooks", drillWith("a", "b"), []],
  ["changes the one as written", drillWith("c", "b"), ["c"]],
  ["changes the corrected one", drillWith("a", "c"), ["c"]],
  ["adopts the corrected one", drillWith("b"), []],
  ["drops the corrected one", drillWith("a"), ["a"]],
])("compares a drill that expects a failure with a head that %s", ([, head, newValues]) => {
  expect(findDifferences(drillWith("a", "b"), head).map(({ after }) => after)).toEqual(newValues);
});

test("lists a stricter objective only if a file of the drill has changed", () => {
  const drillWithRto = (rto: string, digest: string): DrillDescription => ({
    asWritten: { fields: { "objectives.rto": rto }, commands: [], entries: [], texts: [], skippedTexts: [] },
    files: { "file drill.ts": digest },
  });

  expect(findDifferences(drillWithRto("5m", "a"), drillWithRto("4m", "a"))).toEqual([]);
  expect(findDifferences(drillWithRto("5m", "a"), drillWithRto("4m", "b"))).toEqual([
    { subject: "objectives.rto", before: "5m", after: "4m" },
    { subject: "file drill.ts", before: "a", after: "b" },
  ]);
});
