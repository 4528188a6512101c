import { resolve } from "node:path";
import { InvalidArgumentError, Option, type Command } from "commander";
import { badInput, exitCodeOf, parseDurationMs, printable } from "../../core/index.ts";
import type { Cleanup } from "../../runner/clean.ts";
import { printError, truncate, type Terminal } from "../../runner/terminal/index.ts";
import type { CommandContext } from "../command.ts";

/** The description of a process includes its whole command line, and could fill a screen. */
const MAX_DESCRIPTION_CHARS = 140;

export function addCleanCommand(program: Command, { exitWith, terminal }: CommandContext): void {
  program
    .command("clean")
    .summary("remove what crashed runs left behind")
    .description(
      "Kills the processes and removes the working directories of crashed runs. Their reports and logs are kept. " +
        "Unless you name a run, it also empties the cache of the data that --size generates. " +
        "A run that used --keep, or whose state file is damaged, is only removed if you name it. " +
        "If a run cannot be removed, the command cleans up the others and exits with code 3.\n\n" +
        "With --reports-older-than it removes the reports of old, finished runs instead. It keeps each drill's latest run and latest passing run.",
    )
    .argument("[run...]", "names of runs (default: every crashed run)")
    .addOption(
      new Option("--reports-older-than <duration>", "remove the reports of older runs, e.g. 30d").argParser(parseAgeMs),
    )
    .option("--out <folder>", "with --reports-older-than: where the reports are", "reports")
    .action(async (runIds: string[], { out, reportsOlderThan }: { reportsOlderThan?: number; out: string }) => {
      if (reportsOlderThan === undefined) {
        exitWith(await cleanRuns(runIds, terminal));
        return;
      }

      if (runIds.length > 0) throw badInput("You cannot combine --reports-older-than with run names.");
      await cleanReports(resolve(terminal.cwd, out), reportsOlderThan, terminal);
    });
}

async function cleanRuns(runIds: readonly string[], terminal: Terminal): Promise<number> {
  const { cleanEverywhere } = await import("../../runner/in-container/earlier-runs.ts");
  const cleanup = await cleanEverywhere(runIds, (line) => printError(terminal, line));

  for (const line of describeCleanup(cleanup)) terminal.stdout.write(`${printable(line)}\n`);
  for (const failure of cleanup.failures) printError(terminal, `not cleaned: ${failure}`);
  return cleanup.failures.length === 0 ? 0 : exitCodeOf("broken");
}

function describeCleanup({
  cleanedRuns,
  failures,
  removedCopies,
  removedData,
  sparedRuns,
}: Cleanup): readonly string[] {
  const lines = cleanedRuns.flatMap(({ removed, runId }) => [
    `${runId}:`,
    ...removed.map((description) => `  removed ${truncate(description, MAX_DESCRIPTION_CHARS)}`),
  ]);
  lines.push(...removedCopies.map((path) => `removed a copy of a backup or of test machines: ${path}`));

  if (lines.length === 0 && failures.length === 0) lines.push("No crashed run left anything behind.");
  return [...lines, ...removedData.map((path) => `removed generated data: ${path}`), ...sparedRuns];
}

async function cleanReports(outDir: string, olderThanMs: number, { stdout }: Terminal): Promise<void> {
  const { removeOldReports } = await import("../../runner/clean.ts");
  const count = await removeOldReports(outDir, olderThanMs, (folder) => stdout.write(`removed ${printable(folder)}\n`));

  if (count === 0) stdout.write(`No report in ${printable(outDir)} is that old.\n`);
}

/** Parses `--reports-older-than`. The minimum is one day, because newer runs may belong to an unfinished `run`. */
function parseAgeMs(text: string): number {
  const durationMs = parseDurationMs(text);
  if (!durationMs || durationMs < 86_400_000) throw new InvalidArgumentError("Expected a day or more, such as 30d.");
  return durationMs;
}
