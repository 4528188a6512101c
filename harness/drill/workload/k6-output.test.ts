/** What is kept of k6's output, and when the iteration of a sample began. */
import { expect, test } from "vitest";
import { k6OutputParser } from "./k6-output.ts";

const ZERO = Date.parse("2026-01-02T03:04:05Z");

const point = (
  metric: string,
  atMs: number,
  value: number,
  tags: Readonly<Record<string, string>> = {},
  vu = "1",
): string =>
  JSON.stringify({
    metric,
    type: "Point",
    data: { time: new Date(ZERO + atMs).toISOString(), value, tags, metadata: { vu } },
  });

const parserAfter = (thresholds: readonly string[], lines: readonly string[]): ReturnType<typeof k6OutputParser> => {
  const samples = k6OutputParser(thresholds, 100, ZERO + 100);
  for (const line of [JSON.stringify({ type: "Metric", metric: "checks", data: { type: "rate" } }), ...lines]) {
    samples.read(line);
  }
  return samples;
};

test("stamps each sample with the start of its virtual user's iteration", () => {
  const samples = parserAfter(
    [],
    [
      point("checks", 500, 1, { check: "paid" }),
      "a word of the script",
      point("checks", 510, 0, { check: "paid" }, "2"),
      point("iteration_duration", 600, 250),
    ],
  );

  const checkMetric = { metric: "checks{check:paid}", type: "rate" };
  expect(samples.take()).toEqual([{ ...checkMetric, samples: [[350, 500, 1]] }]);
  expect(samples.take()).toEqual([]);

  samples.read(point("checks", 700, 1, { check: "paid" }));
  // An unfinished iteration is dated from the end of the previous one, or from the start of k6.
  expect(samples.take(true)).toEqual([
    {
      ...checkMetric,
      samples: [
        [100, 510, 0],
        [600, 700, 1],
      ],
    },
  ]);
});

test.each<[string, boolean]>([
  ["http_req_duration", true],
  ["http_req_duration{name:login}", true],
  ['http_req_duration{ name : "login" , url:https://x:1/a }', true],
  ["http_req_duration{name:logout}", false],
  ["http_req_duration{name:login,status:200}", false],
  ["http_reqs", false],
])("applies the threshold selector %s (keeps the sample: %s)", (threshold, kept) => {
  const samples = parserAfter(
    [threshold],
    [point("http_req_duration", 500, 7, { name: "login", url: "https://x:1/a" })],
  );
  expect(samples.take(true).map(({ metric }) => metric)).toEqual(kept ? [threshold] : []);
});
