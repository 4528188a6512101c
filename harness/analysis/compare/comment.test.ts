import { fromMarkdown } from "mdast-util-from-markdown";
import { expect, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { patchEntries } from "../../../fixtures/builders/ledgers/edit.ts";
import { judge } from "../judge/index.ts";
import type { Ledger } from "../../ledger/index.ts";
import { renderComment, sectionOfComparison } from "./comment.ts";
import { compareOutcomes, type Comparison } from "./compare.ts";
import type { ComparedRun } from "./run-pair.ts";

const runOf = (ledger: Ledger): ComparedRun => ({ result: judge(ledger), summary: "" });

const BUSY_LEDGER = patchEntries(healthyLedger(), "processor-wait", {}, { waitedMs: 3000, timeslices: 100 });
const EXCUSED = runOf(
  patchEntries(BUSY_LEDGER, "step", { id: "replace-first" }, { status: "timed-out", exitCode: null }),
);
const PASSED = runOf(healthyLedger());
const PASSING_PAIR = { base: PASSED, head: PASSED };

function commentOn(comparison: Comparison, hunks = ""): string {
  const section = sectionOfComparison(comparison, { runbook: "restore.md", base: "main", head: "fix" }, []);
  return renderComment(section, { files: [{ path: "restore.md", hunks }], omittedCount: 0 });
}

test("names the step that failed in a discarded pair", () => {
  const comment = commentOn(compareOutcomes([{ base: PASSED, head: EXCUSED }, PASSING_PAIR]));

  expect(comment).toContain("### restore.md: still works, with a failure in a discarded run\n");
  expect(comment).toMatch(/^Pair 1 .* was discarded. The head was inconclusive./m);
  expect(comment).toMatch(/^In that pair, the head failed .*replace-first/m);
});

test("names a discarded failure of the base without holding it against the head", () => {
  const comment = commentOn(compareOutcomes([{ base: EXCUSED, head: PASSED }, PASSING_PAIR]));

  expect(comment).toContain("### restore.md: still works\n");
  expect(comment).toMatch(/^In that pair, the base failed .*replace-first/m);
});

test("folds the changed lines at the end, in one code block even if they contain a fence", () => {
  const hunks = "@@ -1,2 +1,3 @@\n ```\n+@everyone";

  const blocks = fromMarkdown(commentOn(compareOutcomes([PASSING_PAIR]), hunks)).children;

  expect(blocks.slice(-4)).toMatchObject([
    { value: "<details><summary>Changed files</summary>" },
    { type: "paragraph" },
    { lang: "diff", value: hunks },
    { value: "</details>" },
  ]);
});

test("truncates a long diff", () => {
  const hunks = Array.from({ length: 1000 }, () => `+${"x".repeat(1000)}`).join("\n");

  const comment = commentOn(compareOutcomes([PASSING_PAIR]), hunks);

  expect(comment).toContain("... 980 more lines");
  expect(comment.length).toBeLessThan(10_000);
});
