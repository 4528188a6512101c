/** Each fault on Kubernetes is a mismatch when its injector does nothing. The first then acts, as a control. */
import { expect, test } from "vitest";
import { injectInIsolatedWorker } from "../fixtures/live/isolated-fault.ts";
import { systemProgramsOrSkip } from "../fixtures/live/programs.ts";
import { listScenariosIn } from "../harness/runner/catalogue.ts";
import { loadScenario } from "../harness/runner/load-scenario.ts";
import { drillName } from "../harness/drill/index.ts";
import { SUBSTRATES } from "../harness/machine/index.ts";

const allDrills = await Promise.all(
  listScenariosIn().map(async (entry) =>
    (await loadScenario(entry)).map((drill) => ({ ...drill, entry: { ...entry, id: drillName(drill) } })),
  ),
);
const drillsOnKind = allDrills.flat().filter(({ system }) => system.programs.includes("kind"));
/** Drills of the same size share a cluster, because one takes minutes to start. */
const groups = Map.groupBy(drillsOnKind, ({ system }) => `${system.id} with ${system.memberNames.length}`);

test.for([...groups])("the faults of %s", async ([, drills], context) => {
  const faults = [...new Map(drills.map((drill) => [drill.fault.effect, drill])).values()];
  const { entry, system } = faults[0] ?? expect.unreachable();
  const options = { progress: console.error, signal: new AbortController().signal };
  const programs = await systemProgramsOrSkip(context, system);
  const { engine, isolation, prepare } = await SUBSTRATES.docker.find();
  const { image } = await prepare({ ...options, nestedDocker: false, images: system.images ?? [] });
  const idleDrills = faults.map((drill) => drill.entry);
  const assignment = { drill: entry, programs, host: { substrate: "docker", engine, image }, idleDrills } as const;
  expect(await injectInIsolatedWorker(assignment, isolation)).toEqual([...faults.map(() => "mismatch"), "confirmed"]);
});
