import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readSuite } from "./stored-suite.ts";

test("says in one line what a suite.json lacks, and how to get its runs' reports", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-suite-"));
  const file = join(folder.path, "suite.json");
  writeFileSync(file, "{}");

  expect(() => readSuite(file)).toThrow(/^[^\n{]*cannot be read: [^\n{]*drills: [^\n{]*pass that run's directory\.$/);
});
