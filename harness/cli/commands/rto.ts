import { InvalidArgumentError, Option, type Command } from "commander";
import { exitCodeOf, pathForDisplay, printableLines } from "../../core/index.ts";
import type { RtoOptions } from "../../runner/series/rto.ts";
import type { TaskCaller } from "../../runner/in-container/run-task.ts";
import { TerminalReporter, type Terminal } from "../../runner/terminal/index.ts";
import type { CommandContext } from "../command.ts";
import { confirmAt } from "../confirm.ts";
import { watchInterrupts } from "../interrupts.ts";
import {
  addRunOptions,
  integerParser,
  jobsOption,
  MAX_REPEATS,
  parseDuration,
  parseSize,
  resumeOption,
  shardOption,
} from "../options.ts";

export function addRtoCommand(program: Command, { exitWith, overrides, terminal }: CommandContext): void {
  addRunOptions(program.command("rto"))
    .summary("test a recovery time objective")
    .description(
      "Runs a drill repeatedly to test, with 95% confidence, whether your recovery meets its recovery time objective (RTO). Writes the result as an RTO statement, a short report that you can share with an auditor.\n\n" +
        "Exits with code 0 if the RTO is met, 1 if it is missed, and 4 if the result is inconclusive. If you split the runs across CI jobs with --shard, each job exits with code 0 when it finishes. Run `drillbook merge` afterwards to get the result.",
    )
    .argument("<drill>", "the drill's name, or the path of its drill.ts")
    .requiredOption("--objective <duration>", "the recovery time objective, e.g. 5m", parseDuration)
    .option(
      "--percentile <n>",
      "percentage of recoveries that must meet the RTO; you need at least 59 runs for 95%, 29 runs for 90%, and 5 runs for 50%",
      integerParser("a percentile", 50, 99),
      95,
    )
    .option(
      "--runs <n>",
      "how many times to run the drill. With the minimum number, every run must meet the RTO. More runs leave room for misses: at --percentile 95, for example, 93 runs allow one miss (default: the minimum for --percentile)",
      integerParser("a number of runs", 1, MAX_REPEATS),
    )
    .addOption(
      new Option(
        "--sizes <gigabytes>",
        "measure how recovery time grows with database size, e.g. 0.1,1,4. Drillbook generates the data, and runs the drill 3 times per size unless you set --runs",
      )
        .argParser(parseSizes)
        .conflicts(["data", "percentile", "resume", "shard", "size"]),
    )
    .option("--runbook <file>", "follow your own runbook instead of the drill's")
    .addOption(
      jobsOption("one for every two CPU cores; 1 if the drill needs Docker, or with --data, --size or --sizes"),
    )
    .addOption(shardOption())
    .addOption(resumeOption())
    .action(async (drill: string, flags: RtoOptions) => {
      using interrupts = watchInterrupts();
      const reporters = [new TerminalReporter(terminal, { output: terminal.stderr })];
      const caller = { cwd: terminal.cwd, reporters, interrupts, confirm: confirmAt(terminal) };

      const run = flags.sizes === undefined ? runForStatement : runForSizes;
      exitWith(await run(drill, { ...flags, ...overrides }, caller, terminal));
    });
}

async function runForStatement(
  drill: string,
  options: RtoOptions,
  caller: TaskCaller,
  { stdout }: Terminal,
): Promise<number> {
  const { runSeries } = await import("../../runner/in-container/run-drills.ts");
  const { outcome, text } = await runSeries("rto", { drill, options }, caller);

  stdout.write(text);
  return exitCodeOf(outcome);
}

async function runForSizes(
  drill: string,
  options: RtoOptions,
  caller: TaskCaller,
  { cwd, stderr, stdout }: Terminal,
): Promise<number> {
  const { runSeries } = await import("../../runner/in-container/run-drills.ts");
  const { outcome, reportDir, text } = await runSeries("sizes", { drill, options }, caller);

  stdout.write(printableLines(text));
  stderr.write(`\nWrote sizes.md and sizes.svg to ${printableLines(pathForDisplay(reportDir, cwd))}.\n`);
  return exitCodeOf(outcome);
}

function parseSizes(text: string): readonly number[] {
  const sizes = text.split(",").map(parseSize);
  if (new Set(sizes).size < sizes.length) throw new InvalidArgumentError("Expected distinct sizes, such as 0.1,1,4.");
  return sizes;
}
