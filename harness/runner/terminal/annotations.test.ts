import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createRepository } from "../../../fixtures/helpers/git-project.ts";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { capturedTerminal } from "../../../fixtures/fakes/workers/captured-terminal.ts";
import { judge, type DrillResult } from "../../analysis/judge/index.ts";
import { annotateFailures } from "./annotations.ts";

const FAILURE = judge(await readRecording("no-chown"));

function annotationsOf(
  results: readonly DrillResult[],
  environment: Record<string, string> = { GITHUB_ACTIONS: "true" },
): string {
  const cwd = join(createRepository({ "README.md": "" }), "ops");
  mkdirSync(cwd);
  using terminal = capturedTerminal();

  annotateFailures(results, { ...terminal, cwd, environment });
  return terminal.err();
}

test("annotates the line of a cause once, with its path in the repository", () => {
  const place = FAILURE.causes?.[0]?.places[0];

  const [command, message, ...rest] = annotationsOf([FAILURE, FAILURE]).split("::").slice(1);

  expect(command).toBe(`error file=ops/${place?.file},line=${place?.line}`);
  expect(message).toContain("chown");
  expect(rest).toEqual([]);
});

test("annotates a stop without a cause, and escapes its path and text", () => {
  const stop = { file: "a,b:c.md", line: 3, node: "n1", hint: "100%\n::warning::forged" };

  expect(annotationsOf([{ ...FAILURE, causes: [], stop }])).toMatch(
    /^::error file=ops\/a%2Cb%3Ac\.md,line=3::The runbook stopped.*100%25%0A.*\n$/,
  );
});

test("annotates nothing outside GitHub, or for an excused failure", () => {
  expect(annotationsOf([FAILURE], {})).toBe("");
  expect(annotationsOf([{ ...FAILURE, outcome: "inconclusive" }])).toBe("");
});
