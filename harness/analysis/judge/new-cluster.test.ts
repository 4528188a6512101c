import { expect, test } from "vitest";
import { AT, mapEntries, withEntries, withSpec } from "../../../fixtures/builders/ledgers/build.ts";
import { findingOf } from "../../../fixtures/builders/ledgers/planted.ts";
import { ledgerWithApplication, type Story } from "../../../fixtures/builders/ledgers/with-application.ts";
import type { Ledger } from "../../ledger/index.ts";
import { runReport } from "../report/index.ts";
import { judge } from "./index.ts";

/** etcd has none of the clients' keys afterwards. */
function withEmptyStore(ledger: Ledger): Ledger {
  const emptied = mapEntries(ledger, "read-back", (page) => ({ ...page, items: [] }));
  return mapEntries(emptied, "read-back-end", (end) => ({ ...end, keys: 0 }));
}

function restoredIntoNewCluster(story?: Story): Ledger {
  return withSpec(withEmptyStore(ledgerWithApplication(story)), { replacesCluster: true });
}

test("accepts an empty etcd only if the fault has replaced the cluster", () => {
  expect(judge(withEmptyStore(ledgerWithApplication())).outcome).toBe("failed");

  const ledger = restoredIntoNewCluster();
  expect(judge(ledger)).toMatchObject({ outcome: "passed", objectives: [{ met: true }, { met: true }] });
  expect(findingOf(ledger, "acknowledged-writes-kept").outcome).toBe("skipped");
});

test("leaves the time to make the cluster out of the recovery time, and says so", () => {
  const ledger = restoredIntoNewCluster();
  const result = judge(ledger);
  const newClusterMs = AT.injected - AT.injecting;
  const wholeMs = judge(ledgerWithApplication()).measurements.recoveryTimeMs.high ?? expect.unreachable();

  expect(result.measurements).toMatchObject({ newClusterMs, recoveryTimeMs: { high: wholeMs - newClusterMs } });
  expect(JSON.stringify(runReport(ledger, result).caveats)).toContain("which is not included in the recovery time");
});

test("fails a new cluster without the application's rows, and blames nothing on etcd", () => {
  const ledger = restoredIntoNewCluster({ restoredAtMs: Infinity });
  const result = judge(ledger);
  const { blocks, headline, objectives } = runReport(ledger, result);

  expect(result.outcome).toBe("failed");
  expect(headline).toContain("all 16 writes from before the backup");
  expect(JSON.stringify([blocks, headline, objectives])).not.toContain("etcd");
});

test("does not fail a restore whose database waits for an image that the nodes lack", () => {
  const pod = {
    name: "orders/db-0",
    image: "postgres:18",
    createdAtMs: AT.runbookEnded,
    owner: "application",
  } as const;
  const missingImages = { kind: "missing-images", atMs: AT.allRestarted, images: [pod.image], pods: [pod] } as const;
  const ledger = withEntries(restoredIntoNewCluster({ restoredAtMs: Infinity }), [missingImages]);
  const result = judge(ledger);

  expect(result.outcome).toBe("inconclusive");
  expect(runReport(ledger, result).summary).toContain("pod orders/db-0 waited for postgres:18");
});
