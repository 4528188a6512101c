import fc from "fast-check";
import { expect, test } from "vitest";
import {
  AT,
  entriesOf,
  mapEntries,
  patchEntries,
  withEntries,
  without,
  withSpec,
} from "../../../../fixtures/builders/ledgers/build.ts";
import { expectedFailure } from "../../../../fixtures/builders/ledgers/expected-failures.ts";
import { findingOf, registerPlantedBugTests } from "../../../../fixtures/builders/ledgers/planted.ts";
import {
  BACKUP_AT_MS,
  ledgerWithApplication,
  ROLLOUT_AT_MS,
} from "../../../../fixtures/builders/ledgers/with-application.ts";
import { ledgerWithClaim, withNewVolume } from "../../../../fixtures/builders/ledgers/with-claim.ts";
import type { EntryOf, Ledger } from "../../../ledger/index.ts";
import { renderVerdict, runReport } from "../../report/index.ts";
import { judge, runRecord } from "../index.ts";

const DATA = "application-data-kept";
const ANSWERS = "application-answers";
const DUPLICATES = "no-duplicate-rows";

const sound = ledgerWithApplication();
const neverRestored = ledgerWithApplication({ restoredAtMs: Infinity });
const staysDown = ledgerWithApplication({ isDown: (atMs) => atMs > AT.injecting });

function deleting(sentAtMs: number, fromMs: number): Ledger {
  return ledgerWithApplication({ isDeleted: (writeMs, atMs) => writeMs === sentAtMs && atMs >= fromMs });
}

function withFailingReads(ledger: Ledger): Ledger {
  return mapEntries(ledger, "application-read", (read) =>
    read.sentAtMs < AT.injecting ? read : { ...read, found: null, error: "no such table" },
  );
}

const DATABASE = { name: "orders/db", hasController: false, hasService: true, claims: ["orders/data"] };

/** The database has its claim before the fault, and these differences afterwards. */
function withPod(change: Partial<typeof DATABASE>, ledger = sound): Ledger {
  return withEntries(ledger, [
    { kind: "application-pods", atMs: AT.workload, when: "before", pods: [DATABASE] },
    { kind: "application-pods", atMs: ROLLOUT_AT_MS, when: "after", pods: [{ ...DATABASE, ...change }] },
  ]);
}

function verdictOf(ledger: Ledger): string {
  return renderVerdict(runReport(ledger, judge(ledger)), { color: false, reportFile: null });
}

registerPlantedBugTests([
  [DATA, "the restore is sound", sound, "passed", "except for 40 made after the backup"],
  [
    DATA,
    "nothing is restored",
    neverRestored,
    "failed",
    "is running, but all 16 writes from before the backup and all 1000 rows from before the drill are gone",
  ],
  [DATA, "the dump is older", ledgerWithApplication({ dumpedAtMs: 6100 }), "failed", "5 of 16 writes from before"],
  [DATA, "an old row is deleted after the restore", deleting(5000, 17_000), "failed", /1 of 16 writes .* is gone/],
  [DATA, "a new row is deleted after the restore", deleting(16_200, 17_000), "failed", "but then lost 1 row."],
  [DATA, "an old row is gone after the reboot", deleting(5000, AT.allRestarted), "failed", "1 row at the reboot"],
  [
    DATA,
    "one row is gone after the reboot, and another with its pod",
    ledgerWithApplication({
      isDeleted: (writeMs, atMs) =>
        (writeMs === 5000 && atMs >= AT.allRestarted) || (writeMs === 16_200 && atMs >= ROLLOUT_AT_MS),
    }),
    "failed",
    "lost 1 row at the reboot, and 1 more when its pods were replaced.",
  ],
  [
    DATA,
    "only the writes into the empty database exceed the RPO",
    ledgerWithApplication({ rpoMs: 5000 }),
    "failed",
    "has lost 40 writes (7.9 s of data), but the RPO is 5s",
  ],
  [
    DATA,
    "a write is lost in a drill without a backup",
    withSpec(sound, { recoveryPoint: { kind: "everything", description: "" } }),
    "failed",
    /40 of \d+ acknowledged writes are gone/,
  ],
  [
    DATA,
    "data is missing, and the wait ended before the RTO",
    ledgerWithApplication({ restoredAtMs: Infinity, rtoMs: 60_000 }),
    "inconclusive",
    "Drillbook stopped waiting early",
  ],
  [DATA, "readAll keeps failing", withFailingReads(sound), "inconclusive", "no such table"],
  [
    DATA,
    "nothing was read after the reboot",
    without(sound, "application-read", ({ pass }) => pass === "after-restart"),
    "inconclusive",
    "not read after the reboot",
  ],
  [
    ANSWERS,
    "readAll keeps failing",
    withFailingReads(sound),
    "failed",
    ["answered no `readAll` call", "no such table"],
  ],
  [ANSWERS, "the application stays down", staysDown, "failed", ["accepted no write", "connection refused"]],
  [ANSWERS, "the application runs without its data", neverRestored, "passed", "accepts writes"],
  [
    ANSWERS,
    "the application is down when the wait ends early",
    withSpec(staysDown, { objectives: { rtoMs: 60_000, rpoMs: 60_000 } }),
    "inconclusive",
    "ended early",
  ],
]);

