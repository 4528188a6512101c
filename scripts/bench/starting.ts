/** How long a drill takes to start: its own first phase, and three members on machines of their own until each takes a write. */
import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { readLedger } from "../../harness/ledger/index.ts";
import { figureOf, type Figure } from "./figures.ts";

/** Starts the drill so many times, and ends each as soon as its cluster is steady. */
export async function benchStart(out: string, rounds: number): Promise<readonly Figure[]> {
  const toFirstPhaseMs: number[] = [];
  const serveMs: number[] = [];
  for (let round = 1; round <= rounds; round++) {
    const folder = join(out, String(round));
    toFirstPhaseMs.push(await startDrill(folder));
    const [run = ""] = readdirSync(folder);
    serveMs.push(await toServeMs(join(folder, run, "ledger.ndjson")));
  }
  return [
    figureOf("start: command to first phase", toFirstPhaseMs, 500),
    figureOf("start: three machines booted, until each member has taken a write", serveMs, 2000),
  ];
}

/** Returns when the first phase began, in ms after the command. */
async function startDrill(folder: string): Promise<number> {
  const startedMs = performance.now();
  const child = spawn(process.execPath, ["harness/cli/drillbook.js", "run", "etcd-quorum-loss", "--out", folder], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  let firstPhaseMs = NaN;
  let said = "";
  child.stdout.setEncoding("utf8").on("data", (chunk: string) => {
    said += chunk;
    if (Number.isNaN(firstPhaseMs) && said.includes("preflight ...")) firstPhaseMs = performance.now() - startedMs;
    if (!child.killed && said.includes("workload ...")) child.kill("SIGINT");
  });
  await new Promise((resolve) => child.on("close", resolve));
  return firstPhaseMs;
}

async function toServeMs(file: string): Promise<number> {
  const { entries } = await readLedger(file);
  const fromMs = entries.find((entry) => entry.kind === "phase" && entry.phase === "provision")?.atMs ?? NaN;
  const nodes = entries.filter((entry) => entry.kind === "node").map((entry) => entry.node);
  const served = nodes.map(
    (node) => entries.find((entry) => entry.kind === "service-probe" && entry.node === node && entry.ok)?.atMs ?? NaN,
  );
  return Math.max(...served) - fromMs;
}
