/** Runs a user's drill on kind, with the packed package. */
import { rmSync } from "node:fs";
import { afterAll, expect, test } from "vitest";
import {
  installPackage,
  isUndecided,
  project,
  shell,
  writeHangDrill,
} from "../../../fixtures/helpers/live/user-project.ts";

afterAll(() => rmSync(project, { recursive: true, force: true }));

test("passes when the only etcd member on kind hangs and resumes", async ({ skip }) => {
  await installPackage();
  writeHangDrill("kind({ controlPlanes: 1 })");

  const result = await shell("npx --no-install drillbook run hang");

  if (isUndecided(result.all)) skip(result.all.slice(-1000));
  expect(result).toEqual({ exitCode: 0, all: expect.stringMatching(/^PASSED /m) });
});
