/**
 * `node put-worker.ts JSON`: sends puts to etcd, hashing and recording them as a drill does. Prints a PutReport.
 * Each connection sends its next put as soon as the previous one is answered, as in fixtures/data/k6/puts.js.
 */
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { HEADER } from "../../fixtures/builders/ledgers/header.ts";
import { openLedger, type OperationEntry } from "../../harness/ledger/index.ts";
import { hashValue } from "../../harness/sandbox/store/index.ts";
import { connectToN1 } from "./member-folder.ts";

export interface PutOptions {
  readonly folder: string;
  readonly connections: number;
  readonly durationMs: number;
  /** How many extra ledger entries to append, in bursts of 1,000. Default: none. */
  readonly extraEntryCount?: number;
}

export type PutReport = typeof report;

const { folder, connections, durationMs, extraEntryCount = 0 } = JSON.parse(process.argv[2] ?? "") as PutOptions;

using ledger = openLedger(join(folder, `ledger-${process.pid}.ndjson`), HEADER);
const report = { puts: 0, appended: 0, appendMs: 0, elapsedMs: 0 };
const clients = Array.from({ length: connections }, () => connectToN1(folder));

const startMs = performance.now();
const nowMs = (): number => performance.now() - startMs;
let nextId = 0;
let lastEntry: OperationEntry | undefined;

async function sendPuts(connection: ReturnType<typeof connectToN1>, index: number): Promise<void> {
  await using store = connection;
  const commonFields = { kind: "operation", op: "put", transaction: null, client: `c${index}`, node: "n1" } as const;
  while (nowMs() < durationMs) {
    const id = nextId++;
    const key = `drillbook/key/c${index}/${id}`;
    const value = `bench/${id}/`.padEnd(128, ".");

    const sentAtMs = nowMs();
    const { outcome, revision, reason } = await store.put(key, value);
    if (outcome !== "acknowledged") throw new Error(`a put was not acknowledged: ${reason}`);

    const atMs = nowMs();
    report.puts++;

    const valueHash = hashValue(value);
    lastEntry = {
      ...commonFields,
      atMs,
      id,
      key,
      valueHash,
      scheduledAtMs: sentAtMs,
      sentAtMs,
      outcome,
      revision,
      reason,
    };

    ledger.record(lastEntry);
  }
}

async function appendBursts(): Promise<void> {
  while (report.appended < extraEntryCount && nowMs() < durationMs) {
    const fromMs = nowMs();
    for (let entry = 0; entry < 1000 && lastEntry !== undefined; entry++) {
      ledger.record(lastEntry);
      report.appended++;
    }

    report.appendMs += nowMs() - fromMs;
    await setImmediate();
  }
}

await Promise.all([...clients.map(sendPuts), appendBursts()]);
console.log(JSON.stringify({ ...report, elapsedMs: nowMs() }));
