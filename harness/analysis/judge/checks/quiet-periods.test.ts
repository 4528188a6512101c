import { expect, test } from "vitest";
import { entriesOf, healthyLedger } from "../../../../fixtures/builders/ledgers/build.ts";
import { findingOf } from "../../../../fixtures/builders/ledgers/planted.ts";

test("judges the logs if Drillbook is slow to continue after the observers have stopped", () => {
  const healthy = healthyLedger();
  const stoppedAtMs = entriesOf(healthy, "log-scan").at(-1)?.atMs ?? 0;
  const entries = healthy.entries.map((entry) =>
    entry.atMs >= stoppedAtMs && entry.kind !== "log-scan" ? { ...entry, atMs: entry.atMs + 1000 } : entry,
  );

  expect(findingOf({ ...healthy, entries }, "no-fatal-log-line").outcome).toBe("passed");
});
