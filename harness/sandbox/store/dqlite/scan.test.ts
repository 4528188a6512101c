/** Reads a member's keys from a dump of its database. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { afterAll, describe, expect, test } from "vitest";
import { DQLITE_REPLIES, fakeDqliteNode } from "../../../../fixtures/fakes/cluster/dqlite-node.ts";
import { systemClock } from "../../../core/index.ts";
import type { StoredKey } from "../../../ledger/index.ts";
import type { ScanResult } from "../store.ts";
import { hashValue } from "../members.ts";
import { scanKeys, readLocal, type DumpTarget } from "./scan.ts";
import { encodeWord, parseDump, type WireMessage } from "./wire.ts";

const folder = mkdtempSync(join(tmpdir(), "drillbook-dqlite-held-"));
afterAll(() => rmSync(folder, { recursive: true }));

const MARKER = { key: "drillbook/marker/1", value: "run", revision: null };
const DUMP = 15;

/** Builds a member's dump: a database, and a WAL that holds its latest changes. */
function dumped(rows: Readonly<Record<string, string>>, isCheckpointed = false): WireMessage {
  const databaseFolder = mkdtempSync(join(folder, "made-"));
  const database = new DatabaseSync(join(databaseFolder, "demo"));
  database.exec("PRAGMA journal_mode = WAL; CREATE TABLE model (key TEXT, value TEXT, UNIQUE(key))");

  const insert = database.prepare("INSERT OR REPLACE INTO model(key, value) VALUES(?, ?)");
  for (const [key, value] of Object.entries(rows)) insert.run(key, value);
  if (isCheckpointed) database.exec("PRAGMA wal_checkpoint");

  const files = ["demo", "demo-wal"].map((name) => {
    const bytes = readFileSync(join(databaseFolder, name));
    return [name, Buffer.concat([bytes, Buffer.alloc((8 - (bytes.length % 8)) % 8)])] as const;
  });
  database.close();
  return DQLITE_REPLIES.dump(files);
}

async function readAllKeys(
  target: Omit<DumpTarget, "folder">,
  timeoutMs: number,
): Promise<{ readonly keys: readonly StoredKey[]; readonly end: ScanResult }> {
  const run = { clock: systemClock(), signal: new AbortController().signal };
  const parts = scanKeys({ ask: target.ask, folder }, { prefix: "w/", marker: MARKER, timeoutMs }, run);
  const keys: StoredKey[] = [];

  for (;;) {
    const part = await parts.next();
    if (part.done === true) return { keys, end: part.value };
    keys.push(...part.value);
  }
}

describe("reading a dump", () => {
  test("returns the keys under the prefix when the member has the marker", async () => {
    await using node = await fakeDqliteNode({
      [DUMP]: dumped({ "w/1": "old", "w/2": "b", "other/1": "c", [MARKER.key]: MARKER.value, "w/1 ": "d" }),
    });
    const { end, keys } = await readAllKeys(node, 5000);

    expect(keys.toSorted((a, b) => (a.key < b.key ? -1 : 1))).toEqual([
      { key: "w/1", valueHash: hashValue("old"), revision: null, version: null },
      { key: "w/1 ", valueHash: hashValue("d"), revision: null, version: null },
      { key: "w/2", valueHash: hashValue("b"), revision: null, version: null },
    ]);
    expect(end).toEqual({
      complete: true,
      reason: null,
      revision: null,
      markerValueHash: hashValue(MARKER.value),
      stateHash: null,
    });
    expect(readdirSync(folder).filter((name) => name.startsWith("dump-"))).toEqual([]);
  });

  test("waits for a marker that arrives late", async () => {
    const answers: Record<number, WireMessage> = { [DUMP]: dumped({ "w/1": "a" }) };
    await using node = await fakeDqliteNode(answers);
    const reading = readAllKeys(node, 20_000);
    setImmediate(() => (answers[DUMP] = dumped({ "w/1": "a", "w/2": "b", [MARKER.key]: MARKER.value })));
    expect((await reading).keys).toHaveLength(2);
  });

  test("returns no keys and is incomplete when the marker never arrives", async () => {
    await using node = await fakeDqliteNode({ [DUMP]: dumped({ "w/1": "a", [MARKER.key]: "of another pass" }) });
    expect(await readAllKeys(node, 250)).toEqual({
      keys: [],
      end: {
        complete: false,
        reason: "marker-missing",
        revision: null,
        markerValueHash: hashValue("of another pass"),
        stateHash: null,
      },
    });
  });

  test("is incomplete for an invalid dump or no answer", async () => {
    await using broken = await fakeDqliteNode({ [DUMP]: DQLITE_REPLIES.dump([["demo", Buffer.alloc(4096, 7)]]) });
    expect((await readAllKeys(broken, 150)).end).toMatchObject({
      complete: false,
      reason: "the dump is not a valid database",
    });

    await using silent = await fakeDqliteNode({});
    expect((await readAllKeys(silent, 150)).end).toMatchObject({
      complete: false,
      reason: "deadline",
      revision: null,
      markerValueHash: null,
    });
  });

  test("reports corruption from the member's error or from the dump itself", async () => {
    const { body, type } = DQLITE_REPLIES.failure(11n, "failed to dump database");
    const database = Buffer.from(parseDump(dumped({ "w/1": "a" }, true).body)?.[0]?.bytes ?? []).fill(7, 4096);
    for (const reply of [
      { type, body },
      { type, body: Buffer.concat([encodeWord(2n), body]) },
      DQLITE_REPLIES.dump([["demo", database]]),
    ]) {
      await using node = await fakeDqliteNode({ [DUMP]: reply });
      expect((await readAllKeys(node, 1000)).end).toMatchObject({ complete: false, reason: "database-corrupt" });
    }
  });

  test("finds a single key with readLocal", async () => {
    await using node = await fakeDqliteNode({ [DUMP]: dumped({ "w/1": "a" }) });
    const target = { ask: node.ask, folder };
    expect(await readLocal(target, "w/1", 5000)).toMatchObject({ outcome: "acknowledged", value: "a" });
    expect(await readLocal(target, "w/2", 5000)).toMatchObject({ outcome: "acknowledged", value: null });
  });
});
