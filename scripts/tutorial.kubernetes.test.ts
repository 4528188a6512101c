/** Follows the kubeadm tutorial in an empty folder, with the packed package. */
import { rmSync } from "node:fs";
import { expect, test } from "vitest";
import {
  examplesOf,
  installPackage,
  isUndecided,
  project,
  sampleLinesOf,
  shell,
} from "../fixtures/live/user-project.ts";

const TUTORIAL = "docs/tutorials/kubeadm.md";

test("fails the plain restore, and passes it with a revision bump", { timeout: 1_800_000 }, async (context) => {
  context.onTestFinished(() => rmSync(project, { recursive: true, force: true }));
  const [prepare = "", run = "", fixAndRun = "", ...untested] = examplesOf(TUTORIAL, "sh");
  expect(untested).toEqual([]);
  expect(await installPackage()).toMatchObject({ exitCode: 0 });
  expect(await shell(prepare)).toMatchObject({ exitCode: 0 });

  const plain = await shell(run);
  if (isUndecided(plain.all)) context.skip(plain.all.slice(-1000));
  for (const line of sampleLinesOf(TUTORIAL)) expect(plain.all).toContain(line);
  expect(plain.exitCode).toBe(1);

  const fixed = await shell(fixAndRun);
  if (isUndecided(fixed.all)) context.skip(fixed.all.slice(-1000));
  expect(fixed).toEqual({ exitCode: 0, all: expect.stringMatching(/^PASSED /m) });
});
