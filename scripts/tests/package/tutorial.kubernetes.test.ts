/** The kubeadm tutorial, for a user who has only Node and Docker. */
import { expect } from "vitest";
import { test } from "../../../fixtures/helpers/image/laptop.ts";
import {
  commandToFillInPlan,
  examplesOf,
  isUndecided,
  sampleLinesOf,
} from "../../../fixtures/helpers/live/user-project.ts";

const TUTORIAL = "docs/tutorials/kubeadm.md";

test(
  "fails the plain restore, and passes it with a revision bump",
  { timeout: 1_800_000 },
  async ({ laptop, skip }) => {
    const [create, confirm, run = "", fixAndRun = "", ...untested] = examplesOf(TUTORIAL, "sh");
    expect(untested).toEqual([]);

    const prepare = [create, commandToFillInPlan(TUTORIAL, "etcd-restore.plan.yaml"), confirm].join("\n");
    expect(await laptop.shell(prepare)).toMatchObject({ exitCode: 0 });

    const plain = await laptop.shell(run);
    if (isUndecided(plain.all)) skip(plain.all.slice(-1000));
    for (const line of sampleLinesOf(TUTORIAL)) expect.soft(plain.all).toContain(line);
    expect(plain.exitCode).toBe(1);

    const fixed = await laptop.shell(fixAndRun);
    expect(await laptop.leftovers()).toEqual([]);
    if (isUndecided(fixed.all)) skip(fixed.all.slice(-1000));
    expect(fixed).toEqual({ exitCode: 0, all: expect.stringMatching(/^PASSED /m) });
  },
);
