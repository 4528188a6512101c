/**
 * etcd's database file, as far as it says how fresh it is: `consistent_index` and `term` (8 bytes each, big-endian) and `storageVersion` in
 * bucket `meta`, and the last key of bucket `key`, which begins with its revision (etcd server/storage/schema/bucket.go, cindex.go;
 * server/storage/mvcc/revision.go).
 */
import { fnv1a64 } from "../checksums.ts";
import { unreadable, type FolderView, type ViewedFile } from "../folder-view.ts";
import type { Backend, Finding, Unchecked } from "../report.ts";

/** 8 bytes revision, `_`, 8 bytes place within it, and perhaps `t` for a deletion. */
const REVISION_KEY_BYTES: ReadonlySet<number> = new Set([17, 18]);

export interface ReadBackend {
  /** Null if the root page is unreadable. */
  readonly backend: Backend | null;
  readonly findings: readonly Finding[];
  readonly unchecked: readonly Unchecked[];
}

export function readBackend(view: FolderView, file: ViewedFile): ReadBackend {
  const meta = new Map<string, Buffer>();
  let revision: bigint | null = null;
  const strange: Finding[] = [];
  const findings = walkBolt(view, file, (bucket, key, value) => {
    if (bucket === "meta") meta.set(key.toString("utf8"), value);
    if (bucket !== "key") return;
    if (REVISION_KEY_BYTES.has(key.length) && key[8] === 0x5f) revision = key.readBigUInt64BE(0);
    else if (strange.length === 0)
      strange.push({
        kind: "damage",
        file: file.name,
        atByte: null,
        what: `bucket key has a key that is no revision (${key.toString("hex")})`,
      });
  });
  const what = "keys and values have no checksum; only the pages' structure and the two meta pages are checked";
  return {
    backend: meta.size === 0 && findings.length > 0 ? null : { ...said(meta), revision },
    findings: [...findings, ...strange],
    unchecked: [{ file: file.name, fromByte: 0, toByte: file.sizeBytes, what }],
  };
}

function said(meta: ReadonlyMap<string, Buffer>): Omit<Backend, "revision"> {
  const number = (name: string): bigint | null => {
    const value = meta.get(name);
    return value?.length === 8 ? value.readBigUInt64BE(0) : null;
  };
  return {
    appliedIndex: number("consistent_index"),
    appliedTerm: number("term"),
    storageVersion: meta.get("storageVersion")?.toString("utf8") ?? null,
  };
}

/** bbolt tries these when the first meta page is corrupt (db.go, getPageSize). */
const PAGE_SIZES = [4096, 8192, 16_384, 32_768, 65_536, 1024, 2048];
const BUCKET_HEADER_BYTES = 16;

/** Called bucket by bucket, in key order. */
export type OnValue = (bucket: string, key: Buffer, value: Buffer) => void;

type OnDamage = (what: string, atByte: number | null) => void;

/** Visits every page that the newer meta page leads to. */
function walkBolt(view: FolderView, file: ViewedFile, onValue: OnValue): readonly Finding[] {
  const findings: Finding[] = [];
  const damaged: OnDamage = (what, atByte) => void findings.push({ kind: "damage", file: file.name, atByte, what });
  try {
    const meta = newerMeta(view, file, findings);
    if (meta === undefined) return findings;
    if (BigInt(file.sizeBytes) < meta.pagesEnd * BigInt(meta.pageBytes)) {
      damaged(
        `is ${file.sizeBytes} bytes long; ${meta.pagesEnd} pages of ${meta.pageBytes} are in use: cut short`,
        file.sizeBytes,
      );
    }
    new Walk(view, file, meta, onValue, damaged).bucket("", meta.rootPage);
  } catch (error) {
    findings.push(unreadable(error, file.name));
  }
  return findings;
}

function newerMeta(view: FolderView, file: ViewedFile, findings: Finding[]): BoltMeta | undefined {
  const first = readBoltMeta(view.read(file.name, 0, 80));
  const sizes = typeof first === "string" ? PAGE_SIZES : [first.pageBytes];
  const seconds = sizes.map((size) => readBoltMeta(view.read(file.name, size, 80)));
  const second = seconds.find((one) => typeof one !== "string") ?? seconds[0] ?? "is cut short";
  const whole = [first, second].filter((one) => typeof one !== "string");
  for (const [page, one] of [first, second].entries()) {
    if (typeof one !== "string") continue;
    const what =
      whole.length === 0
        ? `meta page ${page} ${one}; etcd does not start`
        : `meta page ${page} ${one}: a write that a crash cut off, or damage. The other one is whole, and is taken`;
    findings.push({ kind: whole.length === 0 ? "damage" : "cannot-tell", file: file.name, atByte: null, what });
  }
  return whole.toSorted((a, b) => (a.transaction < b.transaction ? 1 : -1))[0];
}

class Walk {
  readonly #view: FolderView;
  readonly #file: ViewedFile;
  readonly #meta: BoltMeta;
  readonly #onValue: OnValue;
  readonly #damaged: OnDamage;
  readonly #seen = new Set<bigint>();

  constructor(view: FolderView, file: ViewedFile, meta: BoltMeta, onValue: OnValue, damaged: OnDamage) {
    this.#view = view;
    this.#file = file;
    this.#meta = meta;
    this.#onValue = onValue;
    this.#damaged = damaged;
  }

  bucket(name: string, page: bigint): void {
    const atByte = Number(page) * this.#meta.pageBytes;
    const elements =
      page < 2n || page >= this.#meta.pagesEnd ? "is not one of those in use" : this.#elementsOf(page, atByte);
    if (typeof elements === "string")
      this.#damaged(`page ${page} ${elements}`, page < this.#meta.pagesEnd ? atByte : null);
    else this.#take(name, elements);
  }

