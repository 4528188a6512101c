/** Each fault on Kubernetes is a mismatch when its injector does nothing, and confirmed when it acts. */
import { expect, test } from "vitest";
import { injectInIsolatedWorker } from "../fixtures/live/isolated-fault.ts";
import { listScenariosIn } from "../harness/cli/catalogue.ts";
import { loadScenario } from "../harness/cli/load-scenario.ts";
import { drillName } from "../harness/drill/index.ts";
import { SUBSTRATES } from "../harness/machine/index.ts";
import { resolvePrograms } from "../harness/tools/index.ts";

const allDrills = await Promise.all(
  listScenariosIn().map(async (entry) =>
    (await loadScenario(entry)).map((drill) => ({ ...drill, entry: { ...entry, id: drillName(drill) } })),
  ),
);
const drillsOnKind = allDrills.flat().filter(({ system }) => system.programs.includes("kind"));
/** One drill for each fault of each system. */
const drills = new Map(drillsOnKind.map((drill) => [`${drill.system.id} ${drill.fault.id}`, drill]));

test.for([...drills.values()])("the fault of $entry.id", async ({ entry, system }) => {
  const options = { progress: console.error, signal: new AbortController().signal };
  const resolved = await resolvePrograms(["sshd", ...system.programs], { ...options, versions: system.versions });
  const programs = Object.fromEntries(resolved.map(({ name, path }) => [name, path]));
  const { engine, isolation, prepare } = await SUBSTRATES.docker.find();
  const { image } = await prepare({ ...options, nestedDocker: false, images: system.images ?? [] });
  // One idle round only, because a probe waits up to a minute for its symptom.
  const assignment = {
    drill: entry,
    programs,
    host: { substrate: "docker", engine, image },
    stubbedRounds: 1,
  } as const;
  expect(await injectInIsolatedWorker(assignment, isolation)).toEqual(["mismatch", "confirmed"]);
});
