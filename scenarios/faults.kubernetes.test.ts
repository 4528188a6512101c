/**
 * Tests that each Kubernetes fault is a mismatch if its injection does nothing. As a control, the first fault is then
 * really injected.
 */
// @images kind-images *
import { expect, test } from "vitest";
import { injectInIsolatedWorker } from "../fixtures/helpers/live/isolated-fault.ts";
import { platformProgramsOrSkip } from "../fixtures/helpers/live/programs.ts";
import { listScenariosIn } from "../harness/runner/load/catalogue.ts";
import { loadScenario } from "../harness/runner/load/load-scenario.ts";
import { findChartImages } from "../harness/runner/supervisor/chart-images.ts";
import { requiredImages, requiredPrograms } from "../harness/sandbox/cluster/index.ts";
import { drillName } from "../harness/drill/phases/index.ts";
import { SUBSTRATES } from "../harness/sandbox/machine/index.ts";

const allDrills = await Promise.all(
  listScenariosIn().map(async (entry) =>
    (await loadScenario(entry)).map((drill) => ({ ...drill, entry: { ...entry, id: drillName(drill) } })),
  ),
);
const drillsOnKind = allDrills.flat().filter(({ platform }) => requiredPrograms(platform).includes("kind"));
/** Drills of the same size and application share a cluster, because one takes minutes to start. */
const groups = Map.groupBy(drillsOnKind, ({ application, platform }) => {
  const size = `${platform.name} with ${platform.members.length}`;
  return application === undefined ? size : `${size} and ${application.name}`;
});

test.for([...groups])("confirms the faults of %s only if they are injected", async ([, drills], context) => {
  const faults = [...new Map(drills.map((drill) => [drill.fault.effect, drill])).values()];
  const { entry, platform } = faults[0] ?? expect.unreachable();
  const options = { progress: console.error, signal: new AbortController().signal };
  const programs = await platformProgramsOrSkip(context, platform);

  const chartImages = await findChartImages(platform.kind?.charts ?? [], options);
  const images = [...requiredImages(platform), ...chartImages];
  const { engine, isolation, prepare } = await SUBSTRATES.docker.find();
  const { image } = await prepare({ ...options, nestedDocker: false, images });

  const idleDrills = faults.map((drill) => drill.entry);
  const host = { substrate: "docker", engine, image } as const;
  const assignment = { drill: entry, programs, host, chartImages, idleDrills };

  expect(await injectInIsolatedWorker(assignment, isolation)).toEqual([...faults.map(() => "mismatch"), "confirmed"]);
});
