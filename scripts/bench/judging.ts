/** Benchmarks the time and memory needed to compute a verdict from a large ledger. */
import { createWriteStream } from "node:fs";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { execaNode } from "execa";
import { longLedger } from "../../fixtures/ledgers/long.ts";
import { resultRow, median, repeat } from "./figures.ts";
import type { JudgeReport } from "./judge-worker.ts";

/** Judges a ledger of 100,000 operations and one of a million, in turn. */
export async function benchJudging(folder: string, rounds: number): Promise<readonly string[]> {
  const smallFile = await writeLedger(folder, 100_000);
  const largeFile = await writeLedger(folder, 1_000_000);
  const all = await repeat(rounds, async () => {
    const [small, large] = [await judge(smallFile), await judge(largeFile)];
    return { ...large, smallSeconds: small.seconds, smallMb: small.peakMb, growth: large.seconds / small.seconds };
  });
  const readNote = `${median(all.readSeconds).toFixed(1)} s of that for reading`;
  return [
    resultRow("judging 100,000 operations", all.smallSeconds, "s", { atMost: 0.7 }),
    resultRow("its peak memory, Node included", all.smallMb, "MB", { atMost: 150 }),
    resultRow("judging 1,000,000 operations", all.seconds, "s", { atMost: 3 }, readNote),
    resultRow("its peak memory, Node included", all.peakMb, "MB", { atMost: 300 }),
    resultRow("1,000,000 operations / 100,000 operations", all.growth, "times", { atMost: 11 }),
  ];
}

async function judge(file: string): Promise<{ seconds: number; readSeconds: number; peakMb: number }> {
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
