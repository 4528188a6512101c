// @images images
import { expect, test } from "vitest";
import { baseImageOrSkip } from "../../../../fixtures/helpers/machine/base-image.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { openProcessSubstrate, runOn, stateFolder } from "../../../sandbox/machine/index.ts";
import { storeOf } from "../../../sandbox/store/index.ts";
import { FileLog } from "./file-log.ts";
import { withoutHostFiles } from "./host-files.ts";

test("records what a step changes in the /usr of an image, and not the folders on the way", async (context) => {
  const baseImage = await baseImageOrSkip(context);
  await using scratch = scratchRun(stateFolder());
  await using substrate = await openProcessSubstrate({ ...scratch, baseImage });
  const node = await substrate.createNode({ name: "n1", programs: {} });

  const { dataFilesIn, dataPartOf } = storeOf({ store: "etcd" });
  const machine = {
    name: "n1",
    disk: withoutHostFiles(node),
    usr: node,
    isOn: () => true,
    isMemberRunning: () => false,
  };
  using log = new FileLog({ machines: [machine], dataFilesIn, dataPartOf, ...scratch, clock: scratch.run.clock });
  await log.start();

  const changesOf = async (command: string): Promise<readonly string[]> => {
    const countBefore = log.changes.length;
    await runOn(node, command, { ...scratch.run, timeoutMs: 30_000 });
    await log.settle();

    const inUsr = log.changes.slice(countBefore).filter(({ path }) => path.startsWith("/usr"));
    return inUsr.map(({ change, path }) => `${change} ${path}`);
  };

  expect(await changesOf("touch /usr/lib/systemd/system/new.service")).toEqual([
    "created /usr/lib/systemd/system/new.service",
  ]);
  expect(await changesOf("echo >>/usr/lib/os-release")).toEqual(["rewritten /usr/lib/os-release"]);
  expect(await changesOf("chmod 700 /usr/bin/tac")).toEqual(["access /usr/bin/tac"]);
  expect(await changesOf("rm /usr/bin/yes")).toEqual(["removed /usr/bin/yes"]);
  expect(await changesOf("mv /usr/bin/nl /usr/bin/nl.old")).toEqual(["moved /usr/bin/nl.old"]);
  expect(await changesOf("touch /usr/bin/yes")).toEqual(["created /usr/bin/yes"]);
});
