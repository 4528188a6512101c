import { stripVTControlCharacters } from "node:util";
import { expect, test } from "vitest";
import { readRecording } from "../../fixtures/verdicts/recordings.ts";
import { sampleResult } from "../../fixtures/reports/hand-made-result.ts";
import { HOSTILE_STRINGS, withHostileText } from "../../fixtures/reports/hostile.ts";
import { AT, cutAt, mapEntries, healthyLedger, withEntries } from "../../fixtures/ledgers/build.ts";
import { judge, type DrillResult, type Finding } from "../judge/index.ts";
import type { StepEntry } from "../ledger/index.ts";
import { runReport } from "./run-report.ts";
import { describeStepCoverage } from "./steps.ts";
import { renderVerdict, type RenderVerdictOptions } from "./verdict.ts";

const CHECKED = sampleResult().findings.length;
const LEDGER = healthyLedger();
const PLAIN = { color: false, reportFile: "reports/run/report.html" };

const verdictOf = (result: DrillResult, options: RenderVerdictOptions = PLAIN, ledger = LEDGER): string =>
  renderVerdict(runReport(ledger, result), options);

test("shows the summary, objectives, report and tips of a pass, in this order", () => {
  const findings = sampleResult().findings.map((finding) =>
    finding.checkId === "can-be-upgraded"
      ? { ...finding, outcome: "skipped" as const, summary: "Try --upgrade." }
      : finding,
  );
  expect(verdictOf(sampleResult({ findings })).replace(`${CHECKED - 1} passed`, "N passed")).toMatchInlineSnapshot(`
    "PASSED  etcd loses its quorum for good (etcd-quorum-loss, seed 7)
    Recovered in 8.6 s, and lost no acknowledged write.
      Writes were possible after 4.6 s.
      Service was back for good 5.6 s after the fault. Writes had resumed earlier, but stopped again for 0.7 s in total.

      ✓ recovery time  8.6 s (RTO 1m; machine time only)
      ✓ data loss      0 of 907 writes (RPO 0s)
      ✓ checks         N passed (1 skipped)
        runbook ended  8.0 s after the fault
        report         reports/run/report.html

    Tip: Try --upgrade.
    "
  `);
});

test.for([
  [true, "✓"],
  [false, "✗"],
  [null, "?"],
] as const)("marks an objective whose met is %s with %s", ([met, sign]) => {
  const objectives = [{ id: "rto", limit: 90_000, measured: 8508, met }] as const;
  expect(verdictOf(sampleResult({ objectives: [...objectives] }))).toContain(`${sign} recovery time  8.6 s (RTO 90s`);
});

test.for([
  ["Ctrl-C", { message: "stopped at restore.md:31 on n1", stoppedStep: true }, /^Stopped at restore\.md:31 on n1\.$/m],
  ["a kill", { message: "The run was killed" }, /^Stopped after \S+\.md:\d+\.\n +The run was killed\. /m],
] as const)("names the line and counts no steps after %s", async ([, error, says]) => {
  const recorded = await readRecording("etcd-quorum-loss.passed");
  const entries = recorded.entries.slice(0, recorded.entries.findIndex(({ kind }) => kind === "step") + 1);
  entries.push({ kind: "run-error", atMs: 0, outcome: "interrupted", phase: "run", ...error });
  const note = `run: ${error.message}`;

  const text = verdictOf(sampleResult({ outcome: "interrupted", notes: [note] }), PLAIN, { ...recorded, entries });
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
  const [, , summary = ""] = verdictOf(sampleResult(), PLAIN, { ...LEDGER, header: { ...header, spec } }).split("\n");
  expect(summary.includes("The members were compared key by key, not by hash")).toBe(says);
});

test("names the failed checks and counts the undecided ones", () => {
  const findings = sampleResult().findings.map((finding, index) => {
    if (index === 3) return { ...finding, outcome: "inconclusive" as const };
    return finding.checkId === "every-step-ran" ? { ...finding, outcome: "failed" as const } : finding;
  });
  const text = verdictOf(sampleResult({ outcome: "failed", findings, notes: ["the record was cut"] }));
  expect(text).toContain("check every-step-ran failed");
  expect(text).toContain("✗ checks         1 failed (1 undecided, ");
  expect(text).not.toContain("no-interference");
  expect(text).toContain("the record was cut");
});

test("shows a failed step's source and last output after the reason", () => {
  const outputTail = `${"first\n".repeat(9)}no \u001b[31mquorum\n`;
  const ledger = mapEntries(LEDGER, "step", (step) => ({ ...step, exitCode: 1, outputTail }));
  const text = verdictOf(sampleResult({ outcome: "failed" }), PLAIN, ledger);
  expect(text).toMatch(/Step .*\n(    \d+ \| .*\n)+    first \(9 times\)\n    no quorum\n/);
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

test("does not tick the data loss while the objects are unchecked", () => {
  const { findings } = sampleResult();
  const unchecked = { ...findings[0], checkId: "objects-intact", outcome: "inconclusive" } as Finding;

  const verdict = verdictOf(sampleResult({ findings: [...findings, unchecked] }));

  expect(verdict).toContain("? data loss      0 of 907 writes (other data is unchecked; RPO 0s)");
});

test("says that a failed backup has kept the fault away", () => {
  const step = LEDGER.entries.find((entry) => entry.kind === "step") as StepEntry;
  const backup = { ...step, part: "preparation", exitCode: 1, atMs: AT.workload } as const;
  const ledger = withEntries(cutAt(LEDGER, AT.workload), [backup]);

  expect(judge(ledger).notes).toContain("The backup or another preparation has failed, so no fault was injected.");
});
