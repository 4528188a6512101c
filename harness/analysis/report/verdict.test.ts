import { stripVTControlCharacters } from "node:util";
import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { sampleResult } from "../../../fixtures/builders/reports/hand-made-result.ts";
import { HOSTILE_STRINGS, withHostileText } from "../../../fixtures/builders/reports/hostile.ts";
import { AT, cutAt, mapEntries, healthyLedger, withEntries } from "../../../fixtures/builders/ledgers/build.ts";
import { judge, type DrillResult, type Finding } from "../judge/index.ts";
import type { RestartEntry, StepEntry } from "../../ledger/index.ts";
import { runReport } from "./run-report.ts";
import { describeStepCoverage } from "./steps.ts";
import { renderVerdict, type RenderVerdictOptions } from "./verdict.ts";

const LEDGER = healthyLedger();
const PLAIN = { color: false, reportFile: "reports/run/report.html" };

const verdictOf = (result: DrillResult, options: RenderVerdictOptions = PLAIN, ledger = LEDGER): string =>
  renderVerdict(runReport(ledger, result), options);

async function recordedVerdict(name: string): Promise<string> {
  const ledger = await readRecording(name);
  return verdictOf(judge(ledger), { ...PLAIN, rerunCommand: "drillbook run restore --seed 1" }, ledger);
}

test("shows the result of a pass, and its limits in labelled rows", async () => {
  expect(await recordedVerdict("undo-deletion")).toMatchInlineSnapshot(`
    "PASSED  restore: recovered in 9.2 s, and lost 8.1 s of writes made after the backup (RPO 1h)

      Scenario       undo-deletion (seed 2603328814)
      Recovery time  9.2 s (RTO 5m)
      Data loss      8.1 s of data (RPO 1h; 136 of 440 writes; every write in the backup was restored, but the backup schedule was not tested)
      Commands       6 of 6 commands ran as written.
                     The plan added 1 command before the fault.
      Allowed        The restore also discarded 21 writes made after the fault.
      Environment    single host

      Report  reports/run/report.html
    "
  `);
});

test("names the file in the help line if the blamed command is outside the runbook", async () => {
  const ledger = mapEntries(await readRecording("drop-in-not-loaded"), "step", (step) =>
    step.line === 10 ? { ...step, file: "lib.sh" } : step,
  );

  expect(verdictOf(judge(ledger), PLAIN, ledger)).toContain("help: After the command at lib.sh:10, run");
});

test("shows the cause and the stop in one code frame, with one help and the command to debug", async () => {
  expect(await recordedVerdict("drop-in-not-loaded")).toMatchInlineSnapshot(`
    "FAILED  restore: systemd started etcd on n2 with its old settings; the runbook stopped at line 11

      restore.md
      10 | printf '[Service]\\nEnvironment=ETCD_FORCE_NEW_CLUSTER=true\\n' >/run/systemd/system/etcd.service.d/force.conf
         | ^ wrote /run/systemd/system/etcd.service.d/force.conf, which had no effect. systemd reads it only at a reload
      11 | timeout 6 systemctl restart etcd
         | ^ exit 124 on n2

      etcd has no quorum: it lists 3 voters (n1, n2 and n3), but only n2 runs.

      help: After the command at line 10, run systemctl daemon-reload.

      Recovery time  not measured (RTO 5m)
      Data loss      could not be measured (RPO 0s)

      Debug   drillbook run restore --seed 1 --debug
      Report  reports/run/report.html
    "
  `);
});

test.for([
  { name: "diagnostic-stops", help: /help: .*mayFail: true/ },
  { name: "dependency-missing-at-step", help: /help: .*site/ },
])("gives the help for the stop of $name", async ({ help, name }) => {
  expect(await recordedVerdict(name)).toMatch(help);
});

test("does not call the line of the stop tolerated", async () => {
  expect(await recordedVerdict("function.dqlite.segments-stay")).not.toContain("Tolerated");
});

test("passes a raised quota with the promise that its verdict prints", async () => {
  const ledger = await readRecording("quota-raised-without-promise");
  const { header } = ledger;
  const checks = header.spec.checks.map((check) =>
    check.id === "quota-as-promised" ? { ...check, quota: "raised" as const } : check,
  );

  expect(judge({ ...ledger, header: { ...header, spec: { ...header.spec, checks } } }).outcome).toBe("passed");
});

