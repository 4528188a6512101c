/** Measures a drill's startup: the time to its first phase, and until all three members have acknowledged a write. */
import { entriesOf, type Ledger } from "../../harness/ledger/index.ts";
import { resultRow } from "./figures.ts";

export interface Startup {
  readonly firstPhaseMs: number;
  readonly serveMs: number;
}

/** @param launchedAtMs on the wall clock, the only one that this process shares with the ledger. */
export function startupOf(ledger: Ledger, launchedAtMs: number): Startup {
  const [firstPhase] = entriesOf(ledger, "phase");
  const firstPhaseAtMs = Date.parse(ledger.header.startedAt) + (firstPhase?.atMs ?? NaN);

  return { firstPhaseMs: firstPhaseAtMs - launchedAtMs, serveMs: timeToReadyMs(ledger) };
}

export function startupRows(rounds: readonly Startup[]): readonly string[] {
  const firstPhaseMs = rounds.map((round) => round.firstPhaseMs);
  const serveMs = rounds.map((round) => round.serveMs);

  return [
    resultRow("start: command to first phase", firstPhaseMs, "ms", { atMost: 500 }),
    resultRow("start: three machines booted, until each member has taken a write", serveMs, "ms", { atMost: 2000 }),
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
