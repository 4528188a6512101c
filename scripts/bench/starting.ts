/** Measures a drill's startup: the time to its first phase, and until all three members have acknowledged a write. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { entriesOf, readLedger, type Ledger } from "../../harness/ledger/index.ts";
import { resultRow, measureRounds } from "./figures.ts";

/** Times the startup of the etcd-quorum-loss drill `rounds` times, from its ledger. */
export async function benchStartup(folder: string, rounds: number): Promise<readonly string[]> {
  const measured = await measureRounds(rounds, async (round) => {
    const outDir = join(folder, String(round));
    const args = ["harness/cli/drillbook.js", "run", "etcd-quorum-loss", "--out", outDir];
    // The wall clock is the only one that this process shares with the ledger.
    const launchedAtMs = performance.timeOrigin + performance.now();
    await execa(process.execPath, args, { reject: false });

    const [runName = ""] = readdirSync(outDir);
    const ledger = await readLedger(join(outDir, runName, "ledger.ndjson"));
    const [firstPhase] = entriesOf(ledger, "phase");
    const firstPhaseAtMs = Date.parse(ledger.header.startedAt) + (firstPhase?.atMs ?? NaN);

    return { firstPhaseMs: firstPhaseAtMs - launchedAtMs, serveMs: timeToReadyMs(ledger) };
  });

  return [
    resultRow("start: command to first phase", measured.firstPhaseMs, "ms", { atMost: 500 }),
    resultRow("start: three machines booted, until each member has taken a write", measured.serveMs, "ms", {
      atMost: 2000,
    }),
  ];
}

function timeToReadyMs({ entries }: Ledger): number {
  const provisionStartMs = entries.find((entry) => entry.kind === "phase" && entry.phase === "provision")?.atMs ?? NaN;
  const nodes = entries.filter((entry) => entry.kind === "node").map((entry) => entry.node);
  const firstWriteTimesMs = nodes.map(
    (node) => entries.find((entry) => entry.kind === "service-probe" && entry.node === node && entry.ok)?.atMs ?? NaN,
  );
  return Math.max(...firstWriteTimesMs) - provisionStartMs;
}