registerPlantedBugTests([
  [
    DATA,
    "a row is gone with its pod",
    withPod({ hasController: true, claims: [] }, deleting(5000, ROLLOUT_AT_MS)),
    "failed",
    ["lost 1 row when its pods were replaced", "orders/data"],
  ],
  [
    DATA,
    "the new pods cannot be read",
    patchEntries(sound, "application-read", { pass: "after-rollout" }, { found: null, error: "no such table" }),
    "failed",
    "no longer works after its pods were replaced",
  ],
  [DATA, "no rollout is recorded", without(sound, "rollout"), "inconclusive", "replacement of its pods"],
  [
    DATA,
    "an old pod keeps running",
    patchEntries(sound, "rollout", {}, { problem: "db did not stop" }),
    "inconclusive",
    "db did not stop",
  ],
  [DATA, "a pod without a controller has lost its claim", withPod({ claims: [] }), "inconclusive", "orders/db"],
  [
    DATA,
    "a new pod serves without a controller or a claim",
    withPod({ name: "orders/new", claims: [] }),
    "inconclusive",
    "orders/new",
  ],
  [
    DATA,
    "a pod without a controller has only another claim",
    withPod({ claims: ["orders/backups"] }),
    "inconclusive",
    "orders/db",
  ],
  [DATA, "a new pod without a controller has the old claim", withPod({ name: "orders/new" }), "passed", "has all"],
  [
    DATA,
    "a helper pod is left",
    withPod({ name: "orders/helper", hasService: false, claims: [] }),
    "passed",
    "has all",
  ],
  [
    DATA,
    "only a repeated fault exceeds the RPO",
    withEntries(ledgerWithApplication({ rpoMs: 5000 }), [{ kind: "resumed", atMs: 14_000, choice: "repeat-fault" }]),
    "passed",
    "has all",
  ],
]);

/** The application must work for 2 s. The calls at these times fail. */
function holding(failedAtMs: readonly number[], rtoMs = 11_000): Ledger {
  const ledger = ledgerWithApplication({ isDown: (atMs) => failedAtMs.includes(atMs), rtoMs });
  return withSpec(ledger, { applicationHoldMs: 2000 });
}

function withDuplicates(isAffected: (read: EntryOf<"application-read">) => boolean): Ledger {
  return mapEntries(sound, "application-read", (read) =>
    read.found !== null && isAffected(read) ? { ...read, found: { ...read.found, duplicateCount: 39 } } : read,
  );
}

/** Two consecutive writes, about a second before the wait ends. */
const LATE_WRITES = entriesOf(sound, "application-write")
  .slice(-8, -6)
  .map(({ sentAtMs }) => sentAtMs);

registerPlantedBugTests([
  [ANSWERS, "the hold has no outage", holding([]), "passed", "for 2s without an outage"],
  [ANSWERS, "a single write fails during the hold", holding(LATE_WRITES.slice(1)), "passed", "without an outage"],
  [
    ANSWERS,
    "an outage breaks the last hold",
    holding(LATE_WRITES),
    "failed",
    ["did not keep working", "connection refused"],
  ],
  [ANSWERS, "the wait ends early during a hold", holding(LATE_WRITES, 60_000), "inconclusive", "not yet worked for 2s"],
  [
    DUPLICATES,
    "the dump is loaded twice",
    withDuplicates(({ pass }) => pass !== undefined),
    "failed",
    "39 ids more often",
  ],
  [
    DUPLICATES,
    "a new pod loads the dump again",
    withDuplicates(({ pass }) => pass === "after-rollout"),
    "failed",
    "39 ids",
  ],
  [
    DUPLICATES,
    "the runbook removes its duplicates",
    withDuplicates(({ pass }) => pass === undefined),
    "passed",
    "no new",
  ],
  [DUPLICATES, "readAll keeps failing", withFailingReads(sound), "inconclusive", "could not be read"],
]);

test("counts an outage during the hold as recovery time, but not a single failed write", () => {
  const backAtMs = (ledger: Ledger) => judge(ledger).timeline.applicationBackAtMs;

  expect(backAtMs(holding(LATE_WRITES.slice(1)))).toBe(backAtMs(sound));
  expect(backAtMs(holding(LATE_WRITES))).toBeGreaterThan(Math.max(...LATE_WRITES));
});

