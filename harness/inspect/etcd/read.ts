/** Reads an etcd data folder (`--data-dir`, or its `member` folder). */
import { crc32c } from "../checksums.ts";
import { wholeFile, type FolderView, type ViewedFile } from "../folder-view.ts";
import {
  joined,
  lastOf,
  reachOf,
  type Finding,
  type Position,
  type StoredLog,
  type StoredSnapshot,
  type StoreReport,
  type Unchecked,
} from "../report.ts";
import { readBackend, type ReadBackend } from "./backend.ts";
import { readMessage } from "./wal-frame.ts";
import { runsOf, type WalLog } from "./wal-log.ts";
import { readWal } from "./wal.ts";

/** Reports damage as findings instead of throwing. */
export function readEtcd(view: FolderView): StoreReport {
  const member = view.files.some(({ name }) => name.startsWith("member/")) ? "member/" : "";
  const wal = readWal(view, `${member}wal/`);
  const snapFiles = readSnapFiles(view, `${member}snap/`);
  const usable = snapFiles.flatMap((one) => usableSnapshot(one, wal));
  const newest = usable.at(-1) ?? null;
  const base = newest?.position ?? { term: 0n, index: 0n };
  const log = joined(runsOf(wal));
  const { last, beyond } = wal.runs.length === 0 && newest === null ? { last: null, beyond: null } : reachOf(base, log);
  const read = readDatabase(view, `${member}snap/db`);
  return {
    folder: view.path,
    store: "etcd",
    identity: { clusterId: wal.clusterId, memberId: wal.memberId, address: null },
    servers: [],
    currentTerm: wal.term === 0n ? null : wal.term,
    last,
    lastIn:
      last === null ? null : (wal.runs.find((run) => lastOf(run)?.index === last.index)?.file ?? newest?.file ?? null),
    beyond,
    committedAtLeast: committed(wal, newest, read),
    reconfiguredAt: wal.forcedAt,
    snapshots: usable,
    log,
    backend: read.backend,
    findings: [
      ...missingWal(view, `${member}wal/`),
      ...wal.findings,
      ...snapFiles.flatMap(({ finding }) => finding ?? []),
      ...(wal.isCutAtStart ? [] : gap(base, log, last, beyond)),
      ...read.findings,
      ...backendFlaws(view, `${member}snap/`, read, newest?.position ?? null, last),
      ...forced(wal),
      ...setAside(view),
    ],
    unchecked: [...read.unchecked, ...uncheckedTypes(view, `${member}wal/`)],
    digests: new Map(),
  };
}

/** etcd loads only committed snapshots that the WAL lists (wal.go, ValidSnapshotEntries; snapshotter.go). */
function usableSnapshot({ file, position }: ReadSnapFile, wal: WalLog): readonly StoredSnapshot[] {
  const isOnRecord = wal.snapshots.some(({ term, index }) => term === position?.term && index === position.index);
  return position !== null && isOnRecord && position.index <= wal.committed ? [{ file, position }] : [];
}

function readDatabase(view: FolderView, name: string): ReadBackend {
  const file = view.files.find((one) => one.name === name);
  if (file !== undefined) return readBackend(view, file);
  const what = "is missing: without it etcd has no keys but those in the WAL";
  return { backend: null, findings: [{ kind: "damage", file: name, atByte: null, what }], unchecked: [] };
}

/** Applied entries and entries in a snapshot are committed. */
function committed(wal: WalLog, newest: StoredSnapshot | null, { backend }: ReadBackend): bigint | null {
  const known = [wal.committed, newest?.position.index ?? 0n, backend?.appliedIndex ?? 0n];
  const highest = known.reduce((a, b) => (a > b ? a : b));
  return highest === 0n ? null : highest;
}

function missingWal(view: FolderView, prefix: string): readonly Finding[] {
  if (view.files.some(({ name }) => name.startsWith(prefix) && name.endsWith(".wal"))) return [];
  const what =
    "there is no WAL here, which alone says how far the log went: lost, or elsewhere (--wal-dir). Inspect a folder in which member/wal is a link to it";
  return [{ kind: "damage", file: prefix, atByte: null, what }];
}

function gap(base: Position, log: StoredLog, last: Position | null, beyond: Position | null): readonly Finding[] {
  if (beyond === null) return [];
  const from = (last?.index ?? base.index) + 1n;
  const next = log.find(({ firstIndex }) => firstIndex > from);
  const what = `entries ${from} to ${(next?.firstIndex ?? from) - 1n} are missing: no snapshot that etcd would take covers them; it does not start`;
  return [{ kind: "damage", file: null, atByte: null, what }];
}

