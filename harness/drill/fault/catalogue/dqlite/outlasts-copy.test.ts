import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { fakeCluster } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import {
  closedSegment,
  closedSegmentName,
  entriesOfTerm,
} from "../../../../../fixtures/builders/inspect/dqlite-folder.ts";
import { folderDisk } from "../../../../sandbox/machine/disk/open-disk.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import { readMemberFile } from "../member-files.ts";
import { postdateSnapshot, snapshotReachesLastSegment, splitLastSegment } from "./outlasts-copy.ts";

let dir: string;
beforeEach(async () => void (dir = await mkdtemp(join(tmpdir(), "drillbook-copy-"))));
afterEach(async () => rm(dir, { recursive: true }));

type Files = Readonly<Record<string, Buffer>>;

async function membersWith(
  own: Files,
  peer: Files = {},
): Promise<{ node: ClusterNode; members: readonly ClusterNode[] }> {
  const { nodes } = fakeCluster({ nodes: ["n1", "n2"], machine: (node) => ({ disk: folderDisk(join(dir, node)) }) });

  for (const node of nodes) {
    const folder = join(dir, node.name, node.dataDir);
    const files = node.name === "n1" ? own : peer;
    await mkdir(folder, { recursive: true });
    for (const [name, bytes] of Object.entries(files)) await writeFile(join(folder, name), bytes);
  }

  return { node: nodes[0] as ClusterNode, members: nodes };
}

async function filesOf(node: ClusterNode): Promise<Files> {
  const files: Record<string, Buffer> = {};
  for (const name of node.machine.disk.list(node.dataDir)) {
    files[name] = await readMemberFile(node, join(node.dataDir, name));
  }

  return files;
}

function snapshot(index: number, uptimeMs: number): Files {
  const name = `snapshot-1-${index}-${uptimeMs}`;
  return { [name]: Buffer.from(`data at ${index}`), [`${name}.meta`]: Buffer.from(`members at ${index}`) };
}

test.for([
  { condition: "is earlier", peer: snapshot(1024, 99), expected: snapshot(1024, 201) },
  { condition: "has the same name", peer: snapshot(1024, 200), expected: snapshot(1024, 201) },
  { condition: "is later", peer: snapshot(1024, 1000), expected: snapshot(1024, 1001) },
  { condition: "has a higher index", peer: snapshot(1025, 100), expected: snapshot(1025, 101) },
])("makes a snapshot the newest if the peer's $condition", async ({ expected, peer }) => {
  const { members, node } = await membersWith(snapshot(1024, 200), peer);
  await postdateSnapshot(node, members);

  expect(await Promise.all(members.map(filesOf))).toEqual([expected, peer]);
});

test("splits the last closed segment between two batches", async () => {
  const earlier = { [closedSegmentName(1, 1)]: closedSegment(entriesOfTerm(1, 1)) };
  const firstBatch = entriesOfTerm(1, 2, 2);
  const secondBatch = entriesOfTerm(1, 3, 4);
  const { node } = await membersWith({ ...earlier, [closedSegmentName(2, 6)]: closedSegment(firstBatch, secondBatch) });
  await splitLastSegment(node);

  expect(await filesOf(node)).toEqual({
    ...earlier,
    [closedSegmentName(2, 3)]: closedSegment(firstBatch),
    [closedSegmentName(4, 6)]: closedSegment(secondBatch),
  });
});

test.for([
  { condition: "there is none", peer: {}, reaches: false },
  { condition: "a whole segment lies in between", peer: snapshot(300, 9), reaches: false },
  { condition: "a peer's ends in the previous segment", peer: snapshot(301, 9), reaches: true },
])("tells whether a snapshot reaches the last segment if $condition", async ({ peer, reaches }) => {
  const segments = { [closedSegmentName(301, 600)]: Buffer.of(), [closedSegmentName(601, 900)]: Buffer.of() };
  const { members, node } = await membersWith(segments, peer);

  expect(snapshotReachesLastSegment(node, members)).toBe(reaches);
});
