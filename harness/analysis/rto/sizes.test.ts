import { expect, test } from "vitest";
import { sampleResult } from "../../../fixtures/builders/reports/hand-made-result.ts";
import type { StepEntry } from "../../ledger/index.ts";
import { renderSizes, type SizeSample } from "./sizes.ts";

/** Runs that recover in these seconds, or that do not recover (null). */
function sample(gigabytes: number, seconds: readonly (number | null)[], steps: readonly object[] = []): SizeSample {
  const runs = seconds.map((value) => {
    const recoveryTimeMs = { low: (value ?? 0) * 1000, high: value && value * 1000, censored: value === null };
    const measurements = { ...sampleResult().measurements, recoveryTimeMs };
    return {
      result: sampleResult({ outcome: value ? "passed" : "failed", measurements }),
      steps: steps as StepEntry[],
    };
  });
  return { gigabytes, copyMs: 1000 * gigabytes, runs };
}

test("names the check that fails a run which recovered in time", () => {
  const findings = [
    { checkId: "loss-within-objective", outcome: "failed", summary: "Too much.", details: [] },
  ] as const;
  const runs = [{ result: sampleResult({ outcome: "failed", findings }), steps: [] }];
  expect(renderSizes([{ gigabytes: 1, copyMs: 1, runs }], 60_000).markdown).toContain(
    "is not met at 1 GB, because a run failed.\n\nAt 1 GB, check loss-within-objective failed: Too much.",
  );
});

const SLEEP = { line: 30, command: "sleep 5", status: "ran", exitCode: 0, startMs: 0, endMs: 5000 };
const HEALTH = { ...SLEEP, line: 31, command: "etcdctl endpoint health", exitCode: 1 };

test.for<[string, SizeSample[], string, RegExp]>([
  [
    "extrapolates when the time grows with the size",
    [sample(2, [19, 20]), sample(1, [9, 10])],
    "passed",
    /up to 2 GB\.\s+An extrapolation suggests .* about 6 GB/,
  ],
  ["does not extrapolate noise", [sample(1, [9, 12]), sample(2, [11, 13])], "passed", /up to 2 GB\.\s+\|/],
  [
    "counts the slowest run",
    [sample(1, [10]), sample(2, [20, 61]), sample(3, [30])],
    "failed",
    /up to 1 GB\.\s+.* missed at 2 GB/,
  ],
  [
    "names a fixed wait",
    [sample(1, [10]), sample(4, [null], [SLEEP, HEALTH])],
    "failed",
    /line 31 fails, .* line 30 .*: sleep 5/,
  ],
  ["blames no wait if no size works", [sample(4, [null], [SLEEP, HEALTH])], "failed", /line 31 fails\.\n/],
  [
    "names a timeout",
    [sample(4, [null], [{ ...SLEEP, status: "timed-out" }])],
    "failed",
    /line 30 timed out after 5\.00 s/,
  ],
])("%s", ([, samples, outcome, text]) => {
  const rendered = renderSizes(samples, 60_000);
  expect(rendered).toMatchObject({ outcome, markdown: expect.stringMatching(text) as string });
  expect(rendered.svg + rendered.markdown).not.toMatch(/NaN|Infinity|undefined/);
});

test("renders aligned columns without Markdown for the terminal", () => {
  const { text } = renderSizes([sample(1, [10]), sample(4, [null], [SLEEP, HEALTH])], 60_000);

  expect(text).toMatch(/^ {2}recovery +10\.0 to 10\.0 s {2}failed$/m);
  expect(text).not.toMatch(/[\\|]|&#?\w+;/);
});
