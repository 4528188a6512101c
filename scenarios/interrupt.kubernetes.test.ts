import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { startDrillbook } from "../fixtures/helpers/live/drillbook-process.ts";
import { scratchRun } from "../fixtures/helpers/machine/scratch-run.ts";
import { listRunResources, removeRunResources, runDocker } from "../harness/sandbox/machine/containers/engine.ts";
import { SUBSTRATES } from "../harness/sandbox/machine/index.ts";
import { labelledProcesses } from "../harness/sandbox/machine/process/labelled-processes.ts";

const engine = (await SUBSTRATES.docker.find()).engine ?? expect.unreachable("no Docker engine answers");
const listVolumes = async (): Promise<string> => runDocker(engine, ["volume", "ls", "--quiet"]);

test("Ctrl-C while kind starts its nodes leaves no container, network, volume or process", async () => {
  const volumesBefore = await listVolumes();
  await using scratch = scratchRun();
  const cwd = dirname(scratch.run.workDir);
  await using run = startDrillbook(["run", "deckhouse-defragment"], { cwd, stateDir: join(cwd, "state") });

  await run.waitForOutput("Starting the cluster ...");
  const [, runId = ""] = /, run (\S+)/.exec(run.out()) ?? [];
  onTestFinished(async () => void (await removeRunResources(engine, runId)));

  const commands = (): string => labelledProcesses(runId).reduce((all, { command }) => `${all}${command}\n`, "");
  await expect.poll(commands, { timeout: 120_000, interval: 10 }).toMatch(/docker run .*--hostname master-/);

  run.kill("SIGINT");
  expect((await run.ended).exitCode, run.out() + run.err()).toBe(130);
  expect(commands()).toBe("");
  expect(await listRunResources(engine, runId)).toEqual({ containers: [], networks: [] });
  expect(await listVolumes()).toBe(volumesBefore);
});
