import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { gunzipSync } from "node:zlib";
import fc from "fast-check";
import { afterAll, describe, expect, test } from "vitest";
import { healthyLedger } from "../../fixtures/builders/ledgers/build.ts";
import { samplesOf } from "../../fixtures/builders/ledgers/from-schema.ts";
import { fileHash, DrillError, tryOr } from "../core/index.ts";
import {
  appendToLedger,
  compressLedger,
  entriesOf,
  LEDGER_SCHEMA_VERSION,
  ledgerDigest,
  openLedger,
  readLedger,
  type LedgerEntry,
  type WriteBytes,
} from "./index.ts";
import { ENTRY_SCHEMAS } from "./entries.ts";

const folder = mkdtempSync(join(tmpdir(), "drillbook-ledger-"));
afterAll(() => rmSync(folder, { recursive: true }));
let files = 0;
const fresh = (): string => join(folder, `${files++}.ndjson`);

const healthy = healthyLedger();
const END: LedgerEntry = { kind: "end", atMs: 1 };

function write(entries: readonly LedgerEntry[] = healthy.entries): string {
  const path = fresh();
  using ledger = openLedger(path, healthy.header);
  for (const entry of entries) ledger.record(entry);
  return path;
}

async function refusal(path: string): Promise<DrillError> {
  const thrown: unknown = await readLedger(path).catch((error: unknown) => error);
  if (!(thrown instanceof DrillError)) throw new Error(`expected a DrillError, got ${String(thrown)}`);
  return thrown;
}

test("reads back every kind of entry", async () => {
  const awkwardText = "a\nb\u0000c \u{1f4a5}";
  const samples = Object.values(ENTRY_SCHEMAS).flatMap((schema) => samplesOf(schema, awkwardText) as LedgerEntry[]);
  const entries = [...healthy.entries, ...samples];

  const path = write(entries);
  expect(await readLedger(path)).toEqual({ ...healthy, entries });
  const kinds = new Set(
    readFileSync(path, "utf8")
      .trimEnd()
      .split("\n")
      .map((line) => (JSON.parse(line) as LedgerEntry).kind),
  );
  expect([...kinds].toSorted()).toEqual(["header", ...Object.keys(ENTRY_SCHEMAS)].toSorted());
});

describe("long lists", () => {
  const items = Array.from({ length: 30 }, (_, at) => ({ key: `k${at}`, valueHash: "h", revision: "1", version: "1" }));
  const page = { kind: "read-back", atMs: 1, pass: "after-restart", node: "n1", items } as const;

  test("shares one array between identical pages only", async () => {
    const diverged = items.map((item, at) => (at === 29 ? { ...item, valueHash: "x" } : item));
    const pages = [page, { ...page, node: "né" }, { ...page, items: diverged }];
    const read = entriesOf(await readLedger(write(pages)), "read-back");
    expect(read).toEqual(pages);
    expect(read[1]?.items).toBe(read[0]?.items);
  });

  test("rejects a time that overflows", async () => {
    const path = write([page]);
    appendFileSync(path, `${JSON.stringify(page).replace('"atMs":1', '"atMs":1e999')}\n`);
    await expect(readLedger(path)).rejects.toThrow("atMs");
  });

  test("reads a damaged page exactly as JSON.parse and the schema do", async () => {
    const line = JSON.stringify(page);
    const place = fc.oneof(fc.nat(120), fc.integer({ min: line.length - 20, max: line.length }));
    const bits = fc.constantFrom(...'{}[],:"\\-.0e é'.split(""), "", "null", ',"node":"n2"', ',"items":[]', "1e999");
    await fc.assert(
      fc.asyncProperty(place, fc.nat(3), bits, async (at, cut, put) => {
        const text = line.slice(0, at) + put + line.slice(at + cut);
        const path = write([page]);
        appendFileSync(path, `${text}\n`);
        const expected = tryOr(() => ENTRY_SCHEMAS["read-back"].parse(JSON.parse(text)), undefined);
        expect((await readLedger(path).catch(() => undefined))?.entries[1]).toEqual(expected);
      }),
      { numRuns: 300 },
    );
  });
});

test("refuses to overwrite a ledger", () => {
  const path = write();
  expect(() => openLedger(path, healthy.header)).toThrow(/cannot be written.*EEXIST/);
});

