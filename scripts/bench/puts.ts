/** Benchmarks on a real etcd: the cost of writing the ledger, and the throughput of Drillbook's client against k6. */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { LAYOUT } from "../../harness/platforms/etcd/layout.ts";
import { resolvePrograms } from "../../harness/tools/index.ts";
import { resultRow, measureRounds, sum } from "./figures.ts";
import { connectToN1, CONFIG_FILE_FLAG, N1_CLIENT_URL, createMemberFolders } from "./member-folder.ts";
import type { PutOptions, PutReport } from "./put-worker.ts";

/** The number of connections, enough to saturate one etcd member on a small host. */
const CONNECTIONS = 16;
const WORKER_PATH = fileURLToPath(new URL("put-worker.ts", import.meta.url));
const K6_SCRIPT = fileURLToPath(new URL("../../fixtures/k6/puts.js", import.meta.url));

/** Measures how fast the ledger appends under load, and how much put throughput is lost to recording. */
export async function benchAppend(folder: string, rounds: number): Promise<readonly string[]> {
  await using _etcd = await startEtcd(folder);
  const { cost: lostThroughputPercent, rate } = await measureRounds(rounds, async () => {
    const { appended, appendMs } = await runPutWorker({ folder, durationMs: 2000, extraEntryCount: 200_000 });
    const { putsPerSlice } = await runPutWorker({ folder, durationMs: 5000, slices: 20 });

    // The first two slices are the warm-up.
    const puts = (parity: number): number => sum(putsPerSlice.filter((_, slice) => slice > 1 && slice % 2 === parity));
    return { rate: appended / (appendMs / 1000), cost: 100 * (1 - puts(0) / puts(1)) };
  });

  return [
    resultRow("appending to the ledger while the workload runs", rate, "entries/s", { atLeast: 100_000 }),
    resultRow("throughput lost to recording, slice by slice in one run", lostThroughputPercent, "%", { atMost: 5 }),
  ];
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

  const { cpu: cpuRatio, rate } = await measureRounds(rounds, async () => {
    const workloadReport = await runPutWorker({ folder, durationMs: 5000 });

    const command = [k6?.path ?? "k6", "run", "--quiet", "--no-usage-report", K6_SCRIPT];
    const k6Report = await runTimed<{ acknowledged: number; others: number; elapsedMs: number }>(command, env);
    if (k6Report.others !== 0) throw new Error(`${k6Report.others} puts of k6 were not acknowledged`);

    const puts = sum(workloadReport.putsPerSlice);
    const putCountRatio = puts / k6Report.acknowledged;
    return {
      puts,
      rate: (putCountRatio * k6Report.elapsedMs) / workloadReport.elapsedMs,
      cpu: workloadReport.cpuMs / k6Report.cpuMs / putCountRatio,
    };
  });

  return [
    resultRow(`recorded puts a second / k6 ${k6?.version} (${CONNECTIONS} connections)`, rate, "times", { atLeast: 1 }),
    resultRow("CPU time per put / k6", cpuRatio, "times", { atMost: 1 }),
  ];
}

async function runPutWorker(options: Omit<PutOptions, "connections">): Promise<PutReport & { cpuMs: number }> {
  return runTimed<PutReport>([process.execPath, WORKER_PATH, JSON.stringify({ ...options, connections: CONNECTIONS })]);
}

/** Runs a command that prints JSON. Bash measures its CPU time, since Node does not report that of a child. */
async function runTimed<Report>(command: readonly string[], env = {}): Promise<Report & { cpuMs: number }> {
  const { stderr, stdout } = await execa("bash", ["-c", 'TIMEFORMAT="cpu %U %S"; time "$@"', "-", ...command], { env });
  const [, userSeconds, systemSeconds] = /^cpu ([\d.]+) ([\d.]+)$/m.exec(stderr) ?? [];
  return { ...(JSON.parse(stdout) as Report), cpuMs: (Number(userSeconds) + Number(systemSeconds)) * 1000 };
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
