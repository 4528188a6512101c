import fc from "fast-check";
import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { AT, mapEntries, healthyLedger, without } from "../../../fixtures/builders/ledgers/build.ts";
import { ledgerWithLoad } from "../../../fixtures/builders/ledgers/with-load.ts";
import { sampleResult } from "../../../fixtures/builders/reports/hand-made-result.ts";
import { judge, type DrillResult, type Finding, type WriteTotals } from "../judge/index.ts";
import type { Fact } from "./facts.ts";
import { count, toSentence } from "./format.ts";
import { objectiveFacts, runReport } from "./run-report.ts";
import { stepOutcome } from "./steps.ts";
import { formatSeconds } from "../../core/index.ts";

const LEDGER = healthyLedger();
const report = (changes: Partial<DrillResult> = {}) => runReport(LEDGER, sampleResult(changes));
const fact = (label: string, changes: Partial<DrillResult> = {}): string | undefined =>
  [...objectiveFacts(report(changes)), ...report(changes).facts].find((row) => row.label === label)?.value;

function textOf(rows: readonly Fact[]): string {
  return rows.map(({ value }) => value).join("\n");
}

function withWrites(changes: Partial<WriteTotals>): Pick<DrillResult, "measurements"> {
  const { measurements } = sampleResult();
  return { measurements: { ...measurements, writes: { ...measurements.writes, ...changes } } };
}

function withFinding(checkId: string, outcome: Finding["outcome"], summary = "it is so"): readonly Finding[] {
  return sampleResult().findings.map((finding) =>
    finding.checkId === checkId ? { ...finding, outcome, summary } : finding,
  );
}

test.for(["passed", "failed"] as const)("names what was simulated in a run that %s", (outcome) => {
  const spec = { ...LEDGER.header.spec, standIns: ["a script for k3s"] };
  const ledger = { ...LEDGER, header: { ...LEDGER.header, spec } };

  const { caveats } = runReport(ledger, sampleResult({ outcome }));

  expect(caveats).toContainEqual({ label: "simulated", value: "a script for k3s", isInVerdict: true });
});

test("rounds bounds outward", () => {
  expect(formatSeconds(1100, "up")).toBe("1.10 s");
  fc.assert(
    fc.property(fc.double({ min: 0, max: 1e7, noNaN: true }), (ms) => {
      const low = Number.parseFloat(formatSeconds(ms, "down"));
      const high = Number.parseFloat(formatSeconds(ms, "up"));
      expect(low * 1000).toBeLessThanOrEqual(ms + 1e-4);
      expect(high * 1000).toBeGreaterThanOrEqual(ms - 1e-4);
      expect(high - low).toBeLessThan(0.011);
    }),
  );
});

test("summarizes a pass with its recovery time and its loss", () => {
  expect(report().summary).toBe("Recovered in 8.6 s with no data loss.");
  expect(fact("full recovery")).toBe("8.0 to 8.6 s");
  expect(fact("recovery time")).toBe("8.6 s (RTO 1m)");
});

test("never counts a write without a reply as lost", () => {
  expect(fact("acknowledged writes lost")).toBe("0 of 907");
  expect(fact("other writes")).toBe(
    "211 refused; 123 had an unknown outcome, of which 1 took effect. These never count as lost",
  );
});

test("puts lost writes first, unless the recovery point allows them", () => {
  const lost = { low: 12, high: 134 };
  const bad = withWrites({ lost, lostGuaranteed: { low: 3, high: 3 }, lostTimeMs: 1234 });
  const findings: readonly Finding[] = [
    { checkId: "configuration-kept", outcome: "failed", summary: "n1 has a bad setting.", details: [] },
    { checkId: "acknowledged-writes-kept", outcome: "failed", reason: "lost-writes", summary: "Lost.", details: [] },
  ];
  expect(report({ outcome: "failed", findings, ...bad }).headline).toBe(
    "12 of 907 acknowledged writes are lost, of which 3 should have survived.",
  );
  expect(fact("full recovery", { findings })).toBeUndefined();
  expect(fact("recovery time", { findings })).toBe(
    "not recovered (the cluster was healthy after 8.6 s, but data is lost; RTO 1m)",
  );
  expect(fact("acknowledged writes lost", bad)).toContain("12 of 907; 3 of the lost writes should have survived");
  expect(report(withWrites({ lost, lostGuaranteed: { low: 0, high: 0 } })).headline).toBe(
    "Recovered in 8.6 s, and lost 12 acknowledged writes (RPO 0s), which the drill's recovery point allows.",
  );
});

