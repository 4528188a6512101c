import { execaSync } from "execa";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { ACKNOWLEDGED, fakeCluster } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { scratchRun } from "../../../../../fixtures/helpers/machine/scratch-run.ts";
import { folderDisk } from "../../../../sandbox/machine/disk/open-disk.ts";
import { armFault } from "../../arm-fault.ts";
import { fillDisk } from "./fill-disk.ts";

test("keeps the disk full if the store frees space just after its write failed", async ({ skip }) => {
  await using scratch = scratchRun();
  const { entries, recorder, run } = scratch;
  const disk = join(run.workDir, "var/lib/etcd");

  mkdirSync(disk, { recursive: true });
  skip(
    execaSync("mount", ["-t", "tmpfs", "-o", "size=4m", "tmpfs", disk], { reject: false }).failed,
    "run as root, to mount a disk",
  );

  using _mount = { [Symbol.dispose]: () => void execaSync("umount", [disk]) };
  writeFileSync(join(disk, "open-1"), Buffer.alloc(1024 ** 2));
  let freed: Promise<void> | undefined;

  const cluster = fakeCluster({
    nodes: ["n1"],
    machine: { disk: folderDisk(run.workDir) },
    put: async () => {
      freed = delay(100).then(() => rmSync(join(disk, "open-1")));
      return { ...ACKNOWLEDGED, outcome: "unknown" };
    },
  });

  const fault = fillDisk({ targets: { nodes: ["n1"] }, writes: 1 });
  const armed = await armFault(fault, { cluster, run, recorder, statuses: [] });
  await armed.inject();
  await freed;
  await armed.observe("after");

  expect(entries.filter(({ kind }) => kind === "witness")).toMatchObject([{ seen: true }, { seen: true }]);
});