test("writes all entries on flush, and rejects entries after close", async () => {
  const path = fresh();
  const ledger = openLedger(path, healthy.header);
  expect((await readLedger(path)).entries).toEqual([]);
  ledger.record(END);
  ledger.flush();
  expect((await readLedger(path)).entries).toEqual([END]);
  ledger.close();
  ledger.close();
  expect(() => ledger.record(END)).toThrow(/after the ledger was closed/);
});

test("reports a digest that matches the file until it is changed", async () => {
  const path = fresh();
  const ledger = openLedger(path, healthy.header);
  for (const entry of healthy.entries) ledger.record(entry);
  ledger.close();
  expect(await fileHash(path)).toBe(ledger.digest());
  appendFileSync(path, " ");
  expect(await fileHash(path)).not.toBe(ledger.digest());
});

describe("compressLedger", () => {
  test("keeps the entries and the digest in a file that zcat reads", async () => {
    const path = write();
    const written = readFileSync(path);
    const ledger = await readLedger(path);
    const digest = await ledgerDigest(path);

    await compressLedger(path);
    expect(readdirSync(folder).filter((name) => name.startsWith(basename(path)))).toEqual([`${basename(path)}.gz`]);
    expect(gunzipSync(readFileSync(`${path}.gz`)).equals(written)).toBe(true);
    expect(await readLedger(path)).toEqual(ledger);
    expect(await ledgerDigest(path)).toBe(digest);
    expect(digest).toBe(await fileHash(write()));
  });

  test("keeps the plain file when compression fails", async () => {
    const path = write();
    mkdirSync(`${path}.gz`);
    await compressLedger(path);
    expect((await readLedger(path)).entries).toEqual(healthy.entries);
    expect(existsSync(`${path}.gz.part`)).toBe(false);
  });

  test("names the file when a compressed ledger is truncated", async () => {
    const path = write();
    await compressLedger(path);
    truncateSync(`${path}.gz`, 2000);
    expect(await refusal(path)).toMatchObject({ code: "environment", message: expect.stringContaining(path) });
  });
});

test("delivers each entry once and in order until a subscription is disposed", () => {
  using ledger = openLedger(fresh(), healthy.header);
  const heard: number[] = [];
  const listener = (entry: LedgerEntry): void => void heard.push(entry.atMs);
  ledger.record({ kind: "end", atMs: 0 });
  const first = ledger.subscribe(listener);
  const second = ledger.subscribe(listener);
  ledger.record({ kind: "end", atMs: 1 });
  first[Symbol.dispose]();
  ledger.record({ kind: "end", atMs: 2 });
  second[Symbol.dispose]();
  ledger.record({ kind: "end", atMs: 3 });
  expect(heard).toEqual([1, 1, 2]);
});

describe("a disk that fails", () => {
  /** Writes `room` bytes, then fails as a full disk does. */
  const fullAfter = (room: number): WriteBytes => {
    let left = room;
    return (descriptor, bytes, offset) => {
      if (left <= 0) throw new Error("ENOSPC: no space left on device");
      const written = writeSync(descriptor, bytes, offset, Math.min(left, bytes.length - offset, 7));
      left -= written;
      return written;
    };
  };

  test("makes record() throw `environment`, and leaves a readable ledger", async () => {
    const headerBytes = Buffer.byteLength(`${JSON.stringify(healthy.header)}\n`);
    await fc.assert(
      fc.asyncProperty(fc.integer({ min: 0, max: 3000 }), async (room) => {
        const path = fresh();
        const ledger = openLedger(path, healthy.header, { write: fullAfter(headerBytes + room) });
        const recorded: LedgerEntry[] = [];
        let thrown: unknown;
        for (const entry of healthy.entries.slice(0, 100)) {
          try {
            ledger.record(entry);
            recorded.push(entry);
            ledger.flush();
          } catch (error) {
            thrown ??= error;
          }
        }
        expect(thrown).toMatchObject({ code: "environment" });
        expect(() => ledger.flush()).toThrow(/ENOSPC/);
        expect(() => ledger.close()).toThrow(/ENOSPC/);
        const back = await readLedger(path);
        expect(back.entries).toEqual(recorded.slice(0, back.entries.length));
        // All but the one that failed.
        expect(back.entries.length).toBe(recorded.length - 1);
      }),
      { numRuns: 50 },
    );
  });

  test("makes openLedger throw when the header cannot be written", () => {
    expect(() => openLedger(fresh(), healthy.header, { write: fullAfter(10) })).toThrow(/ENOSPC/);
  });
});