test("never shows an unknown value as zero", () => {
  expect(count(null)).toBe("not known");
  const parseError = withWrites({ lost: null, kept: null, lostGuaranteed: null, unknownKept: null });
  expect(report(parseError).summary).not.toContain("lost");
  expect(fact("acknowledged writes lost", parseError)).toMatch(/^not known/);
  expect(
    fact("acknowledged writes lost", withWrites({ lost: { low: 2, high: 2 }, lostGuaranteed: null, lostTimeMs: null })),
  ).toMatch(/^2 of 907; how many should have survived is not known/);
  const objectives = [{ id: "rto", limit: 1000, measured: null, met: null }] as const;
  expect(fact("recovery time", { objectives })).toContain("RTO 1s not evaluated");
});

test("gives the failed step as the reason, with its line and output", () => {
  const ledger = mapEntries(LEDGER, "step", (step) =>
    step.id === "replace-first" ? { ...step, exitCode: 7, outputTail: "\u001b[31mno quorum\u001b[0m\n" } : step,
  );
  const { failedStep, headline, problems, stop, undecided } = runReport(ledger, judge(ledger));
  expect(stop).toMatch(/^Step "replace-first" failed on n2: exit 7 \(.*\.md:\d+\)\.$/);
  expect(headline).toMatch(/the runbook stopped at line \d+/);
  expect(failedStep?.output).toBe("no quorum");
  expect(problems.map(({ outcome }) => outcome)).toEqual(["failed"]);
  expect(undecided).toEqual([]);
});

test("gives the failed check as the reason when no step failed", () => {
  const failed = {
    outcome: "failed",
    findings: withFinding("configuration-kept", "failed", "n1 keeps the flag"),
  } as const;
  expect(report(failed).headline).toBe("The cluster and its data came back, but n1 keeps the flag.");

  const open = { outcome: "inconclusive", findings: withFinding("members-agree", "inconclusive") } as const;
  expect(report(open).summary).toBe("It is so.");
  expect(report(open).problems).toHaveLength(1);
});

test("explains a broken run once, without blaming the runbook", () => {
  const { caveats, summary } = report({ outcome: "broken", notes: ["fault: no space left", "another"] });
  expect(summary).toMatch(/^Fault: no space left\. .* says nothing about the runbook\./);
  expect(caveats.filter(({ label }) => label === "note")).toMatchObject([{ value: "Another." }]);
});

test("counts a step as successful only when it ran, and none failed", () => {
  expect(stepOutcome({ status: "ran", exitCode: 0 }).ok).toBe(true);
  expect(stepOutcome({ status: "ran", exitCode: 1 })).toEqual({ text: "exit 1", ok: false });
  for (const status of ["ran", "timed-out", "skipped", "session-ended"] as const) {
    expect(stepOutcome({ status, exitCode: null }).ok).toBe(false);
  }
});

test("says that the time was noisy, and why", () => {
  const { measurements } = report({}).result;
  const { caveats, summary } = report({ measurements: { ...measurements, timeDisturbance: "a stall" } });

  expect(summary).toContain("(unreliable)");
  expect(textOf(caveats)).toContain("a stall");
});

test("marks the recovery time as unreliable unless timing-reliable has passed", () => {
  for (const outcome of ["inconclusive", "failed", "skipped"] as const) {
    const findings = withFinding("timing-reliable", outcome);
    expect(report({ findings }).summary).toContain("unreliable");
    expect(fact("recovery time", { findings })).toContain("unreliable");
  }

  expect(report({ findings: [] }).summary).toContain("unreliable");
});

