/** Measures how long a repeated application drill on kind takes until its fault, against 0.7.0. */
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { execa } from "execa";
import type { LedgerEntry } from "../../harness/ledger/index.ts";
import { measureRounds, resultRow } from "./figures.ts";

const DRILL = "kubeadm-postgres.volume-lost";
const THIS_CLONE = join(import.meta.dirname, "../..");
const MAX_RATIO = 1;
const POLL_MS = 1000;

/** @param baseline the path of an installed clone of 0.7.0. If it is empty, the benchmark is skipped. */
export async function benchApplicationStart(
  baseline: string,
  folder: string,
  rounds: number,
): Promise<readonly string[]> {
  if (baseline === "") {
    console.log("Skipped the time until an application's fault. To measure it, pass a clone of 0.7.0 with --baseline.");
    return [];
  }

  const figures = await measureRounds(rounds, async (seed) => {
    const before = await secondsUntilFault(resolve(baseline), join(folder, `before-${seed}`), seed);
    const after = await secondsUntilFault(THIS_CLONE, join(folder, `after-${seed}`), seed);
    return { before, after, ratio: after / before };
  });

  return [
    resultRow("time until the fault in 0.7.0", figures.before, "s"),
    resultRow("time until the fault now", figures.after, "s"),
    resultRow("time until the fault / 0.7.0", figures.ratio, "times", { atMost: MAX_RATIO }),
  ];
}

/** Interrupts the drill at its fault. */
async function secondsUntilFault(clone: string, reports: string, seed: number): Promise<number> {
  const args = [
    "harness/cli/drillbook.js",
    "run",
    DRILL,
    "--with=kubernetes=1.34",
    `--seed=${seed}`,
    `--out=${reports}`,
  ];
  const drill = execa(process.execPath, args, { cwd: clone, all: true, reject: false });

  let seconds: number | undefined;
  try {
    let hasEnded = false;
    while (seconds === undefined && !hasEnded) {
      hasEnded = await Promise.race([drill.then(() => true), delay(POLL_MS, false)]);
      seconds = readSecondsUntilFault(reports);
    }
  } finally {
    drill.kill("SIGINT");
  }

  const { all: output } = await drill;
  if (seconds === undefined) throw new Error(`${DRILL} ended before its fault:\n${output}`);
  return seconds;
}

/** Counts from the first phase, which leaves out the downloads of a first run. Undefined before the fault. */
function readSecondsUntilFault(reports: string): number | undefined {
  const [file] = globSync("*/ledger.ndjson", { cwd: reports });
  if (file === undefined) return undefined;

  const wholeLines = readFileSync(join(reports, file), "utf8").split("\n").slice(0, -1);
  const phases = wholeLines.map((line) => JSON.parse(line) as LedgerEntry).filter((entry) => entry.kind === "phase");
  const [first] = phases;
  const fault = phases.find(({ phase }) => phase === "fault");
  return first && fault && (fault.atMs - first.atMs) / 1000;
}
