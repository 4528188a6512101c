/** Benchmarks on a real etcd: how fast the ledger appends, and the throughput of Drillbook's client against k6. */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { LAYOUT } from "../../harness/platforms/etcd/layout.ts";
import { resolvePrograms } from "../../harness/sandbox/programs/index.ts";
import { resultRow, measureRounds } from "./figures.ts";
import { connectToN1, CONFIG_FILE_FLAG, N1_CLIENT_URL, createMemberFolders } from "./member-folder.ts";
import type { PutOptions, PutReport } from "./put-worker.ts";

/** The number of connections, enough to saturate one etcd member on a small host. */
const CONNECTIONS = 16;
const WORKER_PATH = fileURLToPath(new URL("put-worker.ts", import.meta.url));
const K6_SCRIPT = fileURLToPath(new URL("../../fixtures/data/k6/puts.js", import.meta.url));

/** Measures how fast the ledger appends under load. */
export async function benchAppend(folder: string, rounds: number): Promise<readonly string[]> {
  await using _etcd = await startEtcd(folder);
  const { rate } = await measureRounds(rounds, async () => {
    const { appended, appendMs } = await runPutWorker({ folder, durationMs: 2000, extraEntryCount: 200_000 });
    return { rate: appended / (appendMs / 1000) };
  });

  return [resultRow("appending to the ledger while the workload runs", rate, "entries/s", { atLeast: 100_000 })];
}

/** Compares the throughput of Drillbook's etcd client with k6. The two take turns writing to the same member. */
export async function benchK6(folder: string, rounds: number): Promise<readonly string[]> {
  const [k6] = await resolvePrograms(["k6"], { progress: console.log });
  await using _etcd = await startEtcd(folder);
  const env = {
    ENDPOINT: N1_CLIENT_URL,
    CERT_FILE: join(folder, "n1", LAYOUT.clientCertificate),
    KEY_FILE: join(folder, "n1", LAYOUT.clientKey),
    SSL_CERT_FILE: join(folder, "n1", LAYOUT.authority),
    CONNECTIONS: String(CONNECTIONS),
    DURATION: "5s",
    SUMMARY: "stdout",
    // Make k6 use HTTP/1.1, which is faster for it than HTTP/2 in this benchmark.
    GODEBUG: "http2client=0",
  };

  const { rate } = await measureRounds(rounds, async () => {
    const { elapsedMs, puts } = await runPutWorker({ folder, durationMs: 5000 });

    const { stdout } = await execa(k6?.path ?? "k6", ["run", "--quiet", "--no-usage-report", K6_SCRIPT], { env });
    const k6Report = JSON.parse(stdout) as { acknowledged: number; others: number; elapsedMs: number };
    if (k6Report.others !== 0) throw new Error(`${k6Report.others} puts of k6 were not acknowledged`);

    const k6PutsPerMs = k6Report.acknowledged / k6Report.elapsedMs;
    return { puts, rate: puts / elapsedMs / k6PutsPerMs };
  });

  return [
    resultRow(`recorded puts a second / k6 ${k6?.version} (${CONNECTIONS} connections)`, rate, "times", { atLeast: 1 }),
  ];
}

async function runPutWorker(options: Omit<PutOptions, "connections">): Promise<PutReport> {
  const argument = JSON.stringify({ ...options, connections: CONNECTIONS });
  const { stdout } = await execa(process.execPath, [WORKER_PATH, argument]);
  return JSON.parse(stdout) as PutReport;
}

/** Starts one member and waits until it acknowledges a write. If this throws, execa kills etcd at the script's exit. */
async function startEtcd(folder: string): Promise<AsyncDisposable> {
  const [program] = await resolvePrograms(["etcd"], { progress: console.log });
  await createMemberFolders(folder, 1);
  const etcd = execa(program?.path ?? "etcd", [CONFIG_FILE_FLAG], { cwd: join(folder, "n1"), reject: false });

  await using store = connectToN1(folder);
  const signal = AbortSignal.timeout(30_000);
  while ((await store.put("bench/ready", "")).outcome !== "acknowledged") await delay(50, null, { signal });
  return {
    [Symbol.asyncDispose]: async () => {
      etcd.kill("SIGKILL");
      await etcd;
    },
  };
}
