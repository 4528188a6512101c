/** Simulates a crash in the middle of a WAL write, as in a power cut. SIGKILL alone rarely leaves a torn record. */
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import { defineFault } from "../../define-fault.ts";
import { outageDefaults } from "../../drill-defaults.ts";
import { faultType, TEMPORARY_SCHEMA, type Temporary } from "../../fault-type.ts";
import type { Targets } from "../../fault.ts";
import { logSegmentsOf, readMemberFile, walRecordsOf } from "../member-files.ts";
import { onEveryNode, processesGone } from "../../probes.ts";
import { killAll, startAll } from "../../steps.ts";
import { effectOf, TARGETS_SCHEMA } from "../../targets.ts";

/** The disk sector size. etcd treats a record with an all-zero sector as torn (server/storage/wal/decoder.go). */
const SECTOR_BYTES = 512;

/**
 * Kills etcd members, appends a half-written record to each WAL, and restarts them when the fault ends. The page cache
 * survives, so this does not test fsync.
 * @example
 * tornWrite({ targets: "all", temporary: { forMs: 3000 } });
 */
export const tornWrite = faultType(
  "tornWrite",
  {
    requires: ["etcd", "services"],
    options: { targets: TARGETS_SCHEMA, temporary: TEMPORARY_SCHEMA },
    disasters: [
      {
        name: "torn-write",
        title: "All members die in the middle of a write",
        scope: "all-members",
        options: { targets: "all" },
      },
    ],
  },
  ({ temporary = null, targets }: Temporary & { readonly targets: Targets }, platform) =>
    defineFault({
      id: "torn-write",
      effect: effectOf(targets, "processes killed (SIGKILL), with a half-written WAL record", temporary),
      targets,
      drillDefaults: outageDefaults(targets, platform),
      blastRadius: ({ nodes }) =>
        nodes.map(({ name, process }) => ({ node: name, effect: `kills ${process}, appends half a WAL record` })),
      inject: async ({ nodes }) => {
        await killAll(nodes);
        await Promise.all(nodes.map(appendHalfRecord));
      },
      temporary,
      lift: async ({ nodes }) => startAll(nodes),
      symptoms: { "target-processes-are-gone": processesGone, "last-wal-record-is-torn": probeLastRecordIsTorn },
    }),
);

async function readLastWalRecord(node: ClusterNode): Promise<{ path: string; data: Buffer; endByte: number }> {
  const path = logSegmentsOf(node).at(-1) ?? "";
  const segment = await readMemberFile(node, path);
  const { offset = 0, bytes = 0 } = walRecordsOf(segment).at(-1) ?? {};

  return { path, data: segment.subarray(offset, offset + bytes), endByte: offset + bytes };
}

async function appendHalfRecord(node: ClusterNode): Promise<void> {
  const { endByte, path } = await readLastWalRecord(node);
  // A WAL record starts with its length. Declare twice the length that is written, so that half is missing.
  const halfRecord = Buffer.alloc(2 * SECTOR_BYTES, "x");
  halfRecord.writeBigUInt64LE(BigInt(2 * halfRecord.length));
  await node.machine.disk.overwrite(path, Math.ceil(endByte / 8) * 8, halfRecord);
}

const probeLastRecordIsTorn = onEveryNode(async (node) => {
  const { data, path } = await readLastWalRecord(node);
  const endsInZeros = data.subarray(-SECTOR_BYTES).equals(Buffer.alloc(SECTOR_BYTES));

  // After a short fault, etcd may already have repaired the segment and kept a copy.
  const seen = endsInZeros || node.machine.disk.exists(`${path}.broken`);
  return { seen, detail: `the last WAL record is ${seen ? "torn" : "complete"}` };
});