test("adds the time since the fault ended when there is no runbook", () => {
  const timeline = { ...sampleResult().timeline, faultEndedAtMs: 15_000 };
  expect(report({ runbook: null, timeline }).summary).toContain("8.6 s (0.6 s after the fault had ended)");
});

test("shows an assumed reaction time apart from the measured time", () => {
  const assumed = { assumedReactionMs: 300_000 };
  expect(fact("full recovery", assumed)).toBe(fact("full recovery"));
  expect(fact("total time", assumed)).toMatch(/^308\.0 to 308\.6 s, .*assumed, not measured/);
});

test("reports the k6 load for each phase", () => {
  const ledger = ledgerWithLoad();
  const facts = new Map(runReport(ledger, judge(ledger)).facts.map(({ label, value }) => [label, value]));
  expect(facts.get("load, before")).toMatch(/^50 requests, .*paid: 100 %/);
  expect(facts.get("load, outage")).toMatch(/^67 requests, .*paid: 0 %/);
});

test("capitalizes and ends a sentence only where needed", () => {
  expect(toSentence("the leader survives")).toBe("The leader survives.");
  expect(toSentence("Done! ")).toBe("Done!");
  expect(toSentence("cp-master takes no writes")).toBe("cp-master takes no writes.");
});

test("lists consequences apart from their cause, except for lost data", () => {
  const ids = ["configuration-kept", "survives-rolling-restart", "acknowledged-writes-kept"] as const;
  const findings = ids.map((checkId): Finding => ({ checkId, outcome: "failed", summary: checkId, details: [] }));
  expect(report({ outcome: "failed", findings })).toMatchObject({
    problems: [findings[2], findings[0]],
    consequences: [findings[1]],
  });
});

test("shows a member's last fatal line, unless it accepted writes afterwards", () => {
  const fatal = (node: string, line: string) =>
    ({ kind: "log-line", atMs: AT.lastAction, notBeforeMs: 0, node, process: "etcd", line }) as const;
  const json = JSON.stringify({ level: "fatal", msg: "discovery failed", error: 'no name "x"', stacktrace: "main" });
  const down = without(LEDGER, "service-probe", ({ node }) => node === "n3");
  const entries = [...down.entries, fatal("n1", "panic: healed"), fatal("n3", "panic: earlier"), fatal("n3", json)];
  entries.sort((a, b) => a.atMs - b.atMs);
  entries.push({ kind: "phase", atMs: AT.end, phase: "rejoin" }, fatal("n3", "panic: provoked"));
  const { logs } = runReport({ ...down, entries }, sampleResult({ outcome: "failed" }));
  expect(logs.map((line) => line.split("  "))).toEqual([
    [expect.stringMatching(/^\+[\d.]+ s$/), 'etcd on n3 exited: discovery failed: no name "x"'],
  ]);

  expect(runReport({ ...down, entries }, sampleResult()).logs).toEqual([]);
});

test("leaves out an error from before the runbook", () => {
  const down = without(LEDGER, "service-probe", ({ node }) => node === "n3");
  const crash = {
    kind: "log-line",
    atMs: AT.detected,
    notBeforeMs: 0,
    node: "n3",
    process: "etcd",
    line: "panic",
  } as const;
  const entries = [...down.entries, crash].toSorted((first, second) => first.atMs - second.atMs);

  expect(runReport({ ...down, entries }, sampleResult({ outcome: "failed" })).logs).toEqual([]);
});

test("shows the exit code of a tolerated failure", () => {
  expect(stepOutcome({ status: "ran", exitCode: 1, expect: "any" })).toEqual({ text: "exit 1, tolerated", ok: true });
});

test.for([
  ["etcd-quorum-loss.passed", true],
  ["snapshot-restore", false],
] as const)("decides whether %s has a second outage: %s", async ([name, hasOne]) => {
  const ledger = await readRecording(name);
  expect(textOf(runReport(ledger, judge(ledger)).caveats).includes("was then down")).toBe(hasOne);
});

test("names a blocked request below the headline", () => {
  const { explanation } = report({ outcome: "failed", blockedDestinations: ["hooks.example.test"] });

  expect(explanation.join()).toContain("hooks.example.test");
});
