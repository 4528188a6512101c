import { expect, test } from "vitest";
import { AT, entriesOf, healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { patchStatuses } from "../../../fixtures/builders/ledgers/edit.ts";
import type { Ledger } from "../../ledger/index.ts";
import { judge } from "./judge.ts";
import { mayRetry } from "./summaries/retries.ts";
import { runRecord } from "./summaries/run-record.ts";

const FIELDS = ["quotaBytes", "clusterId", "memberId", "members", "alarms"];

const healthy = healthyLedger();
const lastProbe = entriesOf(healthy, "cluster-probe").findLast(({ atMs }) => atMs < AT.injecting);

function blankUntilFault(field: string, fromMs = 0): Ledger {
  return patchStatuses(healthy, (status) => ({ ...status, [field]: null }), fromMs, AT.injecting);
}

test.for(FIELDS)("passes if the last probe before the fault lacks %s", (field) => {
  const fromMs = lastProbe?.sentAtMs;
  expect(judge(blankUntilFault(field, fromMs)).outcome).toBe("passed");
});

test.for(FIELDS)("is inconclusive and may be retried if no probe before the fault has %s", (field) => {
  const ledger = blankUntilFault(field);
  const result = judge(ledger);

  expect(result.outcome).toBe("inconclusive");
  expect(mayRetry(runRecord(result), result, ledger)).toBe(true);
});
