import { expect, test } from "vitest";
import { programsOrSkip } from "../../fixtures/helpers/live/programs.ts";
import { scratchRun } from "../../fixtures/helpers/machine/scratch-run.ts";
import { machineOf } from "../sandbox/cluster/machine-of.ts";
import { openProcessSubstrate } from "../sandbox/machine/index.ts";
import { writeSiteFiles } from "./shared.ts";

test("replaces a symlink into the host's /usr with a site's file", async (context) => {
  const programs = await programsOrSkip(context);
  await using scratch = scratchRun();
  await using substrate = await openProcessSubstrate(scratch);
  const machine = machineOf(await substrate.createNode({ name: "n1", programs }), scratch.run);
  await machine.run("ln -sf ../usr/lib/os-release /etc/os-release");

  await expect(machine.write("/etc/os-release", "")).rejects.toThrow(/EROFS.*\/etc\/os-release/);
  await writeSiteFiles(machine, { "/etc/os-release": { content: "ID=ubuntu\n", mode: 0o644 } });

  expect(await machine.read("/etc/os-release")).toBe("ID=ubuntu\n");
});
