/** The contract of every substrate, and what containers add to it. */
import { assert, describe, expect, it } from "vitest";
import { registerSubstrateTests } from "../../../../fixtures/contracts/machine.ts";
import { withNode, type SubstrateUnderTest } from "../../../../fixtures/contracts/machine/under-test.ts";
import { canFreeze, startFreezingContainer } from "../../../../fixtures/helpers/machine/freezing-container.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { messageOf } from "../../../core/index.ts";
import { labelledProcesses, formatProcess } from "../process/labelled-processes.ts";
import { SUBSTRATES } from "../kinds.ts";
import { runOn } from "../run-on.ts";
import { killContainer, listRunResources, removeContainer, runDocker, type DockerResources } from "./engine.ts";

const hostSupport = await SUBSTRATES.docker.find().catch((error: unknown) => messageOf(error));
const engine = typeof hostSupport === "string" ? null : hostSupport.engine;
const image =
  typeof hostSupport === "string"
    ? null
    : (await hostSupport.prepare({ progress: () => {}, signal: new AbortController().signal, nestedDocker: false }))
        .image;

async function resourcesOf(runId: string): Promise<DockerResources> {
  if (engine === null) throw new Error("no engine");
  return listRunResources(engine, runId);
}

const backend: SubstrateUnderTest = {
  name: "containers",
  open: ({ run: context, recorder }) => SUBSTRATES.docker.open({ engine, image, run: context, recorder }),
  listRunProcesses: (runId) => labelledProcesses(runId).map(formatProcess),
};

describe.skipIf(typeof hostSupport === "string")(
  `containers${typeof hostSupport === "string" ? ` (${hostSupport})` : ""}`,
  () => {
    registerSubstrateTests(backend);

    it("runs a program of the host's /usr/bin that the image lacks", async () => {
      await using scratch = scratchRun();
      await using substrate = await backend.open(scratch);
      const programs = { git: "/usr/bin/git" };
      const workstation = await substrate.createWorkstation({ name: "workstation", programs });

      const output = await runOn(workstation, "git --version", { ...scratch.run, timeoutMs: 30_000 });

      expect(output).toMatch(/^git version/);
    });

    it("removes its containers and network, and leaves those of another run", async () => {
      await withNode(backend, async (_node, otherRun) => {
        let runId = "";
        await withNode(backend, async (_secondNode, scratch) => {
          ({ runId } = scratch.run);
          expect((await resourcesOf(runId)).networks).toEqual([`drillbook-${runId}`]);
        });
        expect(await resourcesOf(runId)).toEqual({ containers: [], networks: [] });
        expect((await resourcesOf(otherRun.run.runId)).containers).toHaveLength(1);
      });
    });

    it.for([
      { verb: "kills", end: killContainer },
      { verb: "removes", end: removeContainer },
    ])("$verb a container whose nested cgroup freezes meanwhile", async ({ end }, context) => {
      context.skip(!canFreeze(), "run it as root on a host with cgroup v1");
      assert(engine !== null && image !== null);
      await using container = await startFreezingContainer(engine, `${image.name}:${image.version}`);

      await end(container.engine, container.id);

      expect(await runDocker(engine, ["ps", "--quiet", `--filter=id=${container.id}`])).toBe("");
    });
  },
);
