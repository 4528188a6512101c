import fc from "fast-check";
import { describe, expect, test } from "vitest";
import { sampleResult } from "../../../../fixtures/builders/reports/hand-made-result.ts";
import { schemaErrors } from "../../../../fixtures/helpers/published-schema.ts";
import { OUTCOMES_WORST_FIRST, type Outcome } from "../../../core/index.ts";
import { CONTROLS, isInShard, type CheckId } from "../../../ledger/index.ts";
import type { ExpectedResult, DrillResult, Finding, RecoveryTime } from "../result/result.ts";
import { judgeSuite, parseSuite, serializeSuite, suiteJsonSchema, type SuiteResult } from "./suite.ts";
import { runRecord, unstartedRun, type RunRecord } from "./run-record.ts";

const DRILL_ID = sampleResult().drillId;
const NOW = { suiteId: "suite-1", startedAt: "2026-01-02T03:04:05.000Z", interrupted: false };
const REQUEST = { drills: [DRILL_ID], shard: null, versions: [], seeds: 1, controls: false };

const ran = (result: Partial<DrillResult> = {}, more: Partial<Parameters<typeof runRecord>[1]> = {}): RunRecord =>
  runRecord(sampleResult(result), { before: null, problems: [], version: null, ...more });
const judged = (runs: readonly RunRecord[], asked: Partial<SuiteResult["request"]> = {}): SuiteResult =>
  judgeSuite({ ...NOW, request: { ...REQUEST, ...asked } }, runs);
const reasons = ({ drills }: SuiteResult): string =>
  drills.flatMap((drill) => [...drill.reasons, ...drill.runs.flatMap(({ messages }) => messages)]).join(" ");

test("is inconclusive if only a later run of a drill is skipped, unless skips are allowed", () => {
  const runs = [ran({ seed: 1 }), unstartedRun({ ...ran({ seed: 2 }), outcome: "skipped" }, "no engine")];

  expect(judged(runs, { seeds: 2 }).outcome).toBe("inconclusive");
  expect(judged(runs, { seeds: 2, allowSkips: true }).outcome).toBe("passed");
});

test.for([
  { first: "inconclusive", outcome: "passed" },
  { first: "failed", outcome: "failed" },
] as const)("is $outcome if a pass repeats an attempt that is judged $first", ({ first, outcome }) => {
  const runs = [ran({ runId: "first", outcome: first }), { ...ran(), earlierAttempts: ["first"] }];

  expect(judged(runs)).toMatchObject({ outcome, drills: [{ runs }] });
});

describe("several drills", () => {
  const ids = ["a", "b", "c"];
  const each = (change: Partial<Record<string, Outcome>> = {}): readonly RunRecord[] =>
    ids.map((drillId) => ran({ drillId, outcome: change[drillId] ?? "passed" }));

  test.each(OUTCOMES_WORST_FIRST)("are %s when the worst of them is", (outcome) => {
    expect(judged(each({ b: outcome }), { drills: ids }).outcome).toBe(outcome);
  });

  test("are inconclusive when one did not run, or none was requested", () => {
    expect(judged(each().slice(1), { drills: ids })).toMatchObject({
      outcome: "inconclusive",
      drills: [{ drillId: "a", reasons: ["The drill did not run."] }, {}, {}],
    });
    expect(judged([], { drills: [] }).outcome).toBe("inconclusive");
  });

  test("are interrupted after an interruption, unless one has failed", () => {
    const interrupted = { ...NOW, interrupted: true, request: { ...REQUEST, drills: ids } };
    expect(judgeSuite(interrupted, each().slice(1)).outcome).toBe("interrupted");
    expect(judgeSuite(interrupted, each({ b: "failed" })).outcome).toBe("failed");
  });

  test.each([
    ["skipped", "inconclusive", "skipped"],
    ["refused", "broken", "broken"],
    ["broken", "broken", "broken"],
  ] as const)("count a drill that was %s before its start as %s overall", (outcome, all, own) => {
    const not = unstartedRun(
      { startedAt: "2026-01-01T00:00:00Z", drillId: "a", version: null, seed: 7, control: "none", outcome },
      "no bridge",
    );
    const suite = judged([not, ...each().slice(1)], { drills: ids, seeds: 1 });

    expect(suite).toMatchObject({ outcome: all, drills: [{ outcome: own }, {}, {}] });
    // Such a drill is not required to run with other seeds, and a suite with only this drill does not pass.
    expect(judged([not], { drills: ["a"], seeds: 3 }).drills[0]).toMatchObject({ outcome: own, reasons: [] });
    expect(judged([not], { drills: ["a"] }).outcome).not.toBe("passed");
  });

  test("are split into disjoint shards that are judged separately", () => {
    const [a, b, c] = each();
    if (a === undefined || b === undefined || c === undefined) throw new Error("no runs");
    expect(judged([a, c], { drills: ids, shard: { index: 1, of: 2 } }).outcome).toBe("passed");
    expect(judged([b], { drills: ids, shard: { index: 1, of: 2 } }).outcome).toBe("inconclusive");

    fc.assert(
      fc.property(fc.uniqueArray(fc.string()), fc.integer({ min: 1, max: 9 }), (drills, of) => {
        const all = Array.from({ length: of }, (_, index) =>
          drills.filter((_drill, place) => isInShard(place, { index: index + 1, of })),
        ).flat();
        expect(all.toSorted()).toEqual(drills.toSorted());
      }),
    );
  });
});

