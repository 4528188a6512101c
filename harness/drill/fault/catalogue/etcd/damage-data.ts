/** Kills one etcd member, corrupts its files and restarts it. */
import { hash } from "node:crypto";
import { z } from "zod";
import { DrillError } from "../../../../core/index.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import { probeHashDiffers, probeValueDiffers, writeCanary, type CanaryValue } from "./canary-value.ts";
import { defineFault } from "../../define-fault.ts";
import { degradationDefaults } from "../../drill-defaults.ts";
import { faultType } from "../../fault-type.ts";
import type { Observation, Probe, ProbeContext, SingleTarget } from "../../fault.ts";
import {
  databaseFileOf,
  flipBitAt,
  logSegmentsOf,
  readMemberFile,
  usedLength,
  walRecordsOf,
  type WalRecordPosition,
} from "../member-files.ts";
import { eventually, processesGone } from "../../probes.ts";
import { killAll, waitForExit } from "../../steps.ts";
import { chooseTarget, describeTargets, SINGLE_TARGET_SCHEMA, type ChosenTarget } from "../../targets.ts";

/**
 * - `changed-value`: one byte of a value in the database, which the member continues to serve.
 * - `damaged-wal`: one byte of a complete record in the middle of the write-ahead log.
 * - `truncated-database`: only the first two pages of the database are left.
 * - `missing-wal`: the segments of the write-ahead log are gone.
 */
export type DamageKind = (typeof DAMAGE_KINDS)[number];
const DAMAGE_KINDS = ["changed-value", "damaged-wal", "truncated-database", "missing-wal"] as const;

export interface DamageOptions {
  readonly targets: SingleTarget;
  readonly how: DamageKind;
}

/**
 * A fault that kills one etcd member, corrupts its files as `how` says, and restarts it.
 * @example
 * damageData({ targets: "one", how: "damaged-wal" });
 */
export const damageData = faultType(
  "damageData",
  {
    requires: ["etcd", "services", "keys"],
    options: { targets: SINGLE_TARGET_SCHEMA, how: z.enum(DAMAGE_KINDS) },
    disasters: [
      {
        name: "member-corrupt",
        title: "One member's database is corrupt",
        scope: "one-member",
        options: { targets: "one", how: "truncated-database" },
      },
      {
        name: "member-wal-damaged",
        title: "One member's WAL is damaged",
        scope: "one-member",
        options: { targets: "one", how: "damaged-wal" },
      },
      {
        name: "member-diverged",
        title: "One member's data differs from the others'",
        scope: "one-member",
        options: { targets: "one", how: "changed-value" },
      },
    ],
  },
  ({ how, targets }: DamageOptions, platform) => {
    const { effect, symptoms } = DAMAGE_BY_KIND[how];

    return defineFault<DamageTarget>({
      id: `damage-data-${how}`,
      effect: `${describeTargets(targets)} of the members is killed (SIGKILL), ${effect}, and it is started again`,
      choose: async (context) => {
        const selection = chooseTarget(targets, context);
        const canary = how === "changed-value" ? await writeCanary(selection.node, context) : null;

        return { ...selection, canary, baseline: await readFileBaseline(selection.node) };
      },
      drillDefaults: degradationDefaults(targets, platform),
      blastRadius: ({ node: { dataDir, name, process } }) => [
        { node: name, effect: `kills ${process}, damages ${dataDir} (${effect}), starts it again` },
      ],
      inject: async ({ node, nodes, baseline, canary }, context) => {
        await killAll(nodes);
        await damage(how, node, canary?.value ?? "", baseline.walPrefix.bytes);
        await node.machine.start(node.process, "fault");

        // Any damage but `changed-value` should crash the member, so wait for that. If it does not, a probe says so.
        if (canary === null) await waitForExit(node, context.run);
      },
      symptoms,
    });
  },
);

interface DamageTarget extends ChosenTarget {
  /** The value to corrupt. Null unless the damage is `changed-value`. */
  readonly canary: CanaryValue | null;
  /** The state of the files before the injection. */
  readonly baseline: FilesBeforeDamage;
}

interface DamageDefinition {
  readonly effect: string;
  readonly apply: (node: ClusterNode, value: string, walBytes: number) => Promise<unknown>;
  readonly symptoms: Readonly<Record<string, Probe<DamageTarget>>>;
}

/** The size to which the database is truncated. This keeps only bbolt's two meta pages of 4096 bytes each. */
const TRUNCATED_DB_BYTES = 8192;

const CRASH_SYMPTOMS = { "target-process-is-gone": processesGone };

