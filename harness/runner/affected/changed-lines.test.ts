import { expect, test } from "vitest";
import { createRepository } from "../../../fixtures/helpers/git-project.ts";
import { writeFilesIn } from "../../../fixtures/helpers/sites/write-files.ts";
import { changedLinesOf } from "./changed-lines.ts";

const PATH = "restore.plan.yaml";
const STEPS = "runbook: restore.md\nsteps:\n  - { block: stop, on: n1 }\n";
const NEW_STEP = "  - { block: start, on: n1 }";
const marksWith = (mark: string): string => `reviewed:\n  A: aaaaaa\n  B: bbbbbb\n  C: cccccc\n  D: ${mark}\n`;

function changedLines(before: string, after: string): readonly string[] {
  const root = createRepository({ [PATH]: before });
  writeFilesIn(root, { [PATH]: after });

  const { files } = changedLinesOf([{ kind: "input", path: PATH }], { base: "HEAD" }, root);
  return files.flatMap(({ hunks }) => hunks.match(/^[+-].*/gm) ?? []);
}

test.for([
  ["a block", marksWith("111111"), marksWith("222222")],
  ["one line", "reviewed: { A: 111111 }\n", "reviewed: { A: 222222 }\n"],
] as const)("leaves out review marks that are written as %s", ([, before, after]) => {
  expect(changedLines(STEPS + before, `${STEPS}${NEW_STEP}\n${after}`)).toEqual([`+${NEW_STEP}`]);
});