/** Checks the database against the log (etcd server/storage/backend.go, RecoverSnapshotBackend). */
function backendFlaws(
  view: FolderView,
  prefix: string,
  { backend }: ReadBackend,
  snapshot: Position | null,
  last: Position | null,
): readonly Finding[] {
  const applied = backend?.appliedIndex ?? null;
  if (applied === null) return [];
  const file = `${prefix}db`;
  if (last !== null && applied > last.index) {
    const what = `has applied entry ${applied}; the WAL ends with ${last.index}: the two are of different times, or the WAL has lost its end`;
    return [{ kind: "damage", file, atByte: null, what }];
  }
  if (snapshot === null || applied >= snapshot.index) return [];
  const sent = `${prefix}${snapshot.index.toString(16).padStart(16, "0")}.snap.db`;
  if (view.files.some(({ name }) => name === sent)) {
    return [
      {
        kind: "note",
        file: sent,
        atByte: null,
        what: "a leader sent this database and a crash came before it was taken; etcd takes it at its start",
      },
    ];
  }
  const what = `has applied ${applied}, and the snapshot is at ${snapshot.index}: it is older than the WAL needs; etcd does not start`;
  return [{ kind: "damage", file, atByte: null, what }];
}

function forced({ forcedAt }: WalLog): readonly Finding[] {
  if (forcedAt === null) return [];
  const what = `somebody started it as a cluster of its own (--force-new-cluster): from entry ${forcedAt} on it went its own way`;
  return [{ kind: "note", file: null, atByte: null, what }];
}

function setAside(view: FolderView): readonly Finding[] {
  const what = "etcd itself found this file broken and set it aside";
  return view.files
    .filter(({ name }) => name.endsWith(".snap.broken"))
    .map(({ name }) => ({ kind: "note", file: name, atByte: null, what }));
}

function uncheckedTypes(view: FolderView, prefix: string): readonly Unchecked[] {
  const what = "the type of a record has no checksum; records are held against each other instead";
  return view.files
    .filter(({ name }) => name.startsWith(prefix) && name.endsWith(".wal"))
    .map(({ name }) => ({ file: name, fromByte: 0, toByte: 0, what }));
}

const OUTER = { 1: "number", 2: "bytes" } as const;
const SNAPSHOT = { 1: "bytes", 2: "bytes" } as const;
const ABOUT = { 1: "bytes", 2: "number", 3: "number" } as const;

const NAME = /([0-9a-f]{16})-([0-9a-f]{16})\.snap$/;

interface ReadSnapFile {
  readonly file: string;
  readonly position: Position | null;
  readonly finding: Finding | null;
}

/** Oldest first: etcd sorts them by name. */
function readSnapFiles(view: FolderView, prefix: string): readonly ReadSnapFile[] {
  return view.files.flatMap((file) => {
    const match = file.name.startsWith(prefix) ? NAME.exec(file.name.slice(prefix.length)) : null;
    return match === null ? [] : [readSnapFile(view, file, BigInt(`0x${match[1]}`), BigInt(`0x${match[2]}`))];
  });
}

function readSnapFile(view: FolderView, file: ViewedFile, term: bigint, index: bigint): ReadSnapFile {
  const whole = wholeFile(view, file);
  if ("finding" in whole) return { file: file.name, position: null, finding: whole.finding };
  const flaw = flawOf(whole.bytes, term, index);
  if (flaw === undefined) return { file: file.name, position: { term, index }, finding: null };
  const what = `${flaw}; etcd renames it and starts from an older one`;
  return { file: file.name, position: null, finding: { kind: "damage", file: file.name, atByte: null, what } };
}

function flawOf(bytes: Buffer, term: bigint, index: bigint): string | undefined {
  if (bytes.length === 0) return "is empty";
  const outer = readMessage(bytes, OUTER);
  const data = outer?.bytes(2);
  if (outer === undefined || data === undefined) return "cannot be read";
  if (BigInt(crc32c(data)) !== outer.number(1)) return "its checksum does not fit";
  const about = readMessage(readMessage(data, SNAPSHOT)?.bytes(2) ?? Buffer.alloc(0), ABOUT);
  if (about === undefined) return "holds no snapshot that can be read";
  if (about.number(3) === term && about.number(2) === index) return undefined;
  return `holds the snapshot of term ${about.number(3)}, index ${about.number(2)}, which is not that of its name`;
}
