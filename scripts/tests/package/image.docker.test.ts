/** The image with the package, in which CI jobs start. */
import { expect, test } from "vitest";
import { dockerCommand, findEngine } from "../../../harness/sandbox/programs/index.ts";
import { buildImage } from "../../build-image.ts";

const TAG = "drillbook:test";

test("has the command and the programs of jobs, and asks for --privileged", { timeout: 900_000 }, async ({ skip }) => {
  const engine = await findEngine();
  if (!("version" in engine)) return skip(`no Docker engine answers; ${engine.remedy}`);

  await buildImage(engine, TAG);
  const run = async (script: string) =>
    dockerCommand(engine, ["run", "--rm", "--network=none", TAG, "bash", "-ec", script]);

  expect(await run("npm --version; go version; type docker gcc git jq rsync sshd sudo")).toMatchObject({ ok: true });

  expect((await run("drillbook run etcd-quorum-loss")).stdout).toMatch(/^SKIPPED.*--privileged/);
});
