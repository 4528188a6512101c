/** Kills all dqlite members and corrupts one member's files, so the operator must work out which folder to trust. */
import { join } from "node:path";
import { z } from "zod";
import { DrillError, formatMs } from "../core/index.ts";
import { initialMembersOf, type ClusterNode } from "../store/index.ts";
import { FILLER_PREFIX, FILLER_SIZE, waitForPuts, writeFillerData } from "./client-writes.ts";
import { defineFault } from "./define-fault.ts";
import { CLUSTER_DOWN } from "./drill-defaults.ts";
import { faultType, TEMPORARY_SCHEMA, type Temporary } from "./fault-type.ts";
import type { FaultContext, Observation, SingleTarget } from "./fault.ts";
import { flipBitAt, readMemberFile, usedLength } from "./member-files.ts";
import { processesGone } from "./probes.ts";
import { injectionError, killAll, signalAll, startAll } from "./steps.ts";
import { chooseTarget, describeTargets, SINGLE_TARGET_SCHEMA, type ChosenTarget } from "./targets.ts";

export interface DamagedWhileDownOptions extends Temporary {
  /** The member to corrupt. */
  readonly targets: SingleTarget;
  readonly damage: StoreDamage;
  /**
   * If true, the fault keeps writing until copying another member's data folder over the damaged one would no longer
   * repair the damage. Only for closed segments and snapshots. Now and then dqlite's files never get there, and the run
   * is inconclusive. Default: false.
   */
  readonly survivesCopy?: boolean;
}

const SYMPTOMS = {
  byte: { name: "has-other-content", label: "other content" },
  missing: { name: "is-gone", label: "gone" },
  truncated: { name: "is-shorter", label: "shorter" },
} as const;

/**
 * Kills all members, corrupts one, and restarts them if `temporary` is set. Closed segments and snapshots need about
 * 10 s of bulk writes first. These disturb the clients, so they count as part of the fault and of the recovery time.
 */
export const damagedWhileDown = faultType(
  "damagedWhileDown",
  {
    requires: ["dqlite"],
    options: {
      targets: SINGLE_TARGET_SCHEMA,
      damage: z.enum([
        ...["closed-segment", "last-closed-segment", "open-segment", "snapshot"].flatMap((file) =>
          Object.keys(SYMPTOMS).map((how) => `${file}-${how}`),
        ),
        "metadata-missing",
      ]),
      survivesCopy: z.boolean().optional(),
      temporary: TEMPORARY_SCHEMA,
    },
  },
  (options: DamagedWhileDownOptions) => {
    const { damage, temporary = null, survivesCopy = false, targets } = options;
    const { file, how } = parseDamage(damage);
    // Closed segments and snapshots only exist after many writes, so those kinds of damage need bulk writes first.
    const needsBulkWrites = file !== "open-segment" && file !== "metadata";
    const copyNote = survivesCopy
      ? ", in a file that a copy of another member's would neither replace nor outrank"
      : "";
    const restartNote = temporary === null ? "" : `; after ${formatMs(temporary.forMs)} all are started`;
    return defineFault({
      id: `damaged-while-down-${damage}`,
      effect: `all members are killed, and on one (${describeTargets(targets)}) ${describeDamage(damage)}${copyNote}${restartNote}`,
      choose: (context) => {
        const selection = chooseTarget(targets, context);
        return {
          ...selection,
          nodes: initialMembersOf(context.cluster),
          files: fileDamageDetector(damage, selection.node),
        };
      },
      drillDefaults: CLUSTER_DOWN,
      blastRadius: ({ node, nodes }) => [
        ...nodes.map(({ name, process }) => `${name}: kills ${process}`),
        `${node.name}: damages its store (${describeDamage(damage)})`,
        ...(needsBulkWrites ? [`writes keys below ${FILLER_PREFIX}`] : []),
      ],
      inject: async (selection, context) => {
        const { files, node, nodes } = selection;
        if (survivesCopy) {
          await writeUntilCopyCannotRepair(file as MemberSpecificFile, selection, context);
        } else if (needsBulkWrites) {
          using writeCounter = context.countWrites();
          await writeFillerData(FILLER_SIZE.writes, nodes, context);
          await waitForPuts(MIN_WORKLOAD_WRITES, writeCounter, context.run);
        }
        await killAll(nodes);
        await files.takeBaseline();
        await damageStore(damage, node);
      },
      temporary,
      lift: async ({ nodes }) => startAll(nodes),
      symptoms: {
        "target-processes-are-gone": processesGone,
        [`${file}-${SYMPTOMS[how].name}`]: async ({ files }) => files.observe(),
      },
    });
  },
);

