/** Reads the data directories of dqlite and etcd offline and finds the freshest. Imports no other part of Drillbook. */
import { readDqlite } from "./dqlite/read.ts";
import { readEtcd } from "./etcd/read.ts";
import type { FolderView } from "./folder-view.ts";
import type { StoreKind, StoreReport } from "./report.ts";

export { compareStores, type FolderComparison, type Loss } from "./compare.ts";
export { highestIndexInFileNames } from "./dqlite/read.ts";
export { splitClosedSegment } from "./dqlite/segments.ts";
export { versionProblem } from "./etcd/backend.ts";
export { readBackup, type BackupContents } from "./etcd/backup.ts";
export type { FolderView } from "./folder-view.ts";
export { isDamaged, type InspectionFinding, type StoreReport } from "./report.ts";

const FILE_NAME_PATTERNS = {
  dqlite: [/^metadata[12]$/, /^open-\d+$/, /^\d{16,20}-\d{16,20}$/, /^snapshot-\d+-\d+-\d+(\.meta)?$/],
  etcd: [
    /^(member\/)?wal\/[0-9a-f]{16}-[0-9a-f]{16}\.wal$/,
    /^(member\/)?snap\/[0-9a-f]{16}-[0-9a-f]{16}\.snap$/,
    /^(member\/)?snap\/db$/,
  ],
};

/** Detects from the file names whether a folder holds data of dqlite, etcd or both. */
export function detectStoreKinds(names: readonly string[]): readonly StoreKind[] {
  const hasFile = (pattern: RegExp): boolean => names.some((name) => pattern.test(name));
  return (["dqlite", "etcd"] as const).filter((store) => FILE_NAME_PATTERNS[store].some(hasFile));
}

/** Reads a data directory. Damage is listed in the report's findings instead of being thrown. */
export function inspectStore(view: FolderView, store: StoreKind): StoreReport {
  return store === "dqlite" ? readDqlite(view) : readEtcd(view);
}
