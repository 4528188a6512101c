/** The WAL folder of an etcd member as one log: its files `<sequence>-<first index>.wal` in order (etcd server/storage/wal/util.go). */
import { firstNonZero, wholeFile, type FolderView, type ViewedFile } from "../folder-view.ts";
import type { Finding } from "../report.ts";
import { CHECKSUM, continues, ENTRY, METADATA, readFrame, type ReadFrame, type WalRecord } from "./wal-frame.ts";
import { emptyWalLog, entryIndexOf, lastIndex, takeRecord, type WalLog } from "./wal-log.ts";
import { effectAtStart, hasZeroSector, type AtStart } from "./wal-start.ts";

/** etcd preallocates this size and truncates a file when it starts the next (wal.go, SegmentSizeBytes). */
const ALLOCATED_BYTES = 64_000_000;

const NAME = /([0-9a-f]{16})-([0-9a-f]{16})\.wal$/;

interface WalFile {
  readonly file: ViewedFile;
  readonly sequence: bigint;
  readonly firstIndex: bigint;
}

export function readWal(view: FolderView, prefix: string): WalLog {
  const files = view.files.flatMap((file): readonly WalFile[] => {
    const [, sequence = "", index = ""] =
      (file.name.startsWith(prefix) && NAME.exec(file.name.slice(prefix.length))) || [];
    return sequence === "" ? [] : [{ file, sequence: BigInt(`0x${sequence}`), firstIndex: BigInt(`0x${index}`) }];
  });
  const oldest = files[0]?.firstIndex ?? 0n;
  const log = emptyWalLog(oldest === 0n ? 0n : oldest - 1n);
  let checksum: number | null = files[0]?.sequence === 0n ? 0 : null;
  for (const [at, wal] of files.entries()) {
    const before = files[at - 1];
    if (before !== undefined && wal.sequence !== before.sequence + 1n) {
      log.findings.push(
        damage(wal.file, null, `file ${before.sequence + 1n} of the WAL is missing before it; etcd does not start`),
      );
      checksum = null;
    }
    const whole = wholeFile(view, wal.file);
    if ("finding" in whole) log.findings.push(whole.finding);
    const read = "finding" in whole ? null : readWalFile(whole.bytes, checksum, at === files.length - 1);
    if (read !== null) takeFile(log, wal, read, at === files.length - 1);
    const isLastBroken = read === null || read.end.kind === "broken";
    checksum = isLastBroken ? null : read.checksum;
    if (at === files.length - 1) log.findings.push(...flawsOfSize(view, wal.file));
  }
  if (log.committed > lastIndex(log)) {
    const what = `the state says that ${log.committed} is committed; the last entry is ${lastIndex(log)}`;
    log.findings.push({ kind: "damage", file: null, atByte: null, what });
  }
  return log;
}

function takeFile(
  log: WalLog,
  { file, firstIndex }: WalFile,
  { records, unnoticed, end }: ReadWalFile,
  isLast: boolean,
): void {
  const reached = lastIndex(log);
  if (firstIndex > reached + 1n) {
    log.findings.push(
      damage(
        file,
        null,
        `its name says that the log had reached ${firstIndex - 1n}; what is there before it ends with ${reached}`,
      ),
    );
  }
  if (records[0]?.type !== CHECKSUM || records[1]?.type !== METADATA) {
    log.findings.push(damage(file, 0, "does not begin with the checksum so far and the member, as each file does"));
  }
  for (const record of records) takeRecord(log, record, file.name);
  for (const { atByte, because } of unnoticed) {
    const what = `in the record that begins here ${because}; etcd does not look at that, and reads on`;
    log.findings.push(damage(file, atByte, what));
  }
  if (end.kind === "clean") return;
  log.findings.push(endFinding(file, end, isLast));
  log.isCutAtStart = end.atStart !== "refused";
  // Read past the damage to learn how far the log went.
  for (const record of end.behind) takeRecord(log, record, file.name);
}

function endFinding(file: ViewedFile, end: BrokenEnd, isLast: boolean): Finding {
  const where = `the record that begins here is not whole (${end.because})`;
  const isCutShort = end.because.startsWith("the file ends");
  if (isLast && end.behind.length === 0 && (end.isTorn || isCutShort)) {
    const what = `${where}: a write that a crash cut off (then nobody was promised it), or damage at the end. ${describeStartup(end)}`;
    return { kind: "cannot-tell", file: file.name, atByte: end.atByte, what };
  }
  const follows = end.behind.length === 0 ? "" : `, and ${end.behind.length} whole records follow`;
  if (isLast && end.isTorn && end.because.startsWith("zeros")) {
    const what = `${where}${follows}: a hole that a crash of the machine left, or damage. ${describeStartup(end)}`;
    return { kind: "cannot-tell", file: file.name, atByte: end.atByte, what };
  }
  return damage(file, end.atByte, `${where}${follows}. ${describeStartup(end)}`);
}

type BrokenEnd = Extract<ReadWalFile["end"], { readonly kind: "broken" }>;

function describeStartup({ atStart, behind }: BrokenEnd): string {
  const last = behind.findLast(({ type }) => type === ENTRY);
  const loses = last === undefined ? "" : `, and drops all up to entry ${entryIndexOf(last)} with it, without an error`;
  switch (atStart) {
    case "cut-off":
      return `etcd takes it for an unfinished write, cuts the file off here at its start${loses}`;
    case "end":
      return `etcd takes it for the end, writes zeros over all that follows at its start${loses}`;
    case "runs-out":
      return `etcd 3.7 does not start; 3.5 and 3.6 cut the file off here${loses}`;
    case "refused":
      return "etcd does not start";
  }
}

