/** Commands, options and help. Each command is imported on demand to keep startup fast. */
import { statSync } from "node:fs";
import { resolve } from "node:path";
import { Command, CommanderError, InvalidArgumentError, Option } from "commander";
import { badInput, DrillError, EXIT_USAGE, exitCodeOf, parseDurationMs, tryOr } from "../core/index.ts";
import { CONTROLS, type Shard } from "../ledger/index.ts";
import type { SubstrateKind } from "../machine/index.ts";
import type { ReadArguments } from "./read-command.ts";
import type { CompareCommand, RtoCommand } from "../runner/experiments.ts";
import type { InitFlags } from "./init.ts";
import type { InspectFlags } from "./inspect-backup.ts";
import type { RunOptions } from "../runner/request.ts";
import type { ReportFlags } from "../runner/stored-run.ts";
import { drillbookVersion, printableLines, type Terminal } from "./terminal.ts";

/** The random generator takes a 32-bit seed, so a larger seed would repeat the run of a smaller one. */
const MAX_SEED = 2 ** 32 - 1;
/** The highest `--rate`. At more writes per second, the harness itself is the bottleneck. */
const MAX_WRITES_PER_SECOND = 5000;

/** The highest `--jobs`. It only catches typos: a computer runs out of memory long before this many drills. */
const MAX_JOBS = 64;

/** The highest `--repeat`. This many runs take about half a week, at one minute per run. */
const MAX_REPEATS = 5000;

const EXIT_CODES_HELP = `
Exit codes:
  0    passed
  1    failed: the cluster did not recover, acknowledged writes were lost, an objective was missed,
       or something else is wrong with the recovered cluster; the report names it
  2    usage error: nothing was started
  3    broken: the harness or its environment failed, which says nothing about the runbook
  4    inconclusive: not enough evidence; also when every drill was skipped
  130  interrupted
With several drills the worst result wins, in the order 1, 3, 130, 4, 0.`;

const READ_EXIT_CODES_HELP = `
Exit codes:
  0    the runbook can run, and its plan is confirmed
  1    --fail-on found a mistake
  2    a file cannot be read, or the plan has a mistake
  3    a question is open, or the runbook has text that nobody has confirmed`;

const INSPECT_EXIT_CODES_HELP = `
Exit codes:
  0    no damage was found; among folders, the freshest was identified
  1    the backup is unusable or too old; or a folder is damaged or two conflict
  2    usage error, missing file, unusable folder, or an archive that you must unpack first
  3    permission denied, no room to unpack, or --restore cannot run here
  4    inconclusive: something could not be checked or determined`;

const EXAMPLES_HELP = `
Examples:
  drillbook run etcd-quorum-loss                     one drill; its report is in reports/<run>/report.html
  drillbook run 'etcd-*' --seed 7                    all etcd drills, with this seed
  drillbook run etcd-quorum-loss --runbook mine.md   test your own runbook
  drillbook run etcd-quorum-loss --controls          also check that the drill is able to fail
  drillbook run etcd-quorum-loss --repeat 59         an upper bound for the p95 recovery time
  drillbook report reports/<run>                     judge a stored run again`;

/** Options that only tests set. */
export type TestOverrides = Pick<RunOptions, "scenariosDir" | "workerModule">;

/** Runs the command and returns its exit code. Prints errors to stderr and never throws. */
export async function runCommandLine(
  argv: readonly string[],
  terminal: Terminal,
  options: TestOverrides = {},
): Promise<number> {
  let exitCode = 0;
  const program = defineCommands(terminal, options, (code) => (exitCode = code));
  try {
    await program.parseAsync(argv, { from: "user" });
    return exitCode;
  } catch (error) {
    return reportError(error, terminal);
  }
}