test("gives no time span for the loss of data from before the backup", async () => {
  expect(await recordedVerdict("no-restore")).toMatch(/Data loss +[\d,]+ of [\d,]+ writes \(RPO/);
});

test("names a blocked request once", async () => {
  const verdict = await recordedVerdict("request-blocked");

  expect(verdict.match(/Drillbook blocked/g)).toHaveLength(1);
});

test("lists each line that failed under mayFail in a pass", () => {
  const failure = { file: "check.sh", line: 4, exitCode: 1, by: "plan", error: "unhealthy" } as const;
  const tolerated = ["n1", "n2"].map((node) => ({ ...failure, node }));

  expect(verdictOf(sampleResult({ tolerated }))).toContain('check.sh:4 failed on n1 and n2 (mayFail): "unhealthy"');
});

test("says how old the backup was if the revision was not bumped", async () => {
  expect(await recordedVerdict("no-bump")).toMatch(
    /backup was 8 s and \d+ revisions old at the time of the fault\.\s+Restoring a fresh one hides/,
  );
});

test.for([
  { name: "no-bump", line: "`revisions: may-go-back` under `promises:` in restore.plan.yaml" },
  { name: "join-token-left", line: "`settings: [ join-tokens ]` under `promises:` in restore.plan.yaml" },
  { name: "playbook.replace.key-readable", line: '`mayChange: ["/etc/etcd/pki/member.key"]` in the drill' },
])("prints the line that allows the failure of $name", async ({ line, name }) => {
  expect(await recordedVerdict(name)).toContain(line);
});

test.for(["wrong-folder", "flag-left"])("offers no promise for %s, which would still fail", async (name) => {
  expect(await recordedVerdict(name)).not.toContain("promises:");
});

test.for([
  { met: true, note: "RTO 5s" },
  { met: false, note: "RTO 5s missed" },
  { met: null, note: "RTO 5s not evaluated" },
])("notes $note if met is $met", ({ met, note }) => {
  const objective = { id: "rto", limit: 5000, measured: 8508, met } as const;
  expect(verdictOf(sampleResult({ objectives: [objective] }))).toContain(`Recovery time  8.6 s (${note})`);
});

test.for([
  ["Ctrl-C", { message: "stopped at restore.md:31 on n1", stoppedStep: true }, /: stopped at restore\.md:31 on n1$/m],
  ["a kill", { message: "The run was killed" }, /: stopped after line \d+\n\n +The run was killed\./],
] as const)("names the line and counts no steps after %s", async ([, error, says]) => {
  const recorded = await readRecording("etcd-quorum-loss.passed");
  const entries = recorded.entries.slice(0, recorded.entries.findIndex(({ kind }) => kind === "step") + 1);
  entries.push({ kind: "run-error", atMs: 0, outcome: "interrupted", phase: "run", ...error });

  const text = verdictOf(sampleResult({ outcome: "interrupted", notes: [error.message] }), PLAIN, {
    ...recorded,
    entries,
  });
  expect(text).toMatch(says);
  expect(text).not.toContain("ran as written");
});

test("names a play that matched no host", async () => {
  const ledger = await readRecording("stale-backup");
  const entries = [...ledger.entries, { kind: "play-skipped", atMs: 1, file: "site.yml", line: 11 } as const];

  expect(verdictOf(sampleResult({}), PLAIN, { ...ledger, entries })).toContain(
    "The play at site.yml:11 matched no host.",
  );
});

test("counts a retried step as a departure from the runbook", async () => {
  const ledger = await readRecording("stale-backup");
  const steps = ledger.entries.filter((entry) => entry.kind === "step").filter(({ part }) => part === "recovery");
  const entries = steps.slice(0, 2).map((step, index) => (index === 0 ? step : { ...step, retries: 3 }));

  expect(describeStepCoverage({ ...ledger, entries }).join()).toMatch(/^1 of 2 commands ran as written \(1 retried/);
});

test.for([
  { store: { unsupported: { "state-hash": "too large" }, isTooLargeToHash: true }, says: true },
  { store: { unsupported: { "state-hash": "no member hashes its data" } }, says: false },
] as const)("mentions missing hashes in a pass only if the data was too large: $says", ({ says, store }) => {
  const { header } = LEDGER;
  const spec = { ...header.spec, store };
  const verdict = verdictOf(sampleResult(), PLAIN, { ...LEDGER, header: { ...header, spec } });
  expect(verdict.includes("The members were compared key by key, not by hash")).toBe(says);
});

test("leaves the ids of checks to the report", () => {
  const findings = sampleResult().findings.map((finding, index) => {
    if (index === 3) return { ...finding, outcome: "inconclusive" as const };
    return finding.checkId === "every-step-ran" ? { ...finding, outcome: "failed" as const } : finding;
  });
  const text = verdictOf(sampleResult({ outcome: "failed", findings, notes: ["the record was cut"] }));
  expect(text).not.toMatch(/check \S+ failed/);
  expect(text).not.toContain("no-interference");
  expect(text).toContain("The record was cut");
});

test("shows a failed step's source and last output after the reason", () => {
  const outputTail = `${"first\n".repeat(9)}no \u001b[31mquorum\n`;
  const ledger = mapEntries(LEDGER, "step", (step) => ({ ...step, exitCode: 1, outputTail }));
  const text = verdictOf(sampleResult({ outcome: "failed" }), PLAIN, ledger);
  expect(text).toMatch(/\d+ \| .*\n +\| \^ exit 1 on \w+:\n +\| +first \(9 times\)\n +\| +no quorum\n/);
});

test("labels a control run", () => {
  expect(verdictOf(sampleResult({ control: "no-fault" }))).toContain("Control run “no-fault”");
});

test("adds colour only on request, without changing the text", () => {
  const colored = verdictOf(sampleResult(), { ...PLAIN, color: true });
  expect(colored).toContain("\u001b[");
  expect(stripVTControlCharacters(colored)).toBe(verdictOf(sampleResult()));
});

test.each(HOSTILE_STRINGS)("prints no control character or extra line for %j", (text) => {
  const failed = sampleResult({ outcome: "failed", notes: ["note"] });
  const spoil = (by: string): string => verdictOf(withHostileText(failed, by));
  expect(spoil(text)).not.toMatch(/[^\P{C}\n]|[\p{Zl}\p{Zp}]/u);
  expect(spoil(text).split("\n").length).toBe(spoil("x").split("\n").length);
});

test("truncates a megabyte of text", () => {
  expect(verdictOf(withHostileText(sampleResult(), "x".repeat(1_000_000))).length).toBeLessThan(10_000);
});

test("prints no GitHub workflow command of a run's text", () => {
  expect(verdictOf(sampleResult({ title: "##[error]forged" }))).not.toContain("##[");
});

test.for([
  { outcome: "failed", state: "not recovered" },
  { outcome: "inconclusive", state: "not confirmed" },
] as const)("calls an unfinished recovery $state if converged is $outcome", ({ outcome, state }) => {
  const { findings, measurements, timeline } = sampleResult();
  const result = sampleResult({
    outcome,
    findings: findings.map((finding) => (finding.checkId === "converged" ? { ...finding, outcome } : finding)),
    measurements: { ...measurements, recoveryTimeMs: { low: 12_000, high: null, censored: true } },
    timeline: { ...timeline, steadyAgainSinceMs: null },
  });

  expect(new Set(verdictOf(result).match(/not \w+(?= after 12)/g))).toEqual(new Set([state]));
});

test.for([
  { waitedMs: 12_000, isExplained: true },
  { waitedMs: 86_400_000, isExplained: false },
])("mentions the timeout only if the wait ends before the RTO ($waitedMs ms)", ({ isExplained, waitedMs }) => {
  const { findings, measurements } = sampleResult();
  const result = sampleResult({
    outcome: "failed",
    findings: findings.map((finding) =>
      finding.checkId === "converged" ? { ...finding, outcome: "failed" } : finding,
    ),
    measurements: { ...measurements, recoveryTimeMs: { low: waitedMs, high: null, censored: true } },
  });

  expect(verdictOf(result).includes("has its own timeout")).toBe(isExplained);
});

test("qualifies the data loss while the objects are unchecked", () => {
  const { findings } = sampleResult();
  const unchecked = { ...findings[0], checkId: "objects-intact", outcome: "inconclusive" } as Finding;

  const verdict = verdictOf(sampleResult({ findings: [...findings, unchecked] }));

  expect(verdict).toContain("Data loss      0 of 907 writes (RPO 0s; other data was not checked)");
});

test("says that a failed backup has kept the fault away", () => {
  const step = LEDGER.entries.find((entry) => entry.kind === "step") as StepEntry;
  const backup = { ...step, part: "preparation", exitCode: 1, atMs: AT.workload } as const;
  const ledger = withEntries(cutAt(LEDGER, AT.workload), [backup]);

  expect(judge(ledger).notes).toContain("A backup or other preparation step failed, so no fault was injected.");
});

test("does not say that the backup was restored if that check has no result", async () => {
  const ledger = await readRecording("undo-deletion");
  const result = judge(ledger);
  const findings = result.findings.map((finding) =>
    finding.checkId === "acknowledged-writes-kept" ? { ...finding, outcome: "inconclusive" as const } : finding,
  );

  const verdict = verdictOf({ ...result, findings }, PLAIN, ledger);

  expect(verdict).toContain("136 of 440 writes; the backup schedule was not tested");
});

test("mentions the overloaded host and its remedy if the restart test is inconclusive", () => {
  const unconfirmedRestart = mapEntries(LEDGER, "restart", (entry): RestartEntry =>
    entry.event === "steady-again" ? { ...entry, event: "not-steady" } : entry,
  );
  const ledger = mapEntries(unconfirmedRestart, "processor-wait", (sample) =>
    sample.atMs > AT.allRestarted ? { ...sample, waitedMs: 20 * sample.timeslices } : sample,
  );

  const verdict = verdictOf(judge(ledger), PLAIN, ledger);

  expect(verdict).toMatch(/^INCONCLUSIVE .*whether the cluster became healthy after the restart/);
  expect(verdict).toMatch(/the host was overloaded.*fewer parallel jobs/);
});