/** How many client writes to wait for after the fault's own bulk writes, so that the log ends with client data. */
const MIN_WORKLOAD_WRITES = 40;
/**
 * At a snapshot, the leader closes its segment one entry before the followers. That is the best chance for file names
 * that differ, and it lasts for one segment (about 290 writes). So the fault writes up to dqlite's first snapshot (1024
 * entries), then checks in small rounds. Later snapshots help less: once the leader takes one an entry late, all members
 * close the same segments from then on. A damaged snapshot must be the newest of all members', which is a matter of
 * chance at each snapshot. Seven were once too few; 250 rounds give 25.
 */
const ROUNDS = { firstWrites: 1024, laterWrites: 100, max: 250 } as const;

/** Writes data until a copy of a peer's data folder could no longer repair the damage. Leaves the members paused. */
async function writeUntilCopyCannotRepair(
  file: MemberSpecificFile,
  { node, nodes }: ChosenTarget,
  context: FaultContext,
): Promise<void> {
  const peers = nodes.filter((member) => member !== node);
  using writeCounter = context.countWrites();
  for (let round = 0; ; round++) {
    await writeFillerData(round === 0 ? ROUNDS.firstWrites : ROUNDS.laterWrites, nodes, context);
    let reason = await whyPeerCopyWouldRepair(file, node, peers);
    if (reason === null) {
      await waitForPuts(MIN_WORKLOAD_WRITES, writeCounter, context.run);
      // A running member could close a segment or take a snapshot between this check and its end.
      await signalAll(nodes, "SIGSTOP");
      reason = await whyPeerCopyWouldRepair(file, node, peers);
      if (reason === null) return;
      await signalAll(nodes, "SIGCONT");
    }
    if (round === ROUNDS.max) {
      throw injectionError(`${reason}, however much was written: a copy would repair the damage. Run the drill again`);
    }
  }
}

/** Detects damage by comparing a member's files with their earlier content (the baseline). */
interface FileDamageDetector {
  /** Reads the baseline. Call this after the member stops and before its files are damaged. */
  takeBaseline(): Promise<void>;
  observe(): Promise<Observation>;
}

/** Creates a detector for one kind of damage to a member's files. */
export function fileDamageDetector(damage: StoreDamage, node: ClusterNode): FileDamageDetector {
  const { file, how } = parseDamage(damage);
  const readStoreFiles = async (): Promise<ReadonlyMap<string, Buffer>> => {
    const files = new Map<string, Buffer>();
    for (const name of storeFilesOf(node, file)) files.set(name, await readMemberFile(node, join(node.dataDir, name)));
    return files;
  };
  let baseline: ReadonlyMap<string, Buffer> | undefined;
  return {
    takeBaseline: async () => void (baseline = await readStoreFiles()),
    observe: async () => {
      // Before the fault, no earlier content is saved yet, so compare two consecutive reads. They must show no damage.
      const originalFiles = baseline ?? (await readStoreFiles());
      const currentFiles = await readStoreFiles();
      const damaged = [...originalFiles].flatMap(([name, original]) =>
        classifyChange(original, currentFiles.get(name)) === how ? [name] : [],
      );
      const ofTotal = `of ${originalFiles.size} (${[...originalFiles.keys()].join(", ")})`;
      return { seen: damaged.length > 0, detail: `${damaged.join(", ") || "none"} ${ofTotal}: ${SYMPTOMS[how].label}` };
    },
  };
}

/** Classifies how a file changed, ignoring appended data. */
function classifyChange(original: Buffer, content: Buffer | undefined): ParsedDamage["how"] | null {
  if (content === undefined) return "missing";
  if (content.length !== original.length) return content.length < original.length ? "truncated" : null;
  const dataLength = usedLength(original);
  return content.subarray(0, dataLength).equals(original.subarray(0, dataLength)) ? null : "byte";
}

/** The file to corrupt (canonical/raft src/uv.h, docs/disk-format.rst). `closed-segment` is the second-newest closed one. */
export type StoreFile = "closed-segment" | "last-closed-segment" | "open-segment" | "snapshot" | "metadata";

/** A file and its damage: one changed byte, deletion, or truncation by half. */
export type StoreDamage = `${Exclude<StoreFile, "metadata">}-${"byte" | "missing" | "truncated"}` | "metadata-missing";

const CLOSED_SEGMENT_NAME = /^\d{16,20}-\d{16,20}$/;

const STORE_FILE_KINDS: Readonly<Record<StoreFile, { readonly names: RegExp; readonly label: string }>> = {
  "closed-segment": { names: CLOSED_SEGMENT_NAME, label: "a closed segment of its log that is not the last one" },
  "last-closed-segment": { names: CLOSED_SEGMENT_NAME, label: "the last closed segment of its log" },
  "open-segment": { names: /^open-\d+$/, label: "the segment that its log was written to last" },
  snapshot: { names: /^snapshot-\d+-\d+-\d+$/, label: "its newest snapshot" },
  metadata: { names: /^metadata[12]$/, label: "the two files with its term and vote" },
};