test("quotes the last error of write if the application can be read, but has lost its data", () => {
  const ledger = mapEntries(neverRestored, "application-write", (write) =>
    write.sentAtMs < AT.injecting ? write : { ...write, outcome: "unknown", error: "duplicate key" },
  );

  expect(verdictOf(ledger)).toContain("duplicate key");
  expect(verdictOf(ledger)).not.toContain("does not answer");
});

test("counts paused writes as downtime, and not as unknown writes", () => {
  const ledger = mapEntries(sound, "application-write", (write) =>
    LATE_WRITES.includes(write.sentAtMs) ? { ...write, outcome: "paused", error: "scaled to 0" } : write,
  );

  // The next write is sent after 400 ms, and answered 10 ms later.
  expect(judge(ledger).measurements.application).toMatchObject({ unknown: 0, downtime: { totalMs: 410 } });
});

test("gives no downtime if no write was sent to the application", () => {
  const ledger = without(sound, "application-write");

  expect(judge(ledger).measurements.application?.downtime).toBeNull();
});

test("says that writes landed during a failed step, only if some did", () => {
  const stopped = (ledger: Ledger) => patchEntries(ledger, "step", { part: "recovery" }, { exitCode: 1 });

  expect(verdictOf(stopped(withPod({})))).toMatch(
    /made \d+ writes? to orders during the step that failed.*application.workload/,
  );
  expect(verdictOf(stopped(staysDown))).not.toContain("during the step that failed");
});

test("gives the lost time as an upper bound if both the application and the store lost writes", () => {
  const result = judge(sound);
  const writes = { ...result.measurements.writes, lost: { low: 3, high: 3 }, lostTimeMs: 100 };
  const { objectives } = runReport(sound, { ...result, measurements: { ...result.measurements, writes } });

  expect(objectives.find(({ label }) => label === "data loss")?.value).toMatch(/^up to 7.9 s of data/);
});

test("says which data a pass covers, and which pods were not replaced", () => {
  const verdict = verdictOf(withPod({}));

  expect(verdict).toContain("covers only the data of orders that your `write` and `readAll` functions use");
  expect(verdict).toContain("were not replaced: orders/db");
});

test("reports the volumes as they are after the recovery", () => {
  const ledger = patchEntries(ledgerWithClaim(sound), "volumes", { when: "after" }, { claims: [] });

  expect(runReport(ledger, judge(ledger)).facts).toContainEqual(
    expect.objectContaining({ label: "volumes", value: "none after the recovery" }),
  );
});

test("names the application if it cannot be read after the reboot", () => {
  const unreadable = mapEntries(sound, "application-read", (read) =>
    read.pass === "after-restart" ? { ...read, found: null, error: "no such table" } : read,
  );
  const ledger = withEntries(unreadable, [
    { kind: "restart", atMs: AT.allRestarted, event: "failed", node: null, detail: "no such table" },
  ]);

  expect(verdictOf(ledger)).toMatch(
    /: the application orders has been down since the restart; etcd itself is healthy$/m,
  );
  expect(verdictOf(ledger)).toMatch(/Downtime +orders down since the reboot/);
  expect(findingOf(ledger, DATA)).toMatchObject({
    summary: "The application orders could not be read after the reboot.",
    details: ["no such table"],
  });
});

test("counts a restore that ends after the runbook into the recovery time", () => {
  const { measurements, outcome } = judge(ledgerWithApplication({ restoredAtMs: 19_900 }));

  expect(outcome).toBe("passed");
  expect(measurements.recoveryTimeMs).toMatchObject({ low: 19_800 - AT.injecting, high: 20_060 - AT.injecting });
  expect(measurements.parts.at(-1)?.part).toBe("application");
});

test("gives no recovery time if the data stays away", () => {
  expect(runRecord(judge(neverRestored))).toMatchObject({
    outcome: "failed",
    recoveryTimeMs: { high: null },
    lostWrites: { low: 1031 },
  });
});