/** Declares all commands. `exitWith` receives the exit code of the one that ran. */
export function defineCommands(terminal: Terminal, options: TestOverrides, exitWith: (code: number) => void): Command {
  const program = new Command("drillbook")
    .description(
      "Tests a disaster-recovery runbook. Breaks a real cluster, follows the runbook, and reports how long the recovery took and what data it lost.",
    )
    .version(drillbookVersion(), "--version", "print the version")
    .helpCommand("help [command]", "show help for a command")
    .exitOverride()
    .configureOutput({
      writeOut: (text) => void terminal.stdout.write(text),
      writeErr: (text) => void terminal.stderr.write(text),
    })
    .addHelpText("after", `${EXIT_CODES_HELP}\n${EXAMPLES_HELP}`);

  program
    .command("init")
    .summary("create a drill for your runbook, or an example drill")
    .description(
      "Creates drillbook.config.json and a drill for the platform and the disaster that the runbook is about. In a terminal, asks what the runbook leaves open. Overwrites nothing.",
    )
    .argument(
      "[runbook]",
      "your runbook, script, playbook or .ts file; for Markdown, a draft NAME.plan.yaml is written beside it",
    )
    .option("--platform <name>", "etcd, kind, microk8s or rke (default: guessed from the runbook)")
    .option("--fault <name>", "restore, quorum-loss, one-member or full-quota (default: guessed from the runbook)")
    .addOption(
      new Option(
        "--ci <system>",
        "also write a nightly job for your drills; for github, also one for pull requests",
      ).choices(["github", "gitlab", "kubernetes"]),
    )
    .action(async (runbook: string | undefined, flags: InitFlags) =>
      exitWith(await (await import("./init.ts")).init(runbook, flags, terminal)),
    );

  program
    .command("read")
    .summary("show what a runbook would run, and find mistakes in it")
    .description(
      "Prints a runbook's plan (line, machine, command), its mistakes, and the questions that it leaves open, such as which machine runs a step or what a placeholder stands for. Needs no cluster.",
    )
    .argument("<runbook>", "a Markdown file or its NAME.plan.yaml, a script, a playbook, or a .ts file")
    .argument("[new]", "a newer version of the runbook; prints what changed")
    .option(
      "--drill <drill>",
      "check machines, paths, programs and services against this drill (default: your drill that follows it)",
    )
    .option("--write", "draft NAME.plan.yaml, or add what it lacks", false)
    .option("--accept", "confirm the plan for the runbook's text as it stands", false)
    .option("--base <ref>", "print the commands and paragraphs that changed since this git revision")
    .addOption(
      new Option("--format <format>", "output format; github is annotations for GitHub Actions")
        .choices(["text", "json", "sarif", "github"])
        .default("text"),
    )
    .addOption(
      new Option("--fail-on <level>", "exit with 1 on a mistake of this level or worse").choices(["error", "note"]),
    )
    .addHelpText("after", READ_EXIT_CODES_HELP)
    .action(async (firstFile: string, secondFile: string | undefined, flags: Omit<ReadArguments, "file">) => {
      const files = secondFile === undefined ? { file: firstFile } : { old: firstFile, file: secondFile };
      exitWith(await (await import("./read.ts")).read({ ...flags, ...files }, terminal));
    });

  addRunOptions(program.command("run"))
    .summary("run drills")
    .description(
      "Each drill starts its own cluster, breaks it, follows the runbook, measures the recovery and cleans up. " +
        "Ctrl-C stops gracefully and keeps the evidence; a second Ctrl-C kills the run.",
    )
    .argument("[drill...]", "names, patterns such as 'etcd-*', or the path of a drill.ts")
    .option("--runbook <file>", "follow your own runbook, or its NAME.plan.yaml, instead of the drill's")
    .option(
      "--load <file>",
      "run this k6 script during the drill; a threshold missed after the recovery fails the drill",
    )
    .addOption(
      new Option(
        "--controls [kind]",
        "also run the control experiments, which omit the fault or the runbook; with a kind, run only that experiment",
      ).choices(CONTROLS),
    )
    .addOption(
      new Option(
        "--interrupt",
        "after a pass, run one drill for each step, at most 20: stop the runbook there, and start it again from the top",
      ).conflicts(["controls", "keep", "matrix", "repeat"]),
    )
    .addOption(
      new Option(
        "--repeat <n>",
        "run each drill n times with consecutive seeds, starting at --seed; 59 runs or more give an upper bound for the p95 recovery time",
      )
        .argParser(integerParser("a number of runs", 2, MAX_REPEATS))
        .conflicts("keep"),
    )
    .option(
      "--upgrade",
      "install the next etcd version for the upgrade check; by default the check runs only if that version is already installed",
      false,
    )
    .addOption(
      new Option("--matrix <program=versions>", "run each drill against each version, e.g. etcd=3.5.21,3.6.14,3.7.3")
        .argParser(parseVersionMatrix)
        .conflicts("keep"),
    )
    .option(
      "--jobs <n>",
      "run n drills in parallel; too few CPUs make timings inconclusive (default: 1)",
      integerParser("a number of drills", 1, MAX_JOBS),
    )
    .option("--shard <i/n>", "run shard i of n; `merge` combines the results", parseShard)
    .option("--keep", "leave the cluster running and print how to connect", false)
    .option(
      "--json",
      "print result.json (suite.json for several runs, nothing if none started) to stdout, the rest to stderr",
      false,
    )
    .addHelpText("after", EXIT_CODES_HELP)
    .action(async (selectors: string[], flags: RunOptions) => {
      const { run } = await import("./run.ts");
      exitWith(await run(selectors, { ...flags, ...options }, terminal));
    });

  program
    .command("list")
    .summary("list your drills")
    .description("Lists your drills with their last outcome and title. If you have none, lists the built-in ones.")
    .argument("[drill...]", "names or patterns; '*' is your drills and the built-in ones, with all cases")
    .option("--out <dir>", "folder of earlier runs", "reports")
    .option("--json", "print one JSON array with all details; without names, of all drills", false)
    .action(async (selectors: string[], flags: { out: string; json: boolean }) => {
      const { list } = await import("./list.ts");
      exitWith(await list(selectors, { ...flags, ...options }, terminal));
    });

  program
    .command("history")
    .summary("show trends in failures, recovery times and flakiness")
    .description(
      "Appends new runs to drill-history/ and prints each drill's trend. Writes history.html, and metrics.prom for Prometheus.",
    )
    .option("--out <dir>", "folder of the runs; history.html and metrics.prom go here", "reports")
    .action(async (flags: { out: string }) => exitWith(await (await import("./history.ts")).history(flags, terminal)));

  addRunOptions(program.command("compare"))
    .summary("compare two versions of a runbook")
    .description(
      "Runs both versions once with the same fault and seed, to see whether the runbook still works. Prints a Markdown comment for the pull request to stdout.",
    )
    .argument("[drill]", "the drill to run (default: the one that uses the runbook)")
    .option("--runbook <file>", "the runbook in any form, or its NAME.plan.yaml (default: the drill's)")
    .requiredOption("--base <ref>", "git ref of the old version")
    .option("--head <ref>", "git ref of the new version (default: the working tree)")
    .option(
      "--pairs <n>",
      "also judge time and loss, with this many runs per version: at least 6; 9 tolerate one outlier",
      integerParser("a number of pairs", 6, MAX_REPEATS),
    )
    .addOption(
      new Option(
        "--fail-on <verdict>",
        "exit with 1 if worse, and with 4 if inconclusive or both versions fail",
      ).choices(["worse"]),
    )
    .action(async (drill: string | undefined, flags: CompareCommand) => {
      const { compare } = await import("../runner/experiments.ts");
      exitWith(await compare(drill, { ...flags, ...options, keep: false }, terminal));
    });

  addRunOptions(program.command("rto"))
    .summary("test a recovery time objective")
    .description(
      "Repeats a drill to decide with 95 % confidence whether it meets the objective, and writes a one-page statement. Exits with 0 if met, 1 if missed, 4 if undecided.",
    )
    .argument("<drill>", "a name, or the path of a drill.ts")
    .requiredOption("--objective <duration>", "the recovery time objective, e.g. 5m", parseDuration)
    .option(
      "--percentile <n>",
      "percentage of recoveries that must meet the objective; 95 needs 59 runs, 90 needs 29, 50 needs 5",
      integerParser("a percentile", 50, 99),
      95,
    )
    .option(
      "--runs <n>",
      "number of runs (default: the fewest that --percentile needs, and all must meet the objective); with more, some may miss it, e.g. 1 of 93 at percentile 95",
      integerParser("a number of runs", 1, MAX_REPEATS),
    )
    .addOption(
      new Option(
        "--sizes <gigabytes>",
        "measure recovery time against generated data, e.g. 0.1,1,4; --runs is per size (default: 3)",
      )
        .argParser(parseSizes)
        .conflicts(["data", "percentile"]),
    )
    .option("--runbook <file>", "follow your own runbook instead of the drill's")
    .action(async (drill: string, flags: RtoCommand) => {
      const { rto, rtoBySize } = await import("../runner/experiments.ts");
      exitWith(await (flags.sizes ? rtoBySize : rto)(drill, { ...flags, ...options, keep: false }, terminal));
    });

  program
    .command("merge")
    .summary("combine the results of --shard into one report")
    .description(
      "Copies the runs of all folders into one and judges them together. A shard that died or is missing is named, and keeps the result from passing. Exits with the verdict's code.",
    )
    .argument("<folder...>", "the --out folder of each shard")
    .requiredOption("--out <dir>", "folder for the merged results")
    .addHelpText("after", EXIT_CODES_HELP)
    .action(async (folders: string[], { out }: { out: string }) => {
      const { merge } = await import("./merge.ts");
      exitWith(await merge({ folders, out }, terminal));
    });

  program
    .command("report")
    .summary("judge a stored run or suite again, and write its reports")
    .description(
      "Recomputes a stored run's verdict from its ledger (its event log), and writes result.json, report.html, junit.xml, summary.md and allure-results/. " +
        "Given a suite's folder (the one with suite.json), does so for all of its runs, whose folders must be beside it.\n\n" +
        "Exits with the verdict's code. If a report cannot be written, still prints the verdict, and exits with 3.",
    )
    .argument("<run folder>", "e.g. reports/<run>, or a copy of it")
    .option("--allure", "also build Allure's site; needs allure-commandline and Java", false)
    .option("--json", "print result.json (suite.json for a suite) to stdout, the rest to stderr", false)
    .addHelpText("after", EXIT_CODES_HELP)
    .action(async (folder: string, flags: ReportFlags) => {
      const { reportCommand } = await import("../runner/stored-run.ts");
      exitWith(await reportCommand(folder, flags, terminal));
    });

  program
    .command("inspect")
    .summary("check a backup, or find the freshest data folder")
    .description(
      "Given a backup of etcd, looks for damage and says what it holds. With --max-age or --restore, a folder stands for its newest backup. Prints no name or value of a key.\n\n" +
        "Given data folders of dqlite (MicroK8s) or etcd, shows each one's last Raft log entry, any damage with the ways out, and how many log entries you would lose at most if you recovered from that folder. " +
        "Stop the members first, or pass copies of the folders. Opens files for reading only, and takes no lock.",
    )
    .argument("<path...>", "a snapshot, also in gzip, zip or tar; or data folders (dqlite: the one with metadata1)")
    .option("--max-age <duration>", "fail if the backup is older, e.g. 26h", parseDuration)
    .option("--restore", "also restore the backup without a network; for Kubernetes, list it through an API server")
    .option("--encryption-config <file>", "with --restore: the API server's EncryptionConfiguration")
    .option("--show-data", "with --restore: print the errors of etcd and the API server, which may name keys")
    .option(
      "--with <program=version>",
      "the version that must start on it, e.g. etcd=3.5.21 (repeatable)",
      parseVersion,
    )
    .option("--json", "print one JSON object", false)
    .addHelpText("after", INSPECT_EXIT_CODES_HELP)
    .action(async (paths: string[], flags: InspectFlags) => {
      const file = paths.find((path) => tryOr(() => statSync(resolve(terminal.cwd, path)).isFile(), false));
      if (file !== undefined && paths.length > 1)
        throw badInput(`${file} is a file. Name one backup, or data folders.`);
      if ((flags.encryptionConfig ?? flags.showData) !== undefined && flags.restore === undefined)
        throw badInput("--encryption-config and --show-data need --restore.");
      if (flags.restore === undefined && Object.keys(flags.with ?? {}).some((name) => name !== "etcd"))
        throw badInput("Without --restore, --with takes only a version of etcd.");
      if ((flags.maxAge ?? flags.restore) !== undefined && paths.length > 1) {
        throw badInput("--max-age and --restore take one backup, or one folder of backups.");
      }
      // With a backup's flags, a missing file must not be taken for a missing folder.
      if (file === undefined && (flags.maxAge ?? flags.restore) === undefined)
        exitWith(await (await import("./inspect.ts")).inspect(paths, flags, terminal));
      else exitWith(await (await import("./inspect-backup.ts")).inspectBackup(paths[0] ?? "", flags, terminal));
    });
  program
    .command("doctor")
    .summary("check the prerequisites and suggest fixes")
    .description(
      "Checks the required programs and Linux namespaces, and looks for leftovers of crashed runs. Exits with 0 when drills can run here, else with 3. Changes nothing.",
    )
    .option("--json", "print one JSON object, with every source and version of each program", false)
    .action(async (flags: { json: boolean }) => {
      const { doctor } = await import("./doctor.ts");
      exitWith(await doctor(flags, terminal));
    });

  program
    .command("install")
    .summary("download or build programs and images ahead of a run")
    .description(
      "Puts programs into the cache, e.g. for an image or a computer that will be offline. `run` does this by itself.\n\n" +
        "Where no registry answers, `install images` builds the drills' container images from Debian's packages; it needs root, Docker and an apt mirror. " +
        "`install kind-images` also builds kind's; it needs Go, and takes 10 to 20 minutes once.",
    )
    .argument("<name...>", "e.g. etcd, etcd@3.5.21, dqlite, k6, kind, kubectl, images, kind-images")
    .action(async (names: string[]) => exitWith(await (await import("./doctor.ts")).install(names, terminal)));

  program
    .command("clean")
    .summary("remove what crashed runs left behind")
    .description(
      "Kills the processes and removes the work folders of crashed runs. Keeps their reports and evidence, and touches nothing else. " +
        "A run that used --keep, or whose state file is damaged, is only removed if you name it. " +
        "Exits with 3 when a run could not be removed, after cleaning the others.\n\n" +
        "With --reports-older-than it removes the reports of old, finished runs and suites instead. It keeps each drill's latest run and latest passing run.",
    )
    .argument("[run...]", "names of runs (default: every crashed run)")
    .addOption(
      new Option("--reports-older-than <duration>", "remove the reports of older runs, e.g. 30d").argParser(parseAgeMs),
    )
    .option("--out <folder>", "with --reports-older-than: where the reports are", "reports")
    .action(async (runs: string[], flags: { reportsOlderThan?: number; out: string }) => {
      const { clean, cleanReports } = await import("./clean.ts");
      const { out, reportsOlderThan } = flags;
      if (reportsOlderThan === undefined) exitWith(await clean(runs, terminal));
      else if (runs.length === 0) exitWith(await cleanReports(resolve(terminal.cwd, out), reportsOlderThan, terminal));
      else
        throw new DrillError("usage", "clean", "--reports-older-than takes no names of runs: leave one of them out.");
    });

  return program;
}

