import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { fakeCluster } from "../../fixtures/in-memory/fake-cluster.ts";
import { folderDisk } from "../machine/disk/open-disk.ts";
import type { ClusterNode } from "../store/index.ts";
import { whyPeerCopyWouldRepair, type MemberSpecificFile } from "./dqlite-damage.ts";

let dir: string;
beforeEach(async () => void (dir = await mkdtemp(join(tmpdir(), "drillbook-copy-"))));
afterEach(async () => rm(dir, { recursive: true }));

const FIRST = "0000000000000001-0000000000000300";
const LAST = "0000000000000301-0000000000000600";
const NEXT = "0000000000000601-0000000000000900";

async function repairReason(
  file: MemberSpecificFile,
  ...folders: readonly (readonly string[])[]
): Promise<string | null> {
  const cluster = fakeCluster({
    nodes: folders.map((_, index) => `n${index + 1}`),
    machine: (node) => ({ disk: folderDisk(join(dir, node)) }),
  });

  for (const [index, node] of cluster.nodes.entries()) {
    const folder = join(dir, node.name, node.dataDir);
    await mkdir(folder, { recursive: true });
    for (const name of folders[index] ?? []) await writeFile(join(folder, name), "");
  }

  const [own, ...others] = cluster.nodes as [ClusterNode, ...ClusterNode[]];
  return whyPeerCopyWouldRepair(file, own, others);
}

test.each<[string, MemberSpecificFile, readonly (readonly string[])[], string | null]>([
  ["keeps the damage in a segment that no peer has", "last-closed-segment", [[FIRST, LAST], [FIRST], []], null],
  [
    "repairs a segment if a peer has the same",
    "last-closed-segment",
    [[LAST], [], [LAST]],
    `n1 has ${LAST}, and n3 ${LAST}`,
  ],
  [
    "repairs a segment that is not the peer's last",
    "last-closed-segment",
    [[LAST], [LAST, NEXT]],
    `n1 has ${LAST}, and n2 ${LAST}`,
  ],
  ["keeps the damage in the second-newest segment if no peer has it", "closed-segment", [[FIRST, LAST], [LAST]], null],
  [
    "repairs the second-newest segment if a peer has it",
    "closed-segment",
    [[FIRST, LAST], [FIRST]],
    `n1 has ${FIRST}, and n2 ${FIRST}`,
  ],
  [
    "keeps the damage in a segment after the snapshot",
    "last-closed-segment",
    [[LAST, "snapshot-1-300-9"], [FIRST]],
    null,
  ],
  [
    "repairs a segment that begins before the snapshot",
    "last-closed-segment",
    [[LAST, "snapshot-1-301-9"], [FIRST]],
    `n1's ${LAST} begins before its snapshot-1-301-9`,
  ],
  ["keeps the damage in the newest snapshot", "snapshot", [["snapshot-1-1024-200"], ["snapshot-1-1024-199"]], null],
  ["compares snapshot times as numbers", "snapshot", [["snapshot-1-1024-1000"], ["snapshot-1-1024-999"]], null],
  [
    "repairs a snapshot if a peer has a later one",
    "snapshot",
    [["snapshot-1-1024-200"], ["snapshot-1-1024-201"]],
    "n1 has snapshot-1-1024-200, and n2 snapshot-1-1024-201",
  ],
  [
    "ranks snapshots by index before time",
    "snapshot",
    [["snapshot-1-1024-300"], ["snapshot-1-2048-200"]],
    "n1 has snapshot-1-1024-300, and n2 snapshot-1-2048-200",
  ],
  [
    "repairs a snapshot if a peer has the same",
    "snapshot",
    [["snapshot-1-1024-200"], ["snapshot-1-1024-200"]],
    "n1 has snapshot-1-1024-200, and n2 snapshot-1-1024-200",
  ],
  ["keeps the damage if the peer has no snapshot", "snapshot", [["snapshot-1-1024-200"], []], null],
  ["reports that the member has no such file", "snapshot", [[], []], "n1 has no snapshot"],
])("%s", async (_name, file, folders, expected) => {
  expect(await repairReason(file, ...folders)).toBe(expected);
});
