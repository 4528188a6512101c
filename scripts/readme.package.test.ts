/** Follows the README in an empty folder, with the packed package. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { parse } from "yaml";
import { installPackage, isUndecided, project, README_EXAMPLES, ROOT, shell } from "../fixtures/live/user-project.ts";

const drillFile = join(project, "drills/restore/drill.ts");
const [inClone, , plan = "", drill = "", run = "", kubeadmDrill = "", ...untested] = README_EXAMPLES;

let installed: Awaited<ReturnType<typeof shell>>;
beforeAll(async () => void (installed = await installPackage()));
afterAll(() => rmSync(project, { recursive: true, force: true }));

test("the README has no other examples than these, and the two commands that CI runs", () => {
  expect([inClone?.match(/^npm \w+/gm), untested]).toEqual([["npm start", "npm test"], []]);
});

test("init drafts the README's plan, which is unconfirmed", async () => {
  expect(installed).toEqual({ exitCode: 0, all: expect.stringContaining("Nobody has confirmed the plan") });
  expect(parse(readFileSync(join(project, "restore.plan.yaml"), "utf8"))).toEqual(parse(plan));
  expect((await shell("npx --no-install drillbook read restore.md")).exitCode).toBe(3);
});

test.for([
  ["objectives:", "objective:", "Did you mean objectives?"],
  ["loseMajority }", "loseMajorty as loseMajority }", "Did you mean loseMajority?"],
  ["election-timeout", "election-timout", "--election-timeout"],
] as const)("a misspelled %s is refused", async ([right, wrong, hint]) => {
  writeFileSync(drillFile, drill.replace(right, wrong));
  expect(await shell(run)).toEqual({ exitCode: 2, all: expect.stringContaining(hint) });
});

test("an editor accepts the drill, and marks a wrong option", async () => {
  const tsc = `${ROOT}/node_modules/.bin/tsc --noEmit --strict --module nodenext ${drillFile}`;
  writeFileSync(drillFile, drill.replace('"leader"', '"leeder"'));
  expect((await shell(tsc)).all).toContain(`Did you mean '"leader"'?`);
  for (const example of [kubeadmDrill, drill]) {
    writeFileSync(drillFile, example);
    expect(await shell(tsc)).toEqual({ exitCode: 0, all: "" });
  }
});

test("the drill recovers the cluster", async (context) => {
  const { all } = await shell(run);
  if (isUndecided(all)) context.skip(all.slice(-1000));
  expect(all).toMatch(
    /^PASSED .*\n.*No acknowledged write was lost\. 12 of 12 steps ran as written \(3 in parallel\)\.$/m,
  );
});