function addRunOptions(command: Command): Command {
  return command
    .option(
      "--seed <n>",
      "reproduce a run: same writes, fault targets and fault timing (default: random, printed)",
      integerParser("a seed", 0, MAX_SEED),
    )
    .option("--out <dir>", "folder for the runs' records and reports", "reports")
    .option("--data <file>", "start from this backup of etcd; reports then hold no key name and no output of a step")
    .option("--show-data", "keep key names, output and logs in the reports, although they may quote the backup")
    .option(
      "--rate <n>",
      "writes per second of the workload (default: the drill's own)",
      integerParser("a rate", 1, MAX_WRITES_PER_SECOND),
    )
    .addOption(
      new Option("--max-rate <n>", "like --rate, but only for drills whose own rate is higher")
        .argParser(integerParser("a rate", 1, MAX_WRITES_PER_SECOND))
        .conflicts("rate"),
    )
    .option(
      "--reaction <duration>",
      "your team's time from alert to runbook, e.g. 5m; reported separately from the recovery time",
      parseDuration,
    )
    .option(
      "--with <program=version>",
      "run against this version, e.g. etcd=3.5.21, and install it if needed (repeatable)",
      parseVersion,
    )
    .addOption(
      new Option(
        "--substrate <kind>",
        "run nodes in Linux namespaces (process) or containers (docker) (default: process, unless the drill needs Docker)",
      ).choices(["process", "docker"] satisfies SubstrateKind[]),
    );
}

