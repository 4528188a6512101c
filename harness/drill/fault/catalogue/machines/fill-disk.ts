/** Fills the members' disks, then writes until the store's preallocated space is gone too. */
import { join } from "node:path";
import { z } from "zod";
import { codeOf, DrillError, waitUntil, type RunContext } from "../../../../core/index.ts";
import { initialMembersOf, type ClusterNode } from "../../../../sandbox/store/index.ts";
import { largeObjectValue, largeValueKey, openMemberClient, putLargeValue } from "../../client-writes.ts";
import { defineFault } from "../../define-fault.ts";
import { degradationDefaults } from "../../drill-defaults.ts";
import { faultType } from "../../fault-type.ts";
import type { FaultContext, Observation, Probe, Targets } from "../../fault.ts";
import { onEveryNode } from "../../probes.ts";
import { injectionError } from "../../steps.ts";
import { chooseTargets, effectOf, TARGETS_SCHEMA } from "../../targets.ts";

export interface FillDiskOptions {
  readonly targets: Targets;
  /** The maximum number of large writes after the disk is full. Writing stops at the first failure. Default: 64. */
  readonly writes?: number;
}

/** How many keys the large writes use. A few are enough, because overwrites also grow the log. */
const KEY_COUNT = 4;
/** The timeout for one large write. It is long enough for a busy host. */
const OPERATION_TIMEOUT_MS = 5000;

/**
 * Fills the data disks of the members in `targets`, then writes large values, if possible through another member.
 * @example
 * fillDisk({ targets: "a-follower" });
 */
export const fillDisk = faultType(
  "fillDisk",
  {
    requires: ["small-disk"],
    options: { targets: TARGETS_SCHEMA, writes: z.int().nonnegative().optional() },
    disasters: [
      {
        name: "disk-full",
        title: "One member's disk is full",
        scope: "one-member",
        options: { targets: "a-follower" },
      },
    ],
  },
  ({ targets, writes = 64 }: FillDiskOptions, platform) =>
    defineFault({
      id: "fill-disk",
      effect: effectOf(targets, "the data disk is full, and clients keep writing"),
      isGradual: true,
      choose: async (context) => {
        const selection = chooseTargets(targets, context);
        for (const node of selection.nodes) {
          assertSmallDisk(node, dataDiskPath(node));
          // A link may have taken the data off that disk.
          assertSmallDisk(node, node.dataDir);
        }

        return selection;
      },
      drillDefaults: degradationDefaults(targets, platform),
      blastRadius: ({ nodes }) => [
        ...nodes.map((node) => ({ node: node.name, effect: "fills the disk with a file" })),
        "writes keys below drillbook/fill/",
      ],
      inject: async ({ nodes }, context) => fillAndWrite(nodes, writes, context),
      // This fault has no `lift`: the runbook must delete the file that fills the disk.
      symptoms: DISK_SYMPTOMS,
    }),
);

async function fillAndWrite(
  nodes: readonly ClusterNode[],
  writes: number,
  { cluster, run }: FaultContext,
): Promise<void> {
  const memberToWriteThrough = initialMembersOf(cluster).find((node) => !nodes.includes(node)) ?? nodes[0];
  for (const node of nodes) await fillWithBallast(node);
  await using client = openMemberClient(cluster, memberToWriteThrough?.name ?? "", OPERATION_TIMEOUT_MS);
  const isThroughApi = cluster.callApi !== undefined && cluster.openMemberClient === null;

  for (let putIndex = 0; putIndex < writes; putIndex++) {
    run.signal.throwIfAborted();
    const keyIndex = putIndex % KEY_COUNT;
    const { outcome, reason } = isThroughApi
      ? await client.put(largeValueKey(keyIndex), largeObjectValue(putIndex))
      : await putLargeValue(client, keyIndex);

    // Stop at the first failed write. A lock conflict with another write does not mean that the disk is full.
    if (outcome !== "acknowledged" && reason !== "locked") break;
  }

  await Promise.all(nodes.map(async (node) => keepFull(node, run)));
}