function flawsOfSize(view: FolderView, file: ViewedFile): readonly Finding[] {
  if (file.sizeBytes >= ALLOCATED_BYTES) return [];
  const isRepaired = view.files.some(({ name }) => name === `${file.name}.broken`);
  if (isRepaired) {
    return [
      {
        kind: "note",
        file: file.name,
        atByte: null,
        what: "etcd itself has cut off a broken end here; what it was is in the file .broken",
      },
    ];
  }
  const what = `is ${file.sizeBytes} bytes long; etcd allocates ${ALLOCATED_BYTES}: cut short, or cut off by etcd at an earlier start`;
  return [{ kind: "cannot-tell", file: file.name, atByte: file.sizeBytes, what }];
}

function damage(file: ViewedFile, atByte: number | null, what: string): Finding {
  return { kind: "damage", file: file.name, atByte, what };
}

const ALIGNMENT_BYTES = 8;
const LENGTH_BYTES = 8;

export type WalEnd =
  | { readonly kind: "clean" }
  | {
      readonly kind: "broken";
      readonly atByte: number;
      readonly because: string;
      /** The record contains an all-zero sector, which etcd treats as a torn write. */
      readonly isTorn: boolean;
      readonly atStart: Exclude<AtStart["kind"], "taken">;
      /** Records after the damage whose checksums form a chain. */
      readonly behind: readonly WalRecord[];
    };

/** Damage that etcd ignores. */
export interface Unnoticed {
  readonly atByte: number;
  readonly because: string;
}

interface ReadWalFile {
  readonly records: readonly WalRecord[];
  readonly unnoticed: readonly Unnoticed[];
  readonly checksum: number;
  readonly end: WalEnd;
}

/** `before` is the previous file's last checksum; null for the first file. */
export function readWalFile(file: Buffer, before: number | null, isLast: boolean): ReadWalFile {
  const records: WalRecord[] = [];
  const unnoticed: Unnoticed[] = [];
  let checksum = before;
  let at = 0;
  for (;;) {
    const frame = readFrame(file, at);
    const flaw = flawOf(frame, checksum);
    const read = { records, unnoticed, checksum: checksum ?? 0 };
    if (frame === "end" && firstNonZero(file, at) === file.length) return { ...read, end: { kind: "clean" } };
    let record = frame;
    if (flaw !== undefined) {
      const etcds = effectAtStart(file, at, checksum ?? 0, isLast);
      if (etcds.kind !== "taken") return { ...read, end: broken(file, at, flaw, frame, etcds.kind) };
      unnoticed.push({ atByte: at, because: flaw });
      record = etcds.record;
    }
    if (typeof record === "string" || "because" in record) throw new TypeError("a record without a flaw is none");
    records.push(record);
    checksum = record.checksum;
    at = record.endByte;
  }
}

function flawOf(frame: ReadFrame, before: number | null): string | undefined {
  if (frame === "end") return "zeros stand where a record should";
  if ("because" in frame) return frame.because;
  return before === null || continues(frame, before) ? undefined : "its checksum does not fit";
}

function broken(
  file: Buffer,
  atByte: number,
  because: string,
  frame: ReadFrame,
  etcds: Exclude<AtStart["kind"], "taken">,
): WalEnd {
  // If only this record is bad, the next ones continue its stored checksum.
  const next = typeof frame === "string" || "because" in frame ? [] : chain(file, frame.endByte, frame.checksum);
  const behind = next.length > 0 ? next : anyChain(file, aligned(atByte) + ALIGNMENT_BYTES);
  const isTorn = hasZeroSector(file, Math.min(atByte + LENGTH_BYTES, file.length), claimedEnd(file, atByte));
  return { kind: "broken", atByte, because, isTorn, atStart: etcds, behind };
}

/** Needs two records or more, because a single checksum cannot be verified. */
function anyChain(file: Buffer, fromByte: number): readonly WalRecord[] {
  for (let at = fromByte; at < file.length;) {
    const frame = readFrame(file, at);
    const next = typeof frame === "object" && "type" in frame ? chain(file, frame.endByte, frame.checksum) : [];
    if (typeof frame === "object" && "type" in frame && next.length > 0) return [frame, ...next];
    // Skip zeros in one step: there can be 64 MB of them.
    at = frame === "end" ? aligned(firstNonZero(file, at)) : at + ALIGNMENT_BYTES;
  }
  return [];
}

function aligned(byte: number): number {
  return byte - (byte % ALIGNMENT_BYTES);
}

function chain(file: Buffer, fromByte: number, before: number): readonly WalRecord[] {
  const records: WalRecord[] = [];
  let [at, checksum] = [fromByte, before];
  for (;;) {
    const frame = readFrame(file, at);
    if (frame === "end" || "because" in frame || !continues(frame, checksum)) return records;
    records.push(frame);
    checksum = frame.checksum;
    at = frame.endByte;
  }
}

function claimedEnd(file: Buffer, atByte: number): number {
  if (atByte + LENGTH_BYTES > file.length) return file.length;
  const length = file.readBigUInt64LE(atByte) & 0x00ffffffffffffffn;
  if (length === 0n) return firstNonZero(file, atByte);
  const end = BigInt(atByte + LENGTH_BYTES) + length;
  return end > file.length ? file.length : Number(end);
}