  #elementsOf(page: bigint, atByte: number): readonly BoltElement[] | string {
    if (this.#seen.has(page)) return "is used twice";
    this.#seen.add(page);
    const header = this.#view.read(this.#file.name, atByte, 16);
    if (header.length < 16) return "is behind the end of the file";
    const claims = boltPageClaims(header);
    if (claims.page !== page) return `says that it is page ${claims.page}`;
    if (page + BigInt(claims.pages) > this.#meta.pagesEnd) return `covers ${claims.pages} pages, more than are in use`;
    return readBoltPage(this.#view.read(this.#file.name, atByte, claims.pages * this.#meta.pageBytes));
  }

  #take(name: string, elements: readonly BoltElement[]): void {
    for (const element of elements) {
      if (element.kind === "below") this.bucket(name, element.page);
      else if (!element.isBucket) this.#onValue(name, element.key, element.value);
      else this.#nested(element.key.toString("utf8"), element.value);
    }
  }

  /** A bucket's value is its root page and a sequence. Root 0 means that its only page follows inline. */
  #nested(name: string, value: Buffer): void {
    if (value.length < BUCKET_HEADER_BYTES) return this.#damaged(`bucket ${name} has no root`, null);
    const root = value.readBigUInt64LE(0);
    if (root !== 0n) return this.bucket(name, root);
    const elements = readBoltPage(value.subarray(BUCKET_HEADER_BYTES));
    if (typeof elements === "string") this.#damaged(`the page within bucket ${name} ${elements}`, null);
    else this.#take(name, elements);
  }
}

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const META_AT_BYTE = 16;
const META_BYTES = 64;

interface BoltMeta {
  readonly pageBytes: number;
  readonly rootPage: bigint;
  /** The high-water mark. */
  readonly pagesEnd: bigint;
  readonly transaction: bigint;
}

function readBoltMeta(page: Buffer): BoltMeta | string {
  if (page.length < META_AT_BYTE + META_BYTES) return "is cut short";
  if (page.readUInt32LE(META_AT_BYTE) !== MAGIC) return "is no bbolt meta page";
  if (page.readUInt32LE(META_AT_BYTE + 4) !== VERSION)
    return `has the unknown version ${page.readUInt32LE(META_AT_BYTE + 4)}`;
  const checked = page.subarray(META_AT_BYTE, META_AT_BYTE + META_BYTES - 8);
  if (fnv1a64(checked) !== page.readBigUInt64LE(META_AT_BYTE + META_BYTES - 8))
    return "has a checksum that does not fit";
  return {
    pageBytes: checked.readUInt32LE(8),
    rootPage: checked.readBigUInt64LE(16),
    pagesEnd: checked.readBigUInt64LE(40),
    transaction: checked.readBigUInt64LE(48),
  };
}

// One page of a bbolt file (bbolt internal/common/page.go). 16 bytes: its number, flags, count, how many pages more it covers. Then an
// element for each key, which says where its key is, counted from the element; in a leaf the value follows the key. No checksum.

const HEADER_BYTES = 16;
const ELEMENT_BYTES = 16;
const BRANCH = 1;
const LEAF = 2;
const IS_BUCKET = 1;

type BoltElement =
  | { readonly kind: "value"; readonly key: Buffer; readonly value: Buffer; readonly isBucket: boolean }
  | { readonly kind: "below"; readonly key: Buffer; readonly page: bigint };

function readBoltPage(page: Buffer): readonly BoltElement[] | string {
  if (page.length < HEADER_BYTES) return "is cut short";
  const [flags, count] = [page.readUInt16LE(8), page.readUInt16LE(10)];
  if (flags !== BRANCH && flags !== LEAF) return `has the flags ${flags}, and is neither branch nor leaf`;
  const elements: BoltElement[] = [];
  for (let at = HEADER_BYTES; at < HEADER_BYTES + count * ELEMENT_BYTES; at += ELEMENT_BYTES) {
    if (at + ELEMENT_BYTES > page.length) return `has ${count} keys, more than fit`;
    const element = flags === LEAF ? leafElement(page, at) : branchElement(page, at);
    const before = elements.at(-1);
    if (element === undefined) return `key ${elements.length + 1} of ${count} lies outside of it`;
    if (before !== undefined && Buffer.compare(before.key, element.key) >= 0)
      return `key ${elements.length + 1} of ${count} is out of order`;
    elements.push(element);
  }
  return elements;
}

function boltPageClaims(header: Buffer): { readonly page: bigint; readonly pages: number } {
  return { page: header.readBigUInt64LE(0), pages: 1 + header.readUInt32LE(12) };
}

function leafElement(page: Buffer, at: number): BoltElement | undefined {
  const flags = page.readUInt32LE(at);
  const [keyAt, keyBytes, valueBytes] = [
    at + page.readUInt32LE(at + 4),
    page.readUInt32LE(at + 8),
    page.readUInt32LE(at + 12),
  ];
  if (flags > IS_BUCKET || keyAt + keyBytes + valueBytes > page.length) return undefined;
  const valueAt = keyAt + keyBytes;
  return {
    kind: "value",
    key: page.subarray(keyAt, valueAt),
    value: page.subarray(valueAt, valueAt + valueBytes),
    isBucket: flags === IS_BUCKET,
  };
}

function branchElement(page: Buffer, at: number): BoltElement | undefined {
  const [keyAt, keyBytes] = [at + page.readUInt32LE(at), page.readUInt32LE(at + 4)];
  if (keyAt + keyBytes > page.length) return undefined;
  return { kind: "below", key: page.subarray(keyAt, keyAt + keyBytes), page: page.readBigUInt64LE(at + 8) };
}