/** Parses a `--shard` value such as `2/3`, which means the second of three shards. */
function parseShard(text: string): Shard {
  const [, index, total] = /^([1-9]\d{0,3})\/([1-9]\d{0,3})$/.exec(text) ?? [];
  if (index === undefined || Number(index) > Number(total)) {
    throw new InvalidArgumentError("Expected a part and the number of parts, e.g. 1/3.");
  }
  return { index: Number(index), of: Number(total) };
}

function parseSizes(text: string): readonly number[] {
  const sizes = text.split(",").map(Number);
  if (sizes.some((size) => !(size >= 0.001 && size <= 100)) || new Set(sizes).size < sizes.length)
    throw new InvalidArgumentError("Expected different numbers of gigabytes from 0.001 to 100, such as 0.1,1,4.");
  return sizes;
}

function integerParser(label: string, min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!/^\d+$/.test(text) || value < min || value > max) {
      throw new InvalidArgumentError(`Expected ${label} from ${min} to ${max}.`);
    }
    return value;
  };
}

/** Parses one `--with` value, such as `etcd=3.5.21`, and adds it to the `versions` of earlier `--with` options. */
function parseVersion(text: string, versions: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  const [, name = "", version = ""] = /^([a-z][a-z0-9-]*)=v?(\d+\.\d+\.\d+(?:-[0-9A-Za-z.]+)?)$/.exec(text) ?? [];
  if (version === "") throw new InvalidArgumentError("Expected a program and its whole version, such as etcd=3.5.21.");
  if (Object.hasOwn(versions, name)) throw new InvalidArgumentError(`Two versions of ${name}: --matrix runs several.`);
  return { ...versions, [name]: version };
}

