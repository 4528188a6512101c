/** As faults.slow.test.ts, for the faults that need containers. */
import { describe, expect, test } from "vitest";
import { injectInIsolatedWorker, EXPECTED_OBSERVATIONS } from "../fixtures/helpers/live/isolated-fault.ts";
import { platformProgramsOrSkip } from "../fixtures/helpers/live/programs.ts";
import { listScenariosIn, scenarioOf } from "../harness/runner/load/catalogue.ts";
import { loadDrill } from "../harness/runner/load/load-scenario.ts";
import { requiredCapabilities } from "../harness/sandbox/cluster/index.ts";
import { messageOf } from "../harness/core/index.ts";
import { SUBSTRATES } from "../harness/sandbox/machine/index.ts";

const hostSupport = await SUBSTRATES.docker.find().catch((error: unknown) => messageOf(error));
const none = typeof hostSupport === "string" ? hostSupport : null;

/** One drill for a bad network and one for a full disk. RKE takes too long to start, and its drills cover its faults. */
const DRILLS = ["etcd-bad-network.packets-lost", "etcd-bad-network.slow-line", "dqlite-disk-full.follower"];

describe.skipIf(none !== null)(`faults on containers${none === null ? "" : ` (${none})`}`, () => {
  test.for(DRILLS)("confirms the fault of %s only if it is injected", async (id, context) => {
    if (typeof hostSupport === "string") throw new Error(hostSupport);

    const entry = listScenariosIn().find((scenario) => scenario.id === scenarioOf(id));
    if (entry === undefined) throw new Error(`there is no scenario of ${id}`);

    const drill = { ...entry, id };
    const { platform } = await loadDrill(drill);
    const programs = await platformProgramsOrSkip(context, platform);
    const nestedDocker = requiredCapabilities(platform).includes("own-engines");

    const { image } = await hostSupport.prepare({
      progress: () => {},
      signal: new AbortController().signal,
      nestedDocker,
    });

    const host = { substrate: "docker", engine: hostSupport.engine, image } as const;
    const assignment = { drill, programs, host };
    expect(await injectInIsolatedWorker(assignment, hostSupport.isolation)).toEqual(EXPECTED_OBSERVATIONS);
  });
});
