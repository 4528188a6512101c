import { expect, test } from "vitest";
import { healthyLedger } from "../../fixtures/ledgers/build.ts";
import { entriesOf, patchEntries, without, withoutReadBackKeys } from "../../fixtures/ledgers/edit.ts";
import { interruptedLedger, withDestroyed, withStop } from "../../fixtures/ledgers/interrupted.ts";
import type { Ledger } from "../ledger/index.ts";
import { judge, judgeSuite, runRecord } from "./index.ts";

const recovered = interruptedLedger();
const stopped = withStop(recovered);
const [first, second] = entriesOf(recovered, "step").map(({ line }) => line);
const emptied = withoutReadBackKeys(recovered, () => true);
const damage = `Line ${second} destroys the last copy of`;

test.each<[string, Ledger, string, string, string]>([
  ["recovers", recovered, "passed", "recovers", "ends without an error"],
  ["stops", stopped, "passed", "stops without harm", "destroys no last copy"],
  [
    "hangs",
    withStop(recovered, { status: "timed-out", exitCode: null }),
    "passed",
    "stops without harm",
    "times out at",
  ],
  ["destroys the last copy and stops", withDestroyed(stopped), "failed", "loses data", damage],
  ["destroys the last copy and goes on", withDestroyed(emptied), "failed", "loses data", damage],
  ["goes on without the data, of which a copy is left", emptied, "failed", "fails a check", "acknowledged-writes-kept"],
  ["seems to destroy writes that the members have", withDestroyed(recovered), "passed", "recovers", ""],
  [
    "destroys only unanswered writes",
    withDestroyed(stopped, ({ outcome }) => outcome !== "acknowledged"),
    "passed",
    "stops without harm",
    "",
  ],
  [
    "destroys only writes after the recovery point",
    withDestroyed(patchEntries(stopped, "recovery-point", {}, { revision: "0" }), ({ atMs }) => atMs < 10_000),
    "passed",
    "stops without harm",
    "",
  ],
  [
    "may have left a copy in an archive",
    withDestroyed(withStop(interruptedLedger({ unread: ["n1 has an archive"] }))),
    "inconclusive",
    "not known",
    "but n1 has an archive",
  ],
  [
    "stops, and no write was ever found",
    withStop(interruptedLedger({ found: 0 })),
    "inconclusive",
    "not known",
    "read",
  ],
  ["stops at the plan's command", withStop(recovered, { planLine: 3 }), "inconclusive", "not known", "plan's own"],
  ["is not recorded", without(recovered, "copies"), "inconclusive", "not known", "not started a second time"],
])("classifies a second start that %s", (_, ledger, outcome, secondStart, words) => {
  const summary = expect.stringContaining(words) as string;
  expect(judge(ledger)).toMatchObject({
    outcome,
    interruption: { unit: 1, after: `line ${first}`, secondStart, summary },
  });
});

test.each([
  [{ index: 1, of: 2 }, "passed", []],
  [{ index: 2, of: 2 }, "inconclusive", ["It was not interrupted after step 2."]],
  [null, "inconclusive", ["It was not interrupted after step 2."]],
])("requires shard %j to run its share of the interruptions", (shard, outcome, reasons) => {
  const runs = [healthyLedger(), stopped].map((ledger) => runRecord(judge(ledger)));
  const { drillId = "", startedAt = "" } = runs[0] ?? {};
  const request = {
    drills: [drillId],
    shard,
    versions: [],
    seeds: 1,
    controls: false,
    interruptions: { units: [1, 2], of: 2 },
  };

  const { drills } = judgeSuite({ request, interrupted: false, startedAt, suiteId: "suite" }, runs);
  expect(drills).toMatchObject([{ outcome, reasons, recovery: { runs: 1 } }]);
});
