import { join } from "node:path";
import { expect, test } from "vitest";
import { fakeCluster, healthyStatus } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { openCanary } from "../../../../../fixtures/helpers/machine/canary.ts";
import { scratchRun } from "../../../../../fixtures/helpers/machine/scratch-run.ts";
import { folderDisk } from "../../../../sandbox/machine/disk/open-disk.ts";
import { armFault } from "../../arm-fault.ts";
import { crashLoop } from "./crash-loop.ts";

test("replaces the database behind a link, and not the host's", async () => {
  await using scratch = scratchRun();
  using canary = openCanary();
  await folderDisk(canary.folder).write("/etcd/member/snap/db", "of the host");

  const before = canary.state();

  const disk = folderDisk(join(scratch.run.workDir, ".."));
  const database = `${canary.folder}/etcd/member/snap/db`;
  await disk.write(database, "own");
  await disk.symlink(canary.folder, "/var/lib");

  const cluster = fakeCluster({ nodes: ["n1"], machine: { disk, signal: async () => {} } });

  await using armed = await armFault(crashLoop({ targets: "all" }), {
    ...scratch,
    cluster,
    statuses: [healthyStatus("n1")],
  });

  await armed.inject();

  expect(disk.stat(database).sizeBytes).toBe(2 ** 20);
  expect(canary.state()).toEqual(before);
});
