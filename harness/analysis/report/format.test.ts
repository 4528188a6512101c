import { expect, test } from "vitest";
import { describeData } from "./format.ts";

test.for([
  { run: { dataBytes: 201_000 }, text: "201 kB before the fault; 50 writes/s" },
  { run: {}, text: "size not known; 50 writes/s" },
])("says when the database was measured, if its size is known: $text", ({ run, text }) => {
  expect(describeData({ ...run, writesPerSecond: 50 })).toBe(text);
});
