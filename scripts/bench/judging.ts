/** Benchmarks the time and memory needed to compute a verdict from a large ledger. */
import { createWriteStream } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { execaNode } from "execa";
import { longLedger } from "../../fixtures/builders/ledgers/long.ts";
import { resultRow, median, measureRounds } from "./figures.ts";
import type { JudgeReport } from "./judge-worker.ts";

/** In each round, judges one ledger with 100,000 operations and one with a million operations. */
export async function benchJudging(folder: string, rounds: number): Promise<readonly string[]> {
  const smallFile = await writeLedger(folder, 100_000);
  const largeFile = await writeLedger(folder, 1_000_000);
  const measured = await measureRounds(rounds, async () => {
    const small = await judgeInWorker(smallFile);
    const large = await judgeInWorker(largeFile);
    return { ...large, smallSeconds: small.seconds, smallMb: small.peakMb, growth: large.seconds / small.seconds };
  });

  const readingTimeNote = `${median(measured.readSeconds).toFixed(1)} s of that for reading`;
  return [
    resultRow("judging 100,000 operations", measured.smallSeconds, "s"),
    resultRow("its peak memory, Node included", measured.smallMb, "MB"),
    resultRow("judging 1,000,000 operations", measured.seconds, "s", undefined, readingTimeNote),
    resultRow("its peak memory, Node included", measured.peakMb, "MB"),
    resultRow("1,000,000 operations / 100,000 operations", measured.growth, "times", { atMost: 11 }),
  ];
}

async function judgeInWorker(file: string): Promise<{ seconds: number; readSeconds: number; peakMb: number }> {
  const { stdout } = await execaNode(new URL("judge-worker.ts", import.meta.url), [file]);
  const { judgeMs, outcome, peakBytes, readMs } = JSON.parse(stdout) as JudgeReport;
  if (outcome !== "passed") throw new Error(`the long ledger came out ${outcome}`);
  return { seconds: (readMs + judgeMs) / 1000, readSeconds: readMs / 1000, peakMb: peakBytes / 1e6 };
}

async function writeLedger(folder: string, operations: number): Promise<string> {
  const file = join(folder, `${operations}.ndjson`);
  const lines = Iterator.from(longLedger(operations)).map((entry) => `${JSON.stringify(entry)}\n`);
  await pipeline(lines, createWriteStream(file));
  return file;
}