describe("several versions", () => {
  const versions = ["etcd 3.5.21", "etcd 3.6.14"];
  const of = (version: string, ranWith = version): RunRecord => {
    const [name = "", number = ""] = ranWith.split(" ");
    const programs = [
      { name, version: number, source: "go", sha256: "ab" },
      { name: "etcd-next", version: "3.6.14", source: "go", sha256: "cd" },
    ];
    return ran({ environment: { ...sampleResult().environment, programs } }, { version });
  };

  test.each<readonly [string, readonly RunRecord[], Outcome]>([
    ["pass when each version ran", versions.map((version) => of(version)), "passed"],
    ["are inconclusive when a version did not run", [of("etcd 3.5.21")], "inconclusive"],
    ["are broken when a run used the wrong version", [of("etcd 3.5.21"), of("etcd 3.6.14", "etcd 3.5.21")], "broken"],
  ])("%s", (_, runs, outcome) => {
    const suite = judged(runs, { versions });
    expect(suite.outcome).toBe(outcome);
    expect(suite.drills.map(({ version }) => version)).toEqual(versions);
  });

  test.each([
    ["kubernetes 1.37", "passed"],
    ["kubernetes 1.34", "broken"],
    ["etcd 3.5.21", "broken"],
  ])("hold the label %s against what the servers reported", (version, outcome) => {
    const programs = [{ name: "etcd", version: "3.5.21", source: "go", sha256: "ab" }];
    const serverVersions = [
      { name: "etcd", version: "3.7.0" },
      { name: "kubernetes", version: "1.37.2" },
    ];

    const run = ran({ environment: { ...sampleResult().environment, programs }, serverVersions }, { version });

    expect(run).toMatchObject({ outcome, programs: "etcd 3.7.0, kubernetes 1.37.2" });
  });
});

describe("a drill with its controls", () => {
  const runs = (outcomes: Partial<Record<RunRecord["control"], Outcome>> = {}): readonly RunRecord[] =>
    (["none", ...CONTROLS] as const).map((control) => ran({ control, outcome: outcomes[control] ?? "passed" }));

  test.each<readonly [string, Parameters<typeof runs>[0], Outcome, boolean]>([
    ["passes when all controls pass", {}, "passed", false],
    ["is void when a control fails", { "no-recovery": "failed" }, "failed", true],
    [
      "is void when one control fails and another is broken",
      { "no-fault": "broken", "restart-only": "failed" },
      "failed",
      true,
    ],
    ["fails without being void when only the drill fails", { none: "failed" }, "failed", false],
    ["is inconclusive when a control is", { "restart-only": "inconclusive" }, "inconclusive", false],
  ])("%s", (_, outcomes, outcome, isVoid) => {
    const suite = judged(runs(outcomes), { controls: true });
    expect(suite.outcome).toBe(outcome);
    expect(reasons(suite).includes("not a valid test")).toBe(isVoid);
  });

  test.each(CONTROLS)("is inconclusive without the %s control, unless that is skipped with a reason", (control) => {
    const rest = runs().filter((run) => run.control !== control);
    expect(judged(rest, { controls: true }).outcome).toBe("inconclusive");
    const not = unstartedRun(
      { startedAt: "2026-01-01T00:00:00Z", drillId: DRILL_ID, version: null, seed: 7, control, outcome: "skipped" },
      "it heals by itself",
    );
    expect(judged([...rest, not], { controls: true }).outcome).toBe("passed");
  });
});

describe("a runbook that is expected to fail", () => {
  const DECLARED: ExpectedResult = {
    findings: ["converged"],
    reason: "It cannot.",
    docsHeading: "A story",
    asExpected: true,
    countsAs: "passed",
    undecidedChecks: [],
    details: ["The drill expects these checks to fail: converged."],
  };

  const first = (expected: Partial<ExpectedResult> = {}, outcome: Outcome = "failed"): DrillResult =>
    sampleResult({ outcome, expected: { ...DECLARED, ...expected } });
  const both = (before: DrillResult, corrected: Partial<DrillResult> | null, problems: string[] = []): SuiteResult =>
    judged([
      runRecord(before),
      ...(corrected === null ? [] : [ran({ runbookKind: "corrected", ...corrected }, { before, problems })]),
    ]);
  const withOutcome = (checkId: CheckId, outcome: Finding["outcome"]): readonly Finding[] =>
    sampleResult().findings.map((finding) => (finding.checkId === checkId ? { ...finding, outcome } : finding));

  test("passes when it fails as expected and the corrected runbook passes", () => {
    expect(both(first(), {})).toMatchObject({ outcome: "passed", drills: [{ recovery: { runs: 1 }, reasons: [] }] });
  });

  const not = { asExpected: false, countsAs: "failed", details: ["no-alarm failed, which is not expected"] } as const;
  const open = { asExpected: null, countsAs: "interrupted", details: ["The ledger is incomplete"] } as const;

  test.each<readonly [string, SuiteResult, Outcome, string]>([
    ["it fails for another reason", both(first(not), {}), "failed", "no-alarm failed"],
    ["it is not decided", both(first(open, "interrupted"), {}), "interrupted", "ledger is incomplete"],
    [
      "the corrected one fails",
      both(first(), { outcome: "failed", findings: withOutcome("converged", "failed") }),
      "failed",
      "check converged failed",
    ],
    ["the corrected one never ran", both(first(), null), "inconclusive", "did not run"],
    [
      "the corrected one skipped what failed",
      both(first(), { findings: withOutcome("converged", "skipped") }),
      "inconclusive",
      "does not show that the corrected runbook passes the check converged",
    ],
    ["the corrected one did not judge it", both(first(), { findings: [] }), "inconclusive", "passes the check"],
    ["the disk was full", both(first(), {}, ["no space"]), "broken", ""],
  ])("does not pass when %s", (_, suite, outcome, expectedReason) => {
    expect(suite.outcome).toBe(outcome);
    expect(reasons(suite)).toContain(expectedReason);
  });
});

