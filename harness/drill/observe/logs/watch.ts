/**
 * Copies an excerpt of all machines' logs into the ledger, so that it passes the run's filter on its way to the report.
 * During the drill it only notes how the files grow, which takes no time from the recovery.
 */
import { closeSync, globSync, openSync, readSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { runSecrets, SECRET_MAX_CHARACTERS, tryOr } from "../../../core/index.ts";
import { repeatInBackground, type WatchContext } from "../context.ts";
import { systemdProblemIn } from "../members/logs.ts";
import { chooseLines, timedLinesOf, type Growth, type TimedLine } from "./excerpt.ts";

const POLL_EVERY_MS = 250;
/** Bounds the time and memory that a flooded log can take. */
const MAX_BYTES_PER_LOG = 4_000_000;

export function watchLogFiles(ctx: WatchContext): AsyncDisposable {
  const { ledger, run } = ctx;
  const folder = join(run.evidenceDir, "nodes");
  const growthsByFile = new Map<string, Growth[]>();

  let workloadAtMs = 0;
  const subscription = ledger.subscribe((entry) => {
    if (entry.kind === "phase" && entry.phase === "workload") workloadAtMs = entry.atMs;
  });

  let lastPollMs = 0;
  const poll = (): void => {
    const pollMs = Math.floor(run.clock.nowMs());

    for (const name of globSync("*/*.log", { cwd: folder })) {
      const file = join(folder, name);
      const toByte = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
      const growths = growthsByFile.get(file) ?? [];
      if (toByte <= (growths.at(-1)?.toByte ?? 0)) continue;

      growths.push({ toByte, fromMs: lastPollMs, toMs: Math.ceil(run.clock.nowMs()) });
      growthsByFile.set(file, growths);
    }
    lastPollMs = pollMs;
  };

  return repeatInBackground(run, POLL_EVERY_MS, poll, () => {
    subscription[Symbol.dispose]();
    poll();
    recordExcerpts(ctx, growthsByFile, workloadAtMs);
  });
}

function recordExcerpts(ctx: WatchContext, growthsByFile: ReadonlyMap<string, Growth[]>, sinceMs: number): void {
  // The excerpt decides nothing, so a log that cannot be read must not break the run.
  const unread = { lines: [], isWhole: false };
  const logs = [...growthsByFile].map(([file, growths]) => ({
    file,
    ...tryOr(() => readLog(ctx, file, growths), unread),
  }));
  const linesOfLogs = logs.map(({ lines }) => lines);
  const chosen = chooseLines(linesOfLogs, sinceMs);

  for (const { file, isWhole, lines } of logs) {
    const keptLines = lines.filter((line) => chosen.has(line));
    ctx.ledger.record({
      kind: "log-excerpt",
      atMs: ctx.run.clock.nowMs(),
      node: basename(dirname(file)),
      service: basename(file, ".log"),
      isComplete: isWhole && keptLines.length === lines.length,
      lines: keptLines,
    });
  }
}

interface ReadLog {
  readonly lines: readonly TimedLine[];
  readonly isWhole: boolean;
}

function readLog({ cluster, run }: WatchContext, file: string, growths: readonly Growth[]): ReadLog {
  const size = growths.at(-1)?.toByte ?? 0;

  // Read past the limit, so that a secret across it is still recognized. The lines there have no growth, and are left out.
  const content = readStart(file, Math.min(size, MAX_BYTES_PER_LOG + SECRET_MAX_CHARACTERS));
  const growthsWithinLimit = growths.map((growth) => ({
    ...growth,
    toByte: Math.min(growth.toByte, MAX_BYTES_PER_LOG),
  }));

  const lines = timedLinesOf(content, growthsWithinLimit, {
    clock: run.clock,
    secrets: runSecrets,
    levelOf: (line) => (cluster.isFatalLogLine(line) ? "error" : systemdProblemIn(line)?.level),
  });
  return { lines, isWhole: size <= MAX_BYTES_PER_LOG };
}

function readStart(file: string, maxBytes: number): Buffer {
  const descriptor = openSync(file, "r");
  try {
    const buffer = Buffer.alloc(maxBytes);
    return buffer.subarray(0, readSync(descriptor, buffer));
  } finally {
    closeSync(descriptor);
  }
}
