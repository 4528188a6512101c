import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { judge, type DrillResult } from "../judge/index.ts";
import { formatDuration, formatMeasured } from "./durations.ts";
import { renderRtoPage, renderRtoText } from "./rto-page.ts";
import { rtoStatement, type RtoRun } from "./rto-statement.ts";

const LEDGER = await readRecording("script.restore");
const PASSED = judge(LEDGER);
const CLAIM = { objectiveMs: 900_000, percentile: 50, runs: 5 };

function withTime(low: number, high: number | null = low): Partial<DrillResult> {
  return { measurements: { ...PASSED.measurements, recoveryTimeMs: { low, high, censored: high === null } } };
}

function run(seed: number, changes: Partial<DrillResult> = {}, earlierAttempts: string[] = []): RtoRun {
  const environment = { ...PASSED.environment, host: `node-${seed % 2}` };
  const result = { ...PASSED, ...withTime(8800), seed, environment, runId: `run-${seed}`, ...changes };
  return { header: { ...LEDGER.header, earlierAttempts }, result, caveats: [], concessions: [] };
}

const fourRuns = [1, 2, 3, 4].map((seed) => run(seed));

test("keeps the assumed reaction time out of the measured times", () => {
  const runs = [1, 2, 3, 4, 5].map((seed) => run(seed, { assumedReactionMs: 600_000 }));
  const { measured, summary } = rtoStatement(runs, CLAIM);

  expect(measured[0]).toEqual(["Recovery time", "median 8.8 s, slowest 8.8 s"]);
  expect(summary[0]).toBe(
    "The slowest took 8.8 s. " +
      "With an assumed 10 min for the on-call engineer to respond, the total is 10 min 8.8 s.",
  );
});

test("makes the result the heading, and labels the scenario", () => {
  const statement = rtoStatement([...fourRuns, run(5)], CLAIM);

  expect(renderRtoText(statement, "")).toMatch(/^PASSED +All 5 test recoveries met the RTO of 15 min\.\n\n +Scenario /);
  expect(renderRtoPage(statement)).toMatch(/All 5 test recoveries met the RTO of 15 min\.<\/h1>.*<dt>Scenario/);
});

test("names the amount of data, the commit and the digests before the summary", async () => {
  const ledger = await readRecording("no-chown.own-backup");
  const { runbook } = ledger.header;
  const origin = { git: { commit: "3f9c2a71b0de".repeat(3), hasChanges: true }, rerunCommand: "" };
  const statement = rtoStatement([{ ...run(1, judge(ledger)), header: { ...ledger.header, origin } }], CLAIM);

  const [, subject] = renderRtoText(statement, "").split("\n\n");
  const [, banner] = /<\/h1>(.*?)<\/dl>/s.exec(renderRtoPage(statement)) ?? [];

  for (const firstLines of [subject, banner]) {
    expect(firstLines).toContain("81.9 kB of data from night.db in etcd");
    expect(firstLines).toContain("3f9c2a71b0de with uncommitted changes");
    expect(firstLines).toContain(`restore.md (SHA-256 ${runbook?.sha256})`);
    expect(firstLines).toContain(`restore.plan.yaml (SHA-256 ${runbook?.plan?.sha256})`);
  }
});

test("says that the commit is unknown, and names no plan for a script", () => {
  const text = renderRtoText(rtoStatement([run(1)], CLAIM), "");

  expect(text).toMatch(/^ +Commit +not recorded$/m);
  expect(text).not.toMatch(/^ +Plan /m);
});

test("names each commit if the project changed between the runs", () => {
  const runs = ["aaa", "bbb", "bbb"].map((commit, seed) => {
    const origin = { git: { commit, hasChanges: false }, rerunCommand: "" };
    return { ...run(seed), header: { ...LEDGER.header, origin } };
  });

  expect(renderRtoText(rtoStatement(runs, CLAIM), "")).toMatch(/^ +Commit +aaa\n +Commit +bbb\n +Runbook /m);
});

