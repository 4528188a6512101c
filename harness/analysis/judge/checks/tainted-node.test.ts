import { expect, test } from "vitest";
import { entriesOf, withEntries, without } from "../../../../fixtures/builders/ledgers/build.ts";
import { readRecording } from "../../../../fixtures/suites/verdicts/recordings.ts";
import type { EntryOf } from "../../../ledger/index.ts";
import { renderVerdict, runReport } from "../../report/index.ts";
import { judge } from "../judge.ts";

const RECOVERED = await readRecording("microk8s-namespace-deleted.passed");
const isOfObjects = ({ check }: EntryOf<"kubernetes-check">): boolean => check === "objects-intact";

/** The verdict if every try of `objects-intact` has found this. */
function verdictWith(found: Pick<EntryOf<"kubernetes-check">, "problems" | "reason">): string {
  const held = entriesOf(RECOVERED, "kubernetes-check").find(isOfObjects) ?? expect.unreachable();
  const lastTry = { ...held, ...found, holds: false };
  const firstTry = { ...lastTry, sentAtMs: held.sentAtMs - 15_000 };
  const ledger = withEntries(without(RECOVERED, "kubernetes-check", isOfObjects), [firstTry, lastTry]);

  return renderVerdict(runReport(ledger, judge(ledger)), { color: false, reportFile: null });
}

test("fails a Node that is left tainted, without claiming that data is lost", () => {
  const problems = ["the Node n1 is left with the taint maintenance:NoExecute"];
  const verdict = verdictWith({ problems, reason: "left-out-of-service" });

  expect(verdict).toMatch(/^FAILED.*left with the taint/);
  expect(verdict).not.toContain("data is lost");
});

test("reports lost data if an object is gone", () => {
  expect(verdictWith({ problems: ["the Secret shop/keys is gone"] })).toContain("data is lost");
});