describe("a writer that was killed", () => {
  test("leaves a ledger that can be read and appended to, wherever it is cut", async () => {
    const whole = write(healthy.entries.slice(0, 40));
    const bytes = readFileSync(whole);
    const headerEnd = bytes.indexOf("\n") + 1;
    await fc.assert(
      fc.asyncProperty(fc.integer({ min: headerEnd, max: bytes.length }), async (length) => {
        const path = fresh();
        writeFileSync(path, bytes);
        truncateSync(path, length);

        const cut = bytes.subarray(0, length);
        const lines = cut.toString("latin1").split("\n").length - 2;
        const torn = cut.at(-1) !== 0x0a;
        expect(await readLedger(path)).toEqual({
          header: healthy.header,
          entries: healthy.entries.slice(0, lines),
        });

        appendToLedger(path, END);
        const after = await readLedger(path);
        expect(after).toEqual({
          header: healthy.header,
          entries: [...healthy.entries.slice(0, lines), END],
        });
        if (torn) {
          expect(
            Buffer.concat([readFileSync(path), readFileSync(`${path}.torn`)]).includes(
              cut.subarray(cut.lastIndexOf("\n") + 1),
            ),
          ).toBe(true);
        }
      }),
      { numRuns: 100 },
    );
  });

  test("has its partial line set aside, even if it is longer than a chunk", async () => {
    const path = write([]);
    appendFileSync(path, `{"kind":"${"x".repeat(200_000)}`);
    appendToLedger(path, END);
    expect((await readLedger(path)).entries).toEqual([END]);
    expect(readFileSync(`${path}.torn`).length).toBe(200_009);
  });

  test("leaves no ledger when cut within the header", async () => {
    const path = write();
    truncateSync(path, 20);
    expect(await refusal(path)).toMatchObject({ code: "usage" });
  });
});

describe("readLedger", () => {
  const damaged: readonly (readonly [string, (line: string) => string, RegExp])[] = [
    ["a line that is not JSON", (line) => line.slice(0, 20), /:3: .*not JSON/],
    ["an unknown kind", () => '{"kind":"rumour","atMs":1}', /:3: .*kind "rumour" is not known/],
    ["a missing field", () => '{"kind":"end"}', /:3: .*atMs/],
    ["a field of the wrong type", () => '{"kind":"end","atMs":"1"}', /:3: .*atMs/],
    ["a number that is none", () => '{"kind":"end","atMs":null}', /:3: .*atMs/],
    ["an unknown field", () => '{"kind":"end","atMs":1,"more":1}', /:3: .*more/],
    ["an empty line", () => "", /:3: .*not JSON/],
    ["a revision as a number", () => '{"kind":"recovery-point","atMs":1,"revision":5,"reason":""}', /:3: .*revision/],
  ];
  test.each(damaged)("rejects a damaged line and names it: %s", async (_what, damage, message) => {
    const path = write();
    const lines = readFileSync(path, "utf8").split("\n");
    writeFileSync(path, lines.map((line, index) => (index === 2 ? damage(line) : line)).join("\n"));
    const error = await refusal(path);
    expect(error.message).toMatch(message);
    expect(error.message).toContain(path);
  });

  test.each([10, LEDGER_SCHEMA_VERSION + 1])("rejects schema version %d, and names the known ones", async (version) => {
    const path = write();
    writeFileSync(path, readFileSync(path, "utf8").replace(/"schemaVersion":\d+/, `"schemaVersion":${version}`));
    const error = await refusal(path);
    expect(error.code).toBe("usage");
    expect(error.message).toMatch(
      new RegExp(`:1: .*version ${version}.*reads versions 11 to ${LEDGER_SCHEMA_VERSION}`),
    );
  });

  test("rejects an unknown check", async () => {
    const path = write();
    writeFileSync(path, readFileSync(path, "utf8").replace('"id":"converged"', '"id":"convinced"'));
    expect((await refusal(path)).message).toMatch(/:1: .*checks/);
  });

  test("rejects a missing, empty or foreign file", async () => {
    expect(await refusal(fresh())).toMatchObject({ code: "environment" });
    for (const content of ["", "{}\n", '{"kind":"end","atMs":1}\n', "\u0000\u0001\n"]) {
      const path = fresh();
      writeFileSync(path, content);
      expect(await refusal(path)).toMatchObject({ code: "usage" });
    }
  });
});