describe("the recovery time of several runs", () => {
  const took = (highS: number | null): RecoveryTime =>
    highS === null
      ? { low: 90_000, high: null, censored: true }
      : { low: highS * 1000 - 500, high: highS * 1000, censored: false };
  const repeated = (times: readonly (RecoveryTime | null)[], seeds = times.length): SuiteResult["drills"][number] => {
    const run = ran();
    const runs = times.map((recoveryTimeMs, seed) => ({ ...run, seed, recoveryTimeMs }));
    const [drill] = judged(runs, { seeds }).drills;
    if (drill === undefined) throw new Error("no drill");
    return drill;
  };

  test("is the median, with a run that never recovered as the longest", () => {
    expect(repeated([took(30), took(10), took(20)]).recovery.medianMs?.high).toBe(20_000);
    expect(repeated([took(null), took(10), took(20)]).recovery.medianMs?.high).toBe(20_000);
    expect(repeated([took(null), took(10), took(null)]).recovery.medianMs).toEqual(took(null));
    expect(repeated([null, took(10), null]).recovery.medianMs).toBeNull();
  });

  test("needs 59 runs to bound 95 of 100 recoveries (Wilks 1941)", () => {
    const bound = (runs: number) =>
      repeated(Array.from({ length: runs }, (_, index) => took(index + 1))).recovery.bound;
    expect(bound(58)?.share).toBeLessThan(0.95);
    expect(bound(59)).toMatchObject({ atMostMs: 59_000 });
    expect(bound(59)?.share).toBeGreaterThan(0.95);
  });

  test("has no bound when a run has no time or is missing", () => {
    expect(repeated([took(10), took(null)]).recovery.bound).toBeNull();
    expect(repeated([took(10), null]).recovery.bound).toBeNull();
    expect(repeated([took(10), took(10)], 3)).toMatchObject({ outcome: "inconclusive", recovery: { bound: null } });
  });

  test("leaves out a time that is unreliable", () => {
    expect(ran().recoveryTimeMs).not.toBeNull();
    expect(ran({ notes: ["The ledger is incomplete"] }).recoveryTimeMs).toBeNull();
    expect(ran({}, { problems: ["no space"] }).recoveryTimeMs).toBeNull();
    const lagged = sampleResult().findings.filter(({ checkId }) => checkId !== "timing-reliable");
    expect(ran({ findings: lagged }).recoveryTimeMs).toBeNull();
  });

  test("is broken when the runs used different runbooks", () => {
    const { runbook } = sampleResult();
    if (runbook === null) throw new Error("no runbook");
    const edited = ran({ seed: 8, runbook: { ...runbook, sha256: "0" } });
    expect(judged([ran(), edited], { seeds: 2 }).outcome).toBe("broken");
  });
});

describe("suite.json", () => {
  // `npx vitest run harness/analysis/judge/suite -u` writes it anew after a wanted change.
  test("keeps its published JSON Schema current", async () => {
    await expect(`${JSON.stringify(suiteJsonSchema(), undefined, 2)}\n`).toMatchFileSnapshot(
      "../../../../docs/reference/suite.schema.json",
    );
  });

  test("matches the schema and survives a round trip", () => {
    const not = unstartedRun(
      { startedAt: "2026-01-01T00:00:00Z", drillId: "b", version: null, seed: 7, control: "none", outcome: "refused" },
      "no on=",
    );
    const suite = judged([ran(), not], { drills: [DRILL_ID, "b"], shard: { index: 1, of: 1 } });
    const json = serializeSuite(suite);

    expect(schemaErrors("suite", json)).toBeNull();
    expect(parseSuite(json)).toEqual(suite);
    expect(schemaErrors("suite", json.replace('"broken"', '"splendid"'))).not.toBeNull();
    expect(() => parseSuite(json.replace('"schemaVersion": 6', '"schemaVersion": 3'))).toThrow();
  });
});
