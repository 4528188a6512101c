import { expect, test } from "vitest";
import { AT, cutAt, mapEntries, withEntries, withSpec } from "../../../fixtures/builders/ledgers/build.ts";
import { ledgerWithApplication } from "../../../fixtures/builders/ledgers/with-application.ts";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { judge } from "../judge/index.ts";
import type { Ledger } from "../../ledger/index.ts";
import { runReport } from "./run-report.ts";
import { renderVerdict } from "./verdict.ts";

function verdictOf(ledger: Ledger): string {
  return renderVerdict(runReport(ledger, judge(ledger)), { color: false, reportFile: null });
}

test("gives the application's own recovery time, with the number of rows", () => {
  expect(verdictOf(ledgerWithApplication())).toMatch(/orders recovered in [\d.]+ s \(measured with 1,0\d\d rows\)/);
});

test("gives no recovery time if the data is lost at the reboot", () => {
  const ledger = ledgerWithApplication({ isDeleted: (_, atMs) => atMs > AT.allRestarted });

  expect(verdictOf(ledger)).toMatch(/orders did not recover \(it served .*, but a check of the application failed\)/);
});

test("shows the client's errors as well as a pod that is not ready", () => {
  const pods = [{ name: "orders/db", state: "Pending", message: "no volume" }];
  const outage = ledgerWithApplication({ isDown: (atMs) => atMs >= AT.injecting });
  const ledger = withEntries(outage, [{ kind: "unready-pods", atMs: AT.readBack, pods }]);

  expect(verdictOf(ledger)).toMatch(/orders\/db is not ready.*\n +Your client reported: connection refused/);
});

test("says that the time leaves out the creation of a new cluster", async () => {
  expect(verdictOf(await readRecording("redis-no-claim"))).toContain("timed from when the new cluster was ready");
});

test("confirms no recovery time if the run ends during the application's hold period", () => {
  const ledger = cutAt(withSpec(ledgerWithApplication(), { applicationHoldMs: 45_000 }), AT.readBack - 1);
  const { facts, result } = runReport(ledger, judge(ledger));

  expect(verdictOf(ledger)).toMatch(/Recovery time +not confirmed \(.* orders was not seen to keep working for 45s/);
  expect(facts.map(({ label }) => label)).not.toContain("full recovery");
  expect(result.objectives[0]).toMatchObject({ id: "rto", met: null });
});

test("shows a lower Raft term beside the application's outage, without calling it the cause", () => {
  const outage = ledgerWithApplication({ isDown: (atMs) => atMs >= AT.injecting });
  const ledger = mapEntries(withSpec(outage, { applicationHoldMs: 1000 }), "cluster-probe", (probe) => ({
    ...probe,
    statuses: probe.statuses.map((status) => ({ ...status, term: probe.atMs <= AT.injecting ? "12" : "2" })),
  }));
  const verdict = verdictOf(ledger);

  expect(verdict).toMatch(/from 12 to 2.*can't tell whether.*help: If orders .*cluster-token.*Recovery time/s);
  expect(verdict.match(/Raft term/g)).toHaveLength(1);
});

test("says that the downtime was not measured if no write was sent to the application", () => {
  const ledger = cutAt(ledgerWithApplication(), AT.workload - 1);

  expect(verdictOf(ledger)).toMatch(/Downtime +orders not measured/);
});