/** Parses a `--matrix` value such as `etcd=3.5.21,3.6.14`. */
function parseVersionMatrix(text: string): RunOptions["matrix"] {
  const [program = "", versionList = ""] = text.split("=");
  const versions = versionList
    .split(",")
    .map((version) => Object.entries(parseVersion(`${program}=${version}`))[0]?.[1] ?? "");
  if (new Set(versions).size !== versions.length) throw new InvalidArgumentError("A version is given twice.");
  return { program, versions };
}

/** Parses a duration such as `90s` into milliseconds. */
function parseDuration(text: string): number {
  const durationMs = parseDurationMs(text);
  if (!durationMs) throw new InvalidArgumentError("Expected a duration with its unit, such as 90s or 5m.");
  return durationMs;
}

/** Parses `--reports-older-than`. The minimum is one day, because newer runs may belong to an unfinished `run`. */
function parseAgeMs(text: string): number {
  const durationMs = parseDurationMs(text);
  if (!durationMs || durationMs < 86_400_000) throw new InvalidArgumentError("Expected a day or more, such as 30d.");
  return durationMs;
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
    terminal.stderr.write(`drillbook: ${printableLines(error.message)}\n`);
    return error.code === "usage" ? EXIT_USAGE : exitCodeOf(OUTCOME_BY_ERROR_CODE[error.code]);
  }
  const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
  terminal.stderr.write(`drillbook: a defect of Drillbook itself: ${printableLines(text)}\n`);
  return exitCodeOf("broken");
}
