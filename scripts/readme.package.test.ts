/** Follows the README in an empty folder, with the packed package. */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { installPackage, isUndecided, project, README_EXAMPLES, ROOT, shell } from "../fixtures/live/user-project.ts";

const drillFile = join(project, "drills/restore/drill.ts");
const [inClone, , binding = "", drill = "", run = "", ...untested] = README_EXAMPLES;

let installed: Awaited<ReturnType<typeof shell>>;
beforeAll(async () => void (installed = await installPackage()));
afterAll(() => rmSync(project, { recursive: true, force: true }));

test("the README has no other examples than these, and the two commands that CI runs", () => {
  expect([inClone?.match(/^npm \w+/gm), untested]).toEqual([["npm start", "npm test"], []]);
});

test("init drafts the binding, and nothing starts until it is filled in", async () => {
  expect(installed).toEqual({ exitCode: 0, all: expect.stringContaining("Check the answers in restore.drill.yaml") });
  expect(await shell(run)).toEqual({
    exitCode: 2,
    all: expect.stringContaining("restore.md:23: What is <own-peer-url>?"),
  });
  expect(existsSync(join(project, "reports"))).toBe(false);
  writeFileSync(join(project, "restore.drill.yaml"), binding);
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
  writeFileSync(drillFile, drill);
  expect(await shell(tsc)).toEqual({ exitCode: 0, all: "" });
});

test("the drill recovers the cluster", async (context) => {
  const { all } = await shell(run);
  if (isUndecided(all)) context.skip(all.slice(-1000));
  expect(all).toMatch(/^PASSED .*\n.*No acknowledged write was lost\. 8 of 8 steps ran as written\.$/m);
});