const DAMAGE_BY_KIND: Readonly<Record<DamageKind, DamageDefinition>> = {
  "changed-value": {
    effect: "one byte of a value in its database is changed",
    apply: async (node, value) => corruptValueInFile(node, databaseFileOf(node), Buffer.from(value)),
    symptoms: {
      "target-serves-another-value": canaryProbe(probeValueDiffers),
      "target-has-another-hash": canaryProbe(probeHashDiffers),
    },
  },
  "damaged-wal": {
    effect: "one byte in the middle of its write-ahead log is changed",
    apply: async (node, _value, walBytes) => corruptWalRecord(node, walBytes),
    symptoms: {
      "wal-changed": async ({ node, baseline: { walPrefix } }) => {
        const label = `the first ${walPrefix.bytes} bytes of the write-ahead log`;
        const digest = await hashFilePrefix(node, walPrefix.path, walPrefix.bytes);
        if (digest === null) return { seen: null, detail: `${label} are not there` };

        const seen = digest !== walPrefix.hash;
        return { seen, detail: `${label} are ${seen ? "changed" : "unchanged"}` };
      },
      ...CRASH_SYMPTOMS,
    },
  },
  "truncated-database": {
    effect: "its database is truncated after the first two pages",
    apply: async (node) => node.machine.disk.truncate(databaseFileOf(node), TRUNCATED_DB_BYTES),
    symptoms: {
      "database-is-shorter": async ({ node, baseline: { databaseBytes } }) => {
        const size = node.machine.disk.stat(databaseFileOf(node)).sizeBytes;
        return { seen: size < databaseBytes, detail: `the database had ${databaseBytes} bytes and has ${size}` };
      },
      ...CRASH_SYMPTOMS,
    },
  },
  "missing-wal": {
    effect: "its write-ahead log is gone",
    apply: async (node) => Promise.all(logSegmentsOf(node).map(async (segment) => node.machine.disk.remove(segment))),
    symptoms: {
      "log-segments-are-gone": async ({ node, baseline: { walPaths } }) => {
        const currentSegments = logSegmentsOf(node);
        const remaining = walPaths.filter((segment) => currentSegments.includes(segment));

        return { seen: remaining.length === 0, detail: `of ${walPaths.length} segments ${remaining.length} are there` };
      },
      ...CRASH_SYMPTOMS,
    },
  },
};

/**
 * Damages the files of a stopped member.
 * @param value the value to corrupt, for `changed-value`.
 * @param walBytes how much of the WAL the probe has hashed. A young log can double before the member is killed.
 * @throws DrillError `harness` when there is nothing to damage.
 */
export async function damage(kind: DamageKind, node: ClusterNode, value: string, walBytes = Infinity): Promise<void> {
  await DAMAGE_BY_KIND[kind].apply(node, value, walBytes);
}

/** Changes the first byte of every copy of the value in the file, since free pages can contain stale copies. */
async function corruptValueInFile(node: ClusterNode, file: string, value: Buffer): Promise<void> {
  const content = await readMemberFile(node, file);
  if (!content.includes(value)) {
    throw new DrillError("harness", "fault", `${file} does not hold the value that was to be changed`);
  }

  for (let pos = content.indexOf(value); pos >= 0; pos = content.indexOf(value, pos + 1)) {
    await flipBitAt(node, file, content, pos);
  }
}

/** The smallest WAL record to corrupt. From this size on, its middle byte is in the payload and not in the header. */
const MIN_RECORD_BYTES = 64;

/** Corrupts a record a quarter of the way into the WAL, so that etcd cannot mistake the damage for a torn write. */
async function corruptWalRecord(node: ClusterNode, withinBytes: number): Promise<void> {
  const file = logSegmentsOf(node).at(-1);
  if (file === undefined) throw new DrillError("harness", "fault", `${node.name} has no write-ahead log`);

  const content = await readMemberFile(node, file);
  const records = walRecordsOf(content);
  const endOffset = (entry: WalRecordPosition | undefined): number =>
    entry === undefined ? 0 : entry.offset + entry.bytes;
  const firstQuarterEnd = endOffset(records.at(-1)) / 4;

  const record = records.findLast(
    (candidate) =>
      candidate.bytes >= MIN_RECORD_BYTES && endOffset(candidate) <= Math.min(firstQuarterEnd, withinBytes),
  );
  if (record === undefined) {
    throw new DrillError("harness", "fault", `${file} has no closed record that could be damaged`);
  }

  await flipBitAt(node, file, content, record.offset + Math.floor(record.bytes / 2));
}

interface FilesBeforeDamage {
  readonly databaseBytes: number;
  readonly walPaths: readonly string[];
  /** A hash of the first half of the last WAL segment's data. etcd never rewrites that part. */
  readonly walPrefix: { readonly path: string; readonly bytes: number; readonly hash: string | null };
}

async function readFileBaseline(node: ClusterNode): Promise<FilesBeforeDamage> {
  const walPaths = logSegmentsOf(node);
  const path = walPaths.at(-1) ?? "";
  const lastSegment = path === "" ? Buffer.alloc(0) : await readMemberFile(node, path);
  const bytes = Math.floor(usedLength(lastSegment) / 2);

  return {
    databaseBytes: node.machine.disk.stat(databaseFileOf(node)).sizeBytes,
    walPaths,
    walPrefix: { path, bytes, hash: await hashFilePrefix(node, path, bytes) },
  };
}

/** Hashes a prefix of the file. Null if the file is shorter. */
async function hashFilePrefix(node: ClusterNode, path: string, bytes: number): Promise<string | null> {
  const content = await readMemberFile(node, path).catch(() => null);
  return content === null || content.length < bytes ? null : hash("sha256", content.subarray(0, bytes));
}

/** How long to wait for the restarted member to serve, which takes 1 to 3 s. */
const READY_TIMEOUT_MS = 4000;

function canaryProbe(probe: (canary: CanaryValue, context: ProbeContext) => Promise<Observation>): Probe<DamageTarget> {
  return async ({ canary }, context) => {
    if (canary === null) return { seen: null, detail: "no value was planted" };

    return eventually(context, READY_TIMEOUT_MS, async () => probe(canary, context));
  };
}
