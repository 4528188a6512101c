/** What a runbook announces in its front matter. */
import { expect, test } from "vitest";
import { declaredFlags } from "./plan.ts";

test.each<readonly [string, readonly string[] | null]>([
  ["# Runbook\n", []],
  ["---\n---\n# Runbook\n", []],
  ["---\ntitle: Restore\nowner: [db]\n---\n# Runbook\n", []],
  ["---\nchanges: [quota-backend-bytes, --data-dir]\n---\n# Runbook\n", ["quota-backend-bytes", "data-dir"]],
  ["\ufeff---\r\nchanges:\r\n  - program\r\n---\r\n# Runbook\r\n", ["program"]],
  ["# Runbook\n\n---\nchanges: [program]\n---\n", []],
  ["---\nchanges: [program]\n", []],
  ["---\nchanges: program\n---\n", null],
  ["---\nchanges: [\n---\n", null],
])("%j", (runbook, expected) => expect(declaredFlags(runbook)).toEqual(expected));
