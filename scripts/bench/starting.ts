/** Measures a drill's startup: the time to its first phase, and until all three members have acknowledged a write. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { readLedger } from "../../harness/ledger/index.ts";
import { resultRow, measureRounds } from "./figures.ts";

/** Times the startup of the etcd-quorum-loss drill `rounds` times, interrupting it once its cluster is healthy. */
export async function benchStartup(folder: string, rounds: number): Promise<readonly string[]> {
  const measured = await measureRounds(rounds, async (round) => {
    const outDir = join(folder, String(round));
    const startedMs = performance.now();
    const args = ["harness/cli/drillbook.js", "run", "etcd-quorum-loss", "--out", outDir];
    const drill = execa(process.execPath, args, { reject: false });
    let firstPhaseMs = NaN;
    for await (const line of drill) {
      if (line.endsWith("Checking the runbook ...")) firstPhaseMs = performance.now() - startedMs;
      if (line.endsWith("workload ...")) drill.kill("SIGINT");
    }
    const [runName = ""] = readdirSync(outDir);
    return { firstPhaseMs, serveMs: await timeToReadyMs(join(outDir, runName, "ledger.ndjson")) };
  });
  return [
    resultRow("start: command to first phase", measured.firstPhaseMs, "ms", { atMost: 500 }),
    resultRow("start: three machines booted, until each member has taken a write", measured.serveMs, "ms", {
      atMost: 2000,
    }),
  ];
}

async function timeToReadyMs(file: string): Promise<number> {
  const { entries } = await readLedger(file);
  const provisionStartMs = entries.find((entry) => entry.kind === "phase" && entry.phase === "provision")?.atMs ?? NaN;
  const nodes = entries.filter((entry) => entry.kind === "node").map((entry) => entry.node);
  const firstWriteTimesMs = nodes.map(
    (node) => entries.find((entry) => entry.kind === "service-probe" && entry.node === node && entry.ok)?.atMs ?? NaN,
  );
  return Math.max(...firstWriteTimesMs) - provisionStartMs;
}