export const DISK_SYMPTOMS: Readonly<Record<string, Probe>> = {
  "disk-full": onEveryNode(probeDiskFull),
  "new-file-fails": onEveryNode(probeNoRoomForFile),
};

function dataDiskPath({ dataDir, diskDir = dataDir }: ClusterNode): string {
  return diskDir;
}

/** The largest disk that this fault fills. A larger one may be the host's own. */
const MAX_DISK_BYTES = 1024 ** 3;

/** Checks that a path is on a small dedicated disk. @throws DrillError `harness` if it is not. */
function assertSmallDisk({ machine: { disk }, name }: ClusterNode, path: string): void {
  const isDedicated = disk.stat(path).device !== disk.stat("/").device;
  if (isDedicated && disk.space(path).totalBytes <= MAX_DISK_BYTES) return;

  const message = `${path} of ${name} is not on a small dedicated disk; refusing to fill it`;
  throw new DrillError("harness", "fault", message);
}

const BALLAST_CHUNK = Buffer.alloc(256 * 1024, "x");
/** A smaller chunk, to fill the space in which a whole BALLAST_CHUNK no longer fits. */
const SMALL_BALLAST_CHUNK = BALLAST_CHUNK.subarray(0, 4096);
/** How many times to fill the disk again before giving up. */
const MAX_FILL_ATTEMPTS = 100;
/** After a failed write, dqlite frees the unused part of its segments in steps. They were up to 30 ms apart. */
const STAYS_FULL_MS = 500;

async function fillWithBallast(node: ClusterNode): Promise<void> {
  const path = join(dataDiskPath(node), "ballast");
  for (const chunk of [BALLAST_CHUNK, SMALL_BALLAST_CHUNK]) {
    // Check after each chunk: a link may lead to the machine's root disk, which takes its space from the host's.
    while (await tryAppendChunk(node, path, chunk)) assertSmallDisk(node, path);
  }
}

/** Fills the disk again until it stays full. @throws DrillError `environment` if the store keeps freeing space. */
async function keepFull(node: ClusterNode, run: RunContext): Promise<void> {
  const hasFreeSpace = (): boolean => node.machine.disk.space(dataDiskPath(node)).freeBytes > 0;
  for (let round = 0; await waitUntil(run, STAYS_FULL_MS, hasFreeSpace); round++) {
    if (round === MAX_FILL_ATTEMPTS) throw injectionError(`the disk of ${node.name} could not be filled`);

    await fillWithBallast(node);
  }
}

async function tryAppendChunk({ machine }: ClusterNode, path: string, chunk: Buffer): Promise<boolean> {
  try {
    await machine.disk.append(path, chunk);
    return true;
  } catch (error) {
    if (codeOf(error) === "ENOSPC") return false;

    throw error;
  }
}

/** A disk with less free space than this counts as full. A store needs far more to work (dqlite: 8 MiB). */
const MIN_FREE_BYTES = 256 * 1024;

async function probeDiskFull(node: ClusterNode): Promise<Observation> {
  const availableKib = Math.ceil(node.machine.disk.space(dataDiskPath(node)).freeBytes / 1024);
  return { seen: availableKib * 1024 < MIN_FREE_BYTES, detail: `${availableKib} KiB available` };
}

async function probeNoRoomForFile(node: ClusterNode): Promise<Observation> {
  const file = join(dataDiskPath(node), "witness");
  try {
    await node.machine.disk.write(file, "x".repeat(MIN_FREE_BYTES));
    return { seen: false, detail: `wrote ${MIN_FREE_BYTES} bytes` };
  } catch (error) {
    if (codeOf(error) !== "ENOSPC") throw error;

    return { seen: true, detail: `no room for a file of ${MIN_FREE_BYTES} bytes (ENOSPC)` };
  } finally {
    await node.machine.disk.remove(file);
  }
}