test("says whose writes are lost", () => {
  const verdict = verdictOf(sound);

  expect(verdict).toMatch(
    /: recovered in .* s, and lost 7\.9 s of writes to orders made after the backup \(RPO 1m\)$/m,
  );
  expect(verdict).toMatch(
    /Data loss +7\.9 s of data \(RPO 1m; 40 of \d+ writes to orders, and 0 of its .*; every write in the backup was restored/,
  );
});

test("opens the verdict with the lost rows, and misses the RPO", () => {
  const verdict = verdictOf(neverRestored);

  expect(verdict).toMatch(/: the application orders is running, but all 16 writes/);
  expect(verdict).toMatch(/Data loss +31 of \d+ writes to orders, and 1,?000 of its 1,?000 older rows/);
});

test("passes a new volume if the application has its data, and says what was checked", () => {
  const verdict = verdictOf(withNewVolume(ledgerWithClaim(sound)));

  expect(verdict).toMatch(/^PASSED/);
  expect(verdict).toContain("checked only the data of the application orders");
});

test("counts an application that takes no writes as a consequence of its expected loss", () => {
  const refusesWrites = mapEntries(neverRestored, "application-write", (write) =>
    write.sentAtMs < AT.injecting ? write : { ...write, outcome: "unknown", error: "read-only" },
  );
  const expected = expectedFailure([DATA], [], []);

  expect(judge(withSpec(refusesWrites, { expected })).expected).toMatchObject({
    asExpected: true,
    details: expect.arrayContaining(["application-answers failed as a consequence."]),
  });
});

test("does not report a dump as an unusable backup while the store keeps running", () => {
  const backups = { kind: "backups", atMs: AT.injecting - 100, files: [], isComplete: true } as const;
  const changeLog = { kind: "change-log", atMs: AT.workload, event: "started", nodes: ["n1"] } as const;
  const { entries, header } = without(patchEntries(neverRestored, "step", { id: "look" }, { exitCode: 1 }), "process");
  const checks = [{ id: "backup-usable" }, { id: "new-pods-run", withinMs: 1 }] as const;
  const ledger = withSpec({ header, entries: [changeLog, backups, ...entries] }, { checks });

  expect(findingOf(ledger, "backup-usable").outcome).toBe("skipped");
});

const WRITE_TIMES = entriesOf(sound, "application-write").map(({ sentAtMs }) => sentAtMs);

test("fails for any one write that is lost from before the backup or from after the runbook", () => {
  const mustSurvive = WRITE_TIMES.filter((atMs) => atMs < BACKUP_AT_MS - 10 || atMs > AT.runbookEnded + 1000);

  fc.assert(
    fc.property(
      fc.constantFrom(...mustSurvive),
      fc.constantFrom(15_100, AT.marker, AT.allRestarted),
      (sentAtMs, fromMs) => {
        expect(findingOf(deleting(sentAtMs, fromMs), DATA).outcome).toBe("failed");
      },
    ),
    { numRuns: 15 },
  );
});

test("never fails for writes that are lost and were not acknowledged", () => {
  fc.assert(
    fc.property(fc.subarray(WRITE_TIMES, { maxLength: 20 }), (times) => {
      const ledger = mapEntries(
        ledgerWithApplication({ isDeleted: (sentAtMs) => times.includes(sentAtMs) }),
        "application-write",
        (write) => (times.includes(write.sentAtMs) ? { ...write, outcome: "unknown", error: "reset" } : write),
      );

      expect(findingOf(ledger, DATA).outcome).toBe("passed");
    }),
    { numRuns: 15 },
  );
});

test("quotes the pod that is not ready if the application stays down", () => {
  const pods = [{ name: "orders/db-0", state: "CrashLoopBackOff", message: "FATAL: invalid permissions" }];
  const ledger = withEntries(staysDown, [{ kind: "unready-pods", atMs: AT.marker, pods }]);

  expect(verdictOf(ledger)).toContain("orders/db-0 is not ready (CrashLoopBackOff): FATAL: invalid permissions");
});

test("starts the headline with the missing rows even if other checks lack evidence", () => {
  const ledger = without(ledgerWithApplication({ restoredAtMs: Infinity, rtoMs: 60_000 }), "workload-stopped");

  expect(verdictOf(ledger)).toMatch(/^INCONCLUSIVE .*: the application orders is running, but all 16 writes/);
});

test("shows a single failed call that it tolerated after the runbook", () => {
  expect(verdictOf(holding(LATE_WRITES.slice(1)))).toContain("1 isolated call");
  expect(verdictOf(holding([]))).not.toContain("isolated call");
});

test("does not suggest a workload that the drill has already named", () => {
  const named = withSpec(withPod({}), { applicationWorkload: "orders/deployment/api" });
  const stopped = patchEntries(named, "step", { part: "recovery" }, { exitCode: 1 });

  expect(verdictOf(stopped)).toContain("during the step that failed");
  expect(verdictOf(stopped)).not.toContain("application.workload");
});

test("says that a reset of the Raft term was not tested, only if the term was still low", () => {
  const withTerm = (term: string): Ledger =>
    mapEntries(holding([]), "cluster-probe", (probe) => ({
      ...probe,
      statuses: probe.statuses.map((status) => ({ ...status, term })),
    }));

  expect(verdictOf(withTerm("2"))).toContain("Raft term was only 2");
  expect(verdictOf(withTerm("12"))).not.toContain("Raft term");
});
