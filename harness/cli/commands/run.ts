import { InvalidArgumentError, Option, type Command } from "commander";
import type { InterventionHandler } from "../../drill/debug/pause.ts";
import { CONTROLS } from "../../ledger/index.ts";
import { MAX_RETRIES, type RunOptions } from "../../runner/options.ts";
import type { SuiteRun } from "../../runner/suite/run-suite.ts";
import {
  annotateFailures,
  requireInteractive,
  TerminalReporter,
  writeText,
  type Terminal,
} from "../../runner/terminal/index.ts";
import { EXIT_CODES_HELP, type CommandContext } from "../command.ts";
import { confirmAt } from "../confirm.ts";
import { watchInterrupts } from "../interrupts.ts";
import {
  addRunOptions,
  DATA_OPTIONS,
  ENVIRONMENT_OPTIONS,
  integerParser,
  jobsOption,
  MAX_REPEATS,
  parseVersion,
  resumeOption,
  shardOption,
} from "../options.ts";

interface RunFlags extends RunOptions {
  readonly json?: boolean;
  readonly verbose?: boolean;
  readonly reporter?: readonly string[];
}

export function addRunCommand(program: Command, { exitWith, overrides, terminal }: CommandContext): void {
  addRunOptions(program.command("run"))
    .summary("run drills")
    .description(
      "Each drill starts its own cluster, breaks it, follows the runbook, measures the recovery and cleans up. " +
        "Ctrl-C stops gracefully and keeps the logs and reports; a second Ctrl-C kills the run.",
    )
    .argument("[drill...]", "names, patterns such as 'etcd-*', or the path of a drill.ts")
    .option("--runbook <file>", "follow your own runbook, or its NAME.plan.yaml, instead of the drill's")
    .addOption(
      new Option(
        "--debug",
        "pause when a step or a check fails, so that you can open a shell, edit the runbook and retry. If the drill fails, you can also inspect the cluster before it is removed",
      ).conflicts(["controls", "jobs", "json", "keep", "matrix", "repeat", "shard"]),
    )
    .option("--keep", "leave the cluster running, so that you can explore it with `drillbook shell`", false)
    .option("--verbose", "print every phase, and every command of each step")
    .option(
      "--json",
      "print result.json to stdout (suite.json for several runs, nothing if no run started), and all other output to stderr",
      false,
    )
    .optionsGroup(DATA_OPTIONS)
    .option(
      "--load <file>",
      "run this k6 script during the drill; the drill fails if the script's thresholds are not met after the recovery",
    )
    .optionsGroup(ENVIRONMENT_OPTIONS)
    .addOption(
      new Option("--matrix <program=versions>", "run each drill against each version, e.g. etcd=3.5.21,3.6.14,3.7.3")
        .argParser(parseVersionMatrix)
        .conflicts("keep"),
    )
    .optionsGroup("More thorough drills:")
    .addOption(
      new Option(
        "--upgrade",
        "check that the recovered cluster starts on the next minor version of etcd, which is installed if it is missing",
      )
        .default(false)
        .conflicts("keep"),
    )
    .addOption(
      new Option(
        "--repeat <n>",
        "run each drill n times with consecutive seeds, starting at --seed; 59 runs or more give an upper bound for the p95 recovery time",
      )
        .argParser(integerParser("a number of runs", 2, MAX_REPEATS))
        .conflicts("keep"),
    )
    .option("--member <name>", 'for a fault with targets: "one", break this member (default: chosen by the seed)')
    .addOption(
      new Option("--each-member", 'for a fault with targets: "one", run the drill once for each member').conflicts([
        "debug",
        "keep",
        "member",
      ]),
    )
    .addOption(
      new Option(
        "--controls [name]",
        "also run control experiments, which test the drill itself. For example, no-recovery skips the runbook to confirm that the cluster stays broken without it. Pass a name to run only that experiment",
      ).choices(CONTROLS),
    )
    .optionsGroup("Running in CI:")
    .addOption(jobsOption())
    .addOption(shardOption())
    .addOption(resumeOption().conflicts("keep"))
    .addOption(
      new Option(
        "--retries <n>",
        "retry up to n times with the same seed if the run lacked evidence, as on a busy host, or Drillbook itself failed. Failed runs, runs of --repeat, and drills with external network access (allowOutside) are never retried (default: 0)",
      )
        .argParser(integerParser("a number of retries", 0, MAX_RETRIES))
        .conflicts(["debug", "keep"]),
    )
    .option("--allow-skips", "allow drills that this host cannot run to be skipped, instead of exiting with code 4")
    .option(
      "--reporter <module>",
      "load a custom reporter from this module's default export (repeatable)",
      (path: string, earlierPaths?: string[]) => [...(earlierPaths ?? []), path],
    )
    .addHelpText("after", EXIT_CODES_HELP)
    .action(async (selectors: string[], flags: RunFlags) => {
      const suiteRun = await run(selectors, { ...flags, ...overrides }, terminal);
      const results = suiteRun.summary.runs.map(({ result }) => result);
      annotateFailures(results, terminal);

      if (flags.json) await writeText(terminal.stdout, await jsonOf(suiteRun));

      exitWith(suiteRun.exitCode);
    });
}

export async function run(selectors: readonly string[], flags: RunFlags, terminal: Terminal): Promise<SuiteRun> {
  const interventionHandler = await interventionHandlerFor(flags, terminal);
  const { drillsToRun } = await import("../../runner/load/drills-to-run.ts");
  const { loadReporters } = await import("../../runner/load/load-reporters.ts");
  const { runDrills } = await import("../../runner/in-container/run-drills.ts");

  const { json, reporter: reporterPaths = [], verbose: isVerbose = false, ...options } = flags;
  const { cwd, stderr, stdout } = terminal;
  const drills = await drillsToRun(selectors, options, cwd);

  const terminalReporter = new TerminalReporter(terminal, { output: json ? stderr : stdout, isVerbose });
  const reporters = [terminalReporter, ...(await loadReporters(reporterPaths, cwd))];

  using interrupts = watchInterrupts();
  return await runDrills(drills, options, {
    cwd,
    reporters,
    interrupts,
    interventionHandler,
    confirm: confirmAt(terminal),
  });
}

async function interventionHandlerFor(
  { debug, practice }: RunFlags,
  terminal: Terminal,
): Promise<InterventionHandler | undefined> {
  if (!debug && !practice) return undefined;

  const interactive = requireInteractive(terminal, debug ? "--debug" : "practice");
  const { interventionHandlerAt } = await import("../pause-menu.ts");
  return interventionHandlerAt(interactive);
}

async function jsonOf({ suite, summary }: SuiteRun): Promise<string> {
  const { serializeResult, serializeSuite } = await import("../../analysis/judge/index.ts");
  if (summary.suite !== undefined) return serializeSuite(suite);

  const [onlyRun] = summary.runs;
  return onlyRun === undefined ? "" : serializeResult(onlyRun.result);
}

/** Parses a `--matrix` value such as `etcd=3.5.21,3.6.14`. */
function parseVersionMatrix(text: string): RunOptions["matrix"] {
  const [program = "", versionList = ""] = text.split("=");
  const versions = versionList.split(",").flatMap((version) => Object.values(parseVersion(`${program}=${version}`)));
  if (new Set(versions).size !== versions.length) throw new InvalidArgumentError("A version is given twice.");
  return { program, versions };
}
