/** Parses the arguments, runs a command, and turns its errors into exit codes. */
import { Command, CommanderError } from "commander";
import { drillbookVersion, DrillError, EXIT_USAGE, exitCodeOf } from "../core/index.ts";
import { printError, type Terminal } from "../runner/terminal/index.ts";
import { EXIT_CODES_HELP, type CommandContext, type TestOverrides } from "./command.ts";
import { addCaptureCommand } from "./commands/capture.ts";
import { addCleanCommand } from "./commands/clean.ts";
import { addCompareCommand } from "./commands/compare.ts";
import { addCompleteCommand } from "./commands/complete.ts";
import { addDoctorCommand } from "./commands/doctor.ts";
import { addHistoryCommand } from "./commands/history.ts";
import { addInitCommand } from "./commands/init.ts";
import { addInspectCommand } from "./commands/inspect.ts";
import { addInstallCommand } from "./commands/install.ts";
import { addListCommand } from "./commands/list.ts";
import { addMergeCommand } from "./commands/merge.ts";
import { addPracticeCommand } from "./commands/practice.ts";
import { addReadCommand } from "./commands/read.ts";
import { addReportCommand } from "./commands/report.ts";
import { addRtoCommand } from "./commands/rto.ts";
import { addRunCommand } from "./commands/run.ts";
import { addShellCommand } from "./commands/shell.ts";

/** In the order of the help. */
const COMMANDS = [
  addCaptureCommand,
  addInitCommand,
  addReadCommand,
  addRunCommand,
  addShellCommand,
  addPracticeCommand,
  addListCommand,
  addHistoryCommand,
  addCompareCommand,
  addRtoCommand,
  addMergeCommand,
  addReportCommand,
  addInspectCommand,
  addDoctorCommand,
  addInstallCommand,
  addCleanCommand,
  addCompleteCommand,
];

const EXAMPLES_HELP = `
Examples:
  drillbook run etcd-quorum-loss                     run one drill, and write reports/<run>/report.html
  drillbook run 'etcd-*' --seed 7                    run all etcd drills with a fixed random seed
  drillbook run etcd-quorum-loss --runbook mine.md   test your own runbook
  drillbook run etcd-quorum-loss --controls          also check that the drill is able to fail
  drillbook run etcd-quorum-loss --repeat 59         measure an upper bound for the p95 recovery time
  drillbook report reports/<run>                     rebuild the reports of an earlier run`;

/** Runs the command and returns its exit code. Prints errors to stderr and never throws. */
export async function runCommandLine(
  argv: readonly string[],
  terminal: Terminal,
  overrides: TestOverrides = {},
): Promise<number> {
  let exitCode = 0;
  const exitWith = (code: number): void => {
    exitCode = code;
  };
  const program = defineCommands({ terminal, overrides, exitWith });

  try {
    await program.parseAsync(argv, { from: "user" });
    return exitCode;
  } catch (error) {
    return reportError(error, terminal);
  }
}

export function defineCommands(context: CommandContext): Command {
  const { terminal } = context;
  const program = new Command("drillbook")
    .description(
      "Tests a disaster-recovery runbook. Breaks a real cluster, follows the runbook, and reports how long the recovery took and what data it lost.",
    )
    .version(drillbookVersion(), "--version", "print the version")
    .helpCommand("help [command]", "show help for a command")
    .exitOverride()
    .configureOutput({
      writeOut: (text) => void terminal.stdout.write(text),
      getOutHelpWidth: () => Number(terminal.environment["COLUMNS"]) || terminal.stdout.columns || 80,
      writeErr: (text) => void terminal.stderr.write(text),
    })
    .addHelpText("after", `${EXIT_CODES_HELP}\n${EXAMPLES_HELP}`);

  for (const addCommand of COMMANDS) addCommand(program, context);
  return program;
}

const OUTCOME_BY_ERROR_CODE = {
  environment: "broken",
  harness: "broken",
  interrupted: "interrupted",
  skipped: "inconclusive",
} as const;

function reportError(error: unknown, terminal: Terminal): number {
  if (error instanceof CommanderError) {
    // Commander also throws for --help and --version, and has already printed its message.
    return error.exitCode === 0 ? 0 : EXIT_USAGE;
  }
  if (error instanceof DrillError) {
    printError(terminal, error.message);
    return error.code === "usage" ? EXIT_USAGE : exitCodeOf(OUTCOME_BY_ERROR_CODE[error.code]);
  }
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  printError(terminal, `internal error (a bug in Drillbook): ${text}`);
  return exitCodeOf("broken");
}
