/** Damages the files of a stopped dqlite member, and detects that damage. */
import { join } from "node:path";
import { DrillError } from "../../../../core/index.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import type { Observation } from "../../fault.ts";
import { flipBitAt, readMemberFile, usedLength } from "../member-files.ts";

export const FILE_SYMPTOMS = {
  byte: { name: "has-other-content", label: "other content" },
  missing: { name: "is-gone", label: "gone" },
  truncated: { name: "is-shorter", label: "shorter" },
} as const;

/** The file to corrupt (dqlite src/raft/uv.h). `closed-segment` is the second-newest closed one. */
export type DamageableFile = "closed-segment" | "last-closed-segment" | "open-segment" | "snapshot" | "metadata";

/** A file and its damage: one changed byte, deletion, or truncation by half. */
export type StoreDamage =
  | `${Exclude<DamageableFile, "metadata">}-${"byte" | "missing" | "truncated"}`
  | "metadata-missing";

const LOG_FILES = ["closed-segment", "last-closed-segment", "open-segment", "snapshot"];

/** Every StoreDamage. */
export const STORE_DAMAGES = [
  ...LOG_FILES.flatMap((file) => Object.keys(FILE_SYMPTOMS).map((how) => `${file}-${how}`)),
  "metadata-missing",
];

const CLOSED_SEGMENT_NAME = /^\d{16,20}-\d{16,20}$/;

const STORE_FILE_KINDS: Readonly<Record<DamageableFile, { readonly names: RegExp; readonly label: string }>> = {
  "closed-segment": { names: CLOSED_SEGMENT_NAME, label: "a closed segment of its log that is not the last one" },
  "last-closed-segment": { names: CLOSED_SEGMENT_NAME, label: "the last closed segment of its log" },
  "open-segment": { names: /^open-\d+$/, label: "the segment that its log was written to last" },
  snapshot: { names: /^snapshot-\d+-\d+-\d+$/, label: "its newest snapshot" },
  metadata: { names: /^metadata[12]$/, label: "the two files with its term and vote" },
};

/** A StoreDamage, split into the file and the kind of damage. */
export interface ParsedDamage {
  readonly file: DamageableFile;
  readonly how: "byte" | "missing" | "truncated";
}

/** Splits a StoreDamage into file and kind of damage. */
export function parseDamage(damage: StoreDamage): ParsedDamage {
  const dashIndex = damage.lastIndexOf("-");
  return {
    file: damage.slice(0, dashIndex) as DamageableFile,
    how: damage.slice(dashIndex + 1) as ParsedDamage["how"],
  };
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
export function storeFilesOf(node: ClusterNode, file: DamageableFile): readonly string[] {
  const names = node.machine.disk.list(node.dataDir).filter((name) => STORE_FILE_KINDS[file].names.test(name));
  return names.toSorted(compareStoreFiles);
}

/** Orders the names of one kind of file, oldest first. */
export function compareStoreFiles(a: string, b: string): number {
  return a.localeCompare(b, "en", { numeric: true });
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
    if (how === "truncated") {
      await node.machine.disk.truncate(path, midpoint);
    } else if (how === "byte") {
      await flipBitAt(node, path, content, midpoint);
    } else {
      await node.machine.disk.remove(path);
    }

    // A snapshot consists of a data file and a .meta file.
    if (how === "missing" && file === "snapshot") await node.machine.disk.remove(`${path}.meta`);
  }
}

/** The size of an open segment's header, which holds only the format version. */
const SEGMENT_HEADER_BYTES = 8;

async function fileToDamage(file: DamageableFile, node: ClusterNode): Promise<string | undefined> {
  const names = storeFilesOf(node, file);
  if (file !== "open-segment") return names.at(file === "closed-segment" ? -2 : -1);

  // Find the last open segment with data. dqlite preallocates empty ones after it.
  for (const name of names.toReversed()) {
    if (usedLength(await readMemberFile(node, join(node.dataDir, name))) > SEGMENT_HEADER_BYTES) return name;
  }

  return undefined;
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
    takeBaseline: async () => {
      baseline = await readStoreFiles();
    },
    observe: async () => {
      // A running member changes its own files, so two reads of them could differ without any damage.
      if (baseline === undefined) return { seen: false, detail: "no damage yet: the member has not been stopped" };

      const currentFiles = await readStoreFiles();
      const damaged = [...baseline].flatMap(([name, original]) =>
        classifyChange(original, currentFiles.get(name)) === how ? [name] : [],
      );

      const ofTotal = `of ${baseline.size} (${[...baseline.keys()].join(", ")})`;

      return {
        seen: damaged.length > 0,
        detail: `${damaged.join(", ") || "none"} ${ofTotal}: ${FILE_SYMPTOMS[how].label}`,
      };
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
