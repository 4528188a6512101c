/** The contract of every substrate, and what containers add to it, on the engine that answers here. */
import { describe, expect, it } from "vitest";
import { registerSubstrateTests } from "../../../fixtures/machine/contract.ts";
import { withNode, type SubstrateUnderTest } from "../../../fixtures/machine/contract/under-test.ts";
import { messageOf } from "../../core/index.ts";
import { labelledProcesses, formatProcess } from "../process/labelled-processes.ts";
import { SUBSTRATES } from "../kinds.ts";
import { listRunResources, type DockerResources } from "./engine.ts";

const hostSupport = await SUBSTRATES.docker.find().catch((error: unknown) => messageOf(error));
const here = typeof hostSupport === "string" ? null : hostSupport.engine;
const image =
  typeof hostSupport === "string"
    ? null
    : (await hostSupport.prepare({ progress: () => {}, signal: new AbortController().signal, nestedDocker: false }))
        .image;

async function inDocker(runId: string): Promise<DockerResources> {
  if (here === null) throw new Error("no engine");
  return listRunResources(here, runId);
}

const under: SubstrateUnderTest = {
  name: "containers",
  open: ({ run: context, recorder }) => SUBSTRATES.docker.open({ engine: here, image, run: context, recorder }),
  listRunProcesses: (runId) => labelledProcesses(runId).map(formatProcess),
};

describe.skipIf(typeof hostSupport === "string")(
  `containers${typeof hostSupport === "string" ? ` (${hostSupport})` : ""}`,
  () => {
    registerSubstrateTests(under);

    it("leave nothing in the engine, and nothing of another run is touched", async () => {
      await withNode(under, async (_node, other) => {
        let runId = "";
        await withNode(under, async (_one, scratch) => {
          ({ runId } = scratch.run);
          expect((await inDocker(runId)).networks).toEqual([`drillbook-${runId}`]);
        });
        expect(await inDocker(runId)).toEqual({ containers: [], networks: [] });
        expect((await inDocker(other.run.runId)).containers).toHaveLength(1);
      });
    });
  },
);
