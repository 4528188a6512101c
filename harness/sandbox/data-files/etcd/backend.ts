/** Reads the applied index and revision from etcd's database (server/storage/schema/bucket.go, cindex.go; mvcc/revision.go). */
import { minorOf, WHOLE_VERSION } from "../../../core/index.ts";
import type { Inspector, ViewedFile } from "../folder-view.ts";
import type { EtcdBackendState } from "../report.ts";
import { walkBoltDatabase, type KeyValueVisitor } from "./bolt.ts";

/** Reads the state of etcd's bbolt database. Returns null if the database is too damaged to read its bucket `meta`. */
export function readBackend(folder: Inspector, file: ViewedFile, onKey?: KeyValueVisitor): EtcdBackendState | null {
  let clusterVersion: string | null = null;
  const meta = new Map<string, Buffer>();
  let revision: bigint | null = null;
  let hasInvalidKey = false;

  const visit: KeyValueVisitor = (bucket, key, value) => {
    onKey?.(bucket, key, value);
    if (bucket === "cluster" && String(key) === "clusterVersion") {
      clusterVersion = WHOLE_VERSION.test(String(value)) ? minorOf(String(value)) : null;
    }
    if (bucket === "meta") meta.set(String(key), value);
    if (bucket !== "key") return;

    // A key is an 8-byte main revision, `_`, an 8-byte sub revision, and a final `t` if it is a tombstone.
    if ((key.length === 17 || key.length === 18) && key[8] === 0x5f) revision = key.readBigUInt64BE(0);
    else hasInvalidKey = true;
  };

  folder.parse(file.name, () => walkBoltDatabase(folder, file, visit));
  if (hasInvalidKey) folder.report("damage", file.name, "bucket key has an invalid revision");

  const description = "keys and values have no checksum; only the pages' structure and the two meta pages are checked";
  folder.unchecked.push({ file: file.name, fromByte: 0, toByte: file.sizeBytes, what: description });
  if (meta.size === 0 && folder.findings.some((finding) => finding.file === file.name)) return null;

  return {
    appliedIndex: decodeUint64(meta.get("consistent_index")),
    appliedTerm: decodeUint64(meta.get("term")),
    revision,
    storageVersion: meta.get("storageVersion")?.toString() ?? null,
    clusterVersion,
  };
}

function decodeUint64(value: Buffer | undefined): bigint | null {
  return value?.length === 8 ? value.readBigUInt64BE(0) : null;
}

/** From 3.7 on, etcd takes the last snapshot from the WAL, so removing .snap files changes nothing (etcd#21107). */
export function ignoresSnapFiles(version: string | null | undefined): boolean {
  return (version ?? "").localeCompare("3.7", "en", { numeric: true }) >= 0;
}

/** Says why this version of etcd does not start on data that a cluster of `clusterVersion` wrote. Null if it does. */
export function versionProblem(clusterVersion: string | null, etcdVersion: string | undefined): string | null {
  if (clusterVersion === null || etcdVersion === undefined) return null;
  if (clusterVersion.localeCompare(etcdVersion, "en", { numeric: true }) <= 0) return null;
  return `was written by etcd ${clusterVersion}, and etcd ${etcdVersion} does not start on it. Use ${clusterVersion} or later`;
}