test("gives no time span if a run has lost data from before its backup", async () => {
  const emptied = judge(await readRecording("no-restore"));

  expect(rtoStatement([...fourRuns, run(5, emptied)], CLAIM).summary[1]).toMatch(/lost up to [\d,]+ acknowledged/);
});

test("names the dates, the hosts and what was not tested", () => {
  const runs = [run(1, { startedAt: "2027-01-01T23:59:00Z" }), run(2, { startedAt: "2027-01-02T00:01:00Z" })];
  const { conditions, dates, summary } = rtoStatement(runs, CLAIM);

  expect(dates).toContain("1 January 2027 to 2 January 2027");
  expect(conditions).toContainEqual(["Hosts", expect.stringContaining("node-0 and node-1 (")]);
  expect(summary[1]).toMatch(/default machines.* The backup schedule was not tested\.$/);
});

test("names the flag for the site's size if any run had less data", () => {
  const header = { ...LEDGER.header, spec: { ...LEDGER.header.spec, siteDatabaseBytes: 2 ** 30, generatedBytes: 0 } };
  const runs = [2e9, 2e9, 1e8].map((dataBytes, seed) => ({
    ...run(seed, { measurements: { ...PASSED.measurements, dataBytes } }),
    header,
  }));

  expect(rtoStatement(runs, CLAIM).summary[1]).toContain(
    "only 100 MB before the fault. To test your size, pass --size 1.074.",
  );
});

test("names the writes that etcd lost, although the application lost none", () => {
  type Application = NonNullable<DrillResult["measurements"]["application"]>;
  const application = { name: "orders", acknowledged: 9, recoveredRows: 9, lost: { writes: 0, earlierIds: 0 } };
  const measurements = { ...PASSED.measurements, application: application as Application };

  expect(rtoStatement([run(1, { measurements })], CLAIM).summary[1]).toMatch(
    /No acknowledged test write to orders was lost .* etcd lost up to [\d.]+ s of data per run \(RPO \w+; up to 204 /,
  );
});

test.for([
  { elapsedMs: 5000, outcome: "passed" },
  { elapsedMs: 901_000, outcome: "inconclusive" },
])("is $outcome if a repeated run was interrupted after $elapsedMs ms", ({ elapsedMs, outcome }) => {
  const interrupted = run(5, { runId: "evicted", outcome: "interrupted", ...withTime(elapsedMs, null) });

  expect(rtoStatement([...fourRuns, interrupted, run(5, {}, ["evicted"])], CLAIM).outcome).toBe(outcome);
});

test("does not count an unfinished run as a success because it missed only the drill's own RTO", () => {
  const unfinished = run(5, { outcome: "failed", notes: ["The ledger is incomplete."] });

  expect(rtoStatement([...fourRuns, unfinished], CLAIM).outcome).toBe("inconclusive");
});

test("states no confidence if the runbook failed before the fault", () => {
  const failed = run(1, { outcome: "failed", fault: { ...PASSED.fault, injectedAtMs: null } });

  expect(rtoStatement([failed], CLAIM)).toMatchObject({
    outcome: "failed",
    headline: expect.stringContaining("before the fault"),
    summary: [],
  });
});

test("shows what the successful runs allowed, without a line for each run", () => {
  const runs = [1, 2, 3, 4, 5].map((seed): RtoRun => ({
    ...run(seed),
    concessions: [
      { kind: "skipped", subject: "Tidy up", text: 'the section "Tidy up"' },
      { kind: "allowed", subject: "watches-complete", text: `Watches missed ${seed}0 writes.` },
    ],
  }));
  const statement = rtoStatement(runs, CLAIM);

  expect(statement.concessions).toHaveLength(5);
  expect(renderRtoText(statement, "")).toContain('Skipped: the section "Tidy up"\nAllowed in 1 of 5 runs: Watches');
  expect(renderRtoPage(statement)).toContain("Allowed in 2 more runs");
});

test("prints durations in hours, minutes and seconds", () => {
  expect([0, 250, 900_000, 5_401_000].map(formatDuration)).toEqual(["0 s", "0.25 s", "15 min", "1 h 30 min 1 s"]);
  expect([8701, 59_950].map(formatMeasured)).toEqual(["8.8 s", "1 min"]);
});