/** A StoreDamage, split into the file and the kind of damage. */
export interface ParsedDamage {
  readonly file: StoreFile;
  readonly how: "byte" | "missing" | "truncated";
}

/** Splits a StoreDamage into file and kind of damage. */
export function parseDamage(damage: StoreDamage): ParsedDamage {
  const dashIndex = damage.lastIndexOf("-");
  return { file: damage.slice(0, dashIndex) as StoreFile, how: damage.slice(dashIndex + 1) as ParsedDamage["how"] };
}

/** Describes the damage for the report. */
export function describeDamage(damage: StoreDamage): string {
  const { file, how } = parseDamage(damage);
  const { label } = STORE_FILE_KINDS[file];
  if (how === "byte") return `one byte in the middle of ${label} is changed`;
  if (how === "truncated") return `${label} is truncated by half`;
  return `${label} ${file === "metadata" ? "are" : "is"} gone`;
}

/** Lists the names of the member's files of the given kind, in numeric order (oldest first). */
function storeFilesOf(node: ClusterNode, file: StoreFile): readonly string[] {
  const names = node.machine.disk.list(node.dataDir).filter((name) => STORE_FILE_KINDS[file].names.test(name));
  return names.toSorted((a, b) => a.localeCompare(b, "en", { numeric: true }));
}

/**
 * Damages the files of a stopped member.
 * @throws DrillError `harness` if the member has no such file, or the file holds no data.
 */
export async function damageStore(damage: StoreDamage, node: ClusterNode): Promise<void> {
  const { file, how } = parseDamage(damage);
  const names = storeFilesOf(node, file);
  const targets = file === "metadata" ? names : [await fileToDamage(file, node)].filter((name) => name !== undefined);
  if (targets.length === 0) {
    const message = `${node.name} lacks ${STORE_FILE_KINDS[file].label}: its folder has ${names.length} such files`;
    throw new DrillError("harness", "fault", message);
  }
  for (const name of targets) {
    const path = join(node.dataDir, name);
    const content = await readMemberFile(node, path);
    const midpoint = Math.floor(usedLength(content) / 2);
    if (how === "truncated") await node.machine.disk.truncate(path, midpoint);
    else if (how === "byte") await flipBitAt(node, path, content, midpoint);
    else await node.machine.disk.remove(path);
    // A snapshot consists of a data file and a .meta file.
    if (how === "missing" && file === "snapshot") await node.machine.disk.remove(`${path}.meta`);
  }
}

/** The size of an open segment's header, which holds only the format version. */
const SEGMENT_HEADER_BYTES = 8;

async function fileToDamage(file: StoreFile, node: ClusterNode): Promise<string | undefined> {
  const names = storeFilesOf(node, file);
  if (file !== "open-segment") return names.at(file === "closed-segment" ? -2 : -1);
  // Find the last open segment with data. dqlite preallocates empty ones after it.
  for (const name of names.toReversed()) {
    if (usedLength(await readMemberFile(node, join(node.dataDir, name))) > SEGMENT_HEADER_BYTES) return name;
  }
  return undefined;
}

/** Files whose names can differ between members, so that copying a peer's folder may not overwrite them. */
export type MemberSpecificFile = Exclude<StoreFile, "open-segment" | "metadata">;

/**
 * Returns why copying a peer's data folder over the damaged member's would repair the file, or null if not. A
 * damaged segment is repaired if the copy has one of the same name, or if a newer snapshot makes it unnecessary. A
 * damaged snapshot is repaired if the copy has a newer one (canonical/raft src/uv_snapshot.c, uvSnapshotCompare).
 */
export async function whyPeerCopyWouldRepair(
  file: MemberSpecificFile,
  node: ClusterNode,
  otherMembers: readonly ClusterNode[],
): Promise<string | null> {
  const targetFile = await fileToDamage(file, node);
  if (targetFile === undefined) return `${node.name} has no ${file}`;
  const isSnapshot = file === "snapshot";
  const snapshot = await fileToDamage("snapshot", node);
  // Compare the segment's first index with the snapshot's last index, both taken from the file names.
  if (!isSnapshot && snapshot !== undefined && Number(targetFile.split("-")[0]) <= Number(snapshot.split("-")[2])) {
    return `${node.name}'s ${targetFile} begins before its ${snapshot}`;
  }
  for (const peer of otherMembers) {
    const names = storeFilesOf(peer, file);
    const peerFile = isSnapshot ? names.at(-1) : names.find((name) => name === targetFile);
    const isPeerOlder = isSnapshot && targetFile.localeCompare(peerFile ?? "", "en", { numeric: true }) > 0;
    if (peerFile !== undefined && !isPeerOlder) return `${node.name} has ${targetFile}, and ${peer.name} ${peerFile}`;
  }
  return null;
}
