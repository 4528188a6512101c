/** Reads the applied index and revision from etcd's database (server/storage/schema/bucket.go, cindex.go; mvcc/revision.go). */
import { fnv1a64 } from "../checksums.ts";
import { check, type Inspector, type ViewedFile } from "../folder-view.ts";
import type { EtcdBackendState } from "../report.ts";

/** Reads the state of etcd's bbolt database. Returns null if the database is too damaged to read its bucket `meta`. */
export function readBackend(folder: Inspector, file: ViewedFile, onKey?: KeyValueVisitor): EtcdBackendState | null {
  let clusterVersion: string | null = null;
  const meta = new Map<string, Buffer>();
  let revision: bigint | null = null;
  let hasInvalidKey = false;
  const visit: KeyValueVisitor = (bucket, key, value) => {
    onKey?.(bucket, key, value);
    if (bucket === "cluster" && String(key) === "clusterVersion") {
      clusterVersion = /^\d+\.\d+/.exec(String(value))?.[0] ?? null;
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
  const decodeUint64 = (value?: Buffer): bigint | null => (value?.length === 8 ? value.readBigUInt64BE(0) : null);
  return {
    appliedIndex: decodeUint64(meta.get("consistent_index")),
    appliedTerm: decodeUint64(meta.get("term")),
    revision,
    storageVersion: meta.get("storageVersion")?.toString() ?? null,
    clusterVersion,
  };
}

/** Says why this version of etcd does not start on data that a cluster of `clusterVersion` wrote. Null if it does. */
export function versionProblem(clusterVersion: string | null, etcdVersion: string | undefined): string | null {
  if (clusterVersion === null || etcdVersion === undefined) return null;
  if (clusterVersion.localeCompare(etcdVersion, "en", { numeric: true }) <= 0) return null;
  return `was written by etcd ${clusterVersion}, and etcd ${etcdVersion} does not start on it. Use ${clusterVersion} or later`;
}

/** Receives each key and value, bucket by bucket and in key order. */
type KeyValueVisitor = (bucket: string, key: Buffer, value: Buffer) => void;

/** The size of a page header, of a page element and of a bucket header (bbolt internal/common/page.go). */
const HEADER_BYTES = 16;
const BRANCH_PAGE = 1;
const LEAF_PAGE = 2;
const BUCKET_FLAG = 1;
/** A branch has at least two children, so no sound tree is this deep. A deeper one could overflow the stack. */
const MAX_TREE_DEPTH = 64;

/** Walks a bbolt database from the newer of its two meta pages, and calls `visit` for every key. */
function walkBoltDatabase(folder: Inspector, { name, sizeBytes }: ViewedFile, visit: KeyValueVisitor): void {
  const meta = readNewerMetaPage(folder, name);
  if (meta === undefined) return;
  const { pageBytes, pageCount } = meta;
  if (sizeBytes < Number(pageCount) * pageBytes) {
    folder.report("damage", name, `is truncated: ${pageCount} pages of ${pageBytes} bytes are in use`, sizeBytes);
  }
  // One byte a page. A set would take 50.
  const visitedPages = new Uint8Array(
    Math.min(Number(pageCount), Math.ceil(sizeBytes / Math.max(pageBytes, HEADER_BYTES)) + 1),
  );
  const walkPage = (bucket: string, id: bigint, depth: number): void => {
    const atByte = Number(id) * pageBytes;
    const checkAndWalkPage = (): void => {
      check(id >= 2n && id < pageCount, `page ${id} is out of range`);
      check(depth <= MAX_TREE_DEPTH, `page ${id} lies below more than ${MAX_TREE_DEPTH} others`);
      check(visitedPages[Number(id)] !== 1, `page ${id} is used twice`);
      visitedPages[Number(id)] = 1;
      const header = folder.view.read(name, atByte, pageBytes);
      check(header.length >= HEADER_BYTES, `page ${id} is past the end of the file`);
      const [storedId, pages] = [header.readBigUInt64LE(0), 1 + header.readUInt32LE(12)];
      check(storedId === id, `page ${id} has the id ${storedId}`);
      check(id + BigInt(pages) <= pageCount, `page ${id} covers ${pages} pages, more than are in use`);
      walkElements(
        bucket,
        pages === 1 ? header : folder.view.read(name, atByte, pages * pageBytes),
        `page ${id}`,
        depth,
      );
    };
    folder.parse(name, checkAndWalkPage, id < pageCount ? atByte : null);
  };
  const walkElements = (bucket: string, page: Buffer, pageLabel: string, depth: number): void => {
    for (const { child, isBucket, key, value } of parsePageElements(page, pageLabel)) {
      check(
        !isBucket || (bucket === "" && key.length > 0),
        `${pageLabel} has a nested or unnamed bucket, unlike etcd's`,
      );
      if (child !== null) walkPage(bucket, child, depth + 1);
      else if (isBucket) folder.parse(name, () => walkBucket(String(key), value));
      else visit(bucket, key, value);
    }
  };
  // A bucket's value starts with its root page number. 0 means that the bucket's only page is stored inline.
  const walkBucket = (bucket: string, value: Buffer): void => {
    check(value.length >= HEADER_BYTES, "a bucket has no root");
    const root = value.readBigUInt64LE(0);
    if (root === 0n) walkElements(bucket, value.subarray(HEADER_BYTES), "the inline page of a bucket", 0);
    else walkPage(bucket, root, 0);
  };
  walkPage("", meta.rootPage, 0);
}

/** Parses a page's elements. Each holds its key's offset and length; a leaf element also has flags and a value length. */
function parsePageElements(page: Buffer, pageLabel: string) {
  check(page.length >= HEADER_BYTES, `${pageLabel} is truncated`);
  const [type, elementCount] = [page.readUInt16LE(8), page.readUInt16LE(10)];
  check(
    type === BRANCH_PAGE || type === LEAF_PAGE,
    `${pageLabel} has the flags ${type}, and is neither branch nor leaf`,
  );
  check((elementCount + 1) * HEADER_BYTES <= page.length, `${pageLabel} has ${elementCount} keys, more than fit`);
  let previousKey: Buffer | undefined;
  return Array.from({ length: elementCount }, (_, index) => {
    const elementOffset = (index + 1) * HEADER_BYTES;
    const words = [0, 4, 8, 12].map((offset) => page.readUInt32LE(elementOffset + offset));
    const [flags = 0, offset = 0, keyBytes = 0, valueBytes = 0] = type === LEAF_PAGE ? words : [0, words[0], words[1]];
    const valueOffset = elementOffset + offset + keyBytes;
    check(
      flags <= BUCKET_FLAG && valueOffset + valueBytes <= page.length,
      `${pageLabel}: key ${index + 1} is out of bounds`,
    );
    const key = page.subarray(elementOffset + offset, valueOffset);
    check(previousKey === undefined || previousKey.compare(key) < 0, `${pageLabel}: key ${index + 1} is out of order`);
    previousKey = key;
    const child = type === BRANCH_PAGE ? page.readBigUInt64LE(elementOffset + 8) : null;
    return { key, value: page.subarray(valueOffset, valueOffset + valueBytes), isBucket: flags === BUCKET_FLAG, child };
  });
}

/** bbolt tries these page sizes when the first meta page is corrupt (db.go, getPageSize). */
const PAGE_SIZES = [4096, 8192, 16_384, 32_768, 65_536, 1024, 2048];
const BBOLT_MAGIC = 0xed0cdaed;
const META_RECORD_BYTES = 64;

function readNewerMetaPage(folder: Inspector, file: string) {
  const metaPageAt = (byte: number) => parseMetaPage(folder.view.read(file, byte + HEADER_BYTES, META_RECORD_BYTES));
  const firstMetaOrError = metaPageAt(0);
  const candidates = (typeof firstMetaOrError === "string" ? PAGE_SIZES : [firstMetaOrError.pageBytes]).map(metaPageAt);
  const metaPages = [firstMetaOrError, candidates.find((candidate) => typeof candidate !== "string") ?? candidates[0]];
  const validPages = metaPages.filter((candidate) => typeof candidate === "object");
  for (const [page, error] of metaPages.entries()) {
    if (typeof error !== "string") continue;
    if (validPages.length === 0) folder.report("damage", file, `meta page ${page} ${error}; etcd does not start`);
    else folder.report("cannot-tell", file, `meta page ${page} ${error}: a torn write, or damage. etcd uses the other`);
  }
  return validPages.sort((a, b) => Number(b.transaction - a.transaction))[0];
}

function parseMetaPage(meta: Buffer) {
  if (meta.length < META_RECORD_BYTES) return "is truncated";
  if (meta.readUInt32LE(0) !== BBOLT_MAGIC) return "has the wrong magic number";
  if (meta.readUInt32LE(4) !== 2) return `has the unknown version ${meta.readUInt32LE(4)}`;
  if (fnv1a64(meta.subarray(0, 56)) !== meta.readBigUInt64LE(56)) return "has a checksum mismatch";
  return {
    pageBytes: meta.readUInt32LE(8),
    rootPage: meta.readBigUInt64LE(16),
    pageCount: meta.readBigUInt64LE(40),
    transaction: meta.readBigUInt64LE(48),
  };
}
