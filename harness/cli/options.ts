/** The flags and parsers that several commands share. */
import { InvalidArgumentError, Option, type Command } from "commander";
import { MAX_GIGABYTES, parseDurationMs } from "../core/index.ts";
import type { Shard } from "../ledger/index.ts";
import { SNAP_OPTIONS } from "../runner/with-values.ts";
import type { SubstrateKind } from "../sandbox/machine/index.ts";
import { SEED_COUNT } from "../runner/options.ts";

export const DEFAULT_OUT = "reports";

/** Headings in `--help`. Options that have no group of their own are listed first, under `COMMON_OPTIONS`. */
const COMMON_OPTIONS = "Options:";
export const DATA_OPTIONS = "Data and load:";
export const ENVIRONMENT_OPTIONS = "Versions and machines:";

/** The highest `--rate`. At more writes per second, the harness itself is the bottleneck. */
const MAX_WRITES_PER_SECOND = 5000;

/** The highest `--repeat`. This many runs take about half a week, at one minute per run. */
export const MAX_REPEATS = 5000;

/** The highest `--jobs`. It only catches typos: a computer runs out of memory long before this many drills. */
const MAX_JOBS = 64;

export function addImageOptions(command: Command): Command {
  return command
    .option(
      "--image",
      "run inside Drillbook's Docker image, which has root access to the Docker host (default: only if needed, and after asking you)",
    )
    .option("--no-image", "never use Drillbook's Docker image");
}

export function addRunOptions(command: Command): Command {
  command
    .option(
      "--seed <n>",
      "reproduce an earlier run's writes, fault targets and fault timing (default: a random seed, which is printed)",
      integerParser("a seed", 0, SEED_COUNT - 1),
    )
    .option("--out <dir>", "directory to write logs and reports to", DEFAULT_OUT)
    .option(
      "--reaction <duration>",
      "how long you assume that your team takes to respond to the alert, e.g. 5m; reported separately from the measured time",
      parseDuration,
    );

  command
    .optionsGroup(DATA_OPTIONS)
    .option(
      "--data <file>",
      "start the cluster from this etcd backup; to protect your data, reports then omit key names and command output",
    )
    .addOption(
      new Option(
        "--size <gigabytes>",
        "start the cluster with a generated database of this size, e.g. 0.5, and check that all of it comes back",
      )
        .argParser(parseSize)
        .conflicts("data"),
    )
    .option(
      "--show-data",
      "include key names, command output and logs in the reports, even though they may contain your secrets, or data from your backup",
    )
    .option(
      "--rate <n>",
      "writes per second that the test clients send (default: set by the drill)",
      integerParser("a rate", 1, MAX_WRITES_PER_SECOND),
    );

  command
    .optionsGroup(ENVIRONMENT_OPTIONS)
    .option(
      "--with <program=version>",
      "run against this version, e.g. etcd=3.5.21, and install it if needed. On MicroK8s, snap=FILE and base=FILE run the real snap (repeatable)",
      parseVersionOrFile,
    )
    .addOption(
      new Option(
        "--substrate <type>",
        "how to run the test machines: process uses Linux namespaces, and docker uses containers. The default is process, unless the drill needs Docker",
      ).choices(["process", "docker"] satisfies SubstrateKind[]),
    );

  return addImageOptions(command).optionsGroup(COMMON_OPTIONS);
}

/** @param defaultValue describes the command's default. */
export function jobsOption(defaultValue = "1"): Option {
  return new Option(
    "--jobs <n>",
    `do up to n runs in parallel; if the host has too few CPUs for them, recoveries take longer, and results may be inconclusive (default: ${defaultValue})`,
  ).argParser(integerParser("a number of runs", 1, MAX_JOBS));
}

export function shardOption(): Option {
  return new Option(
    "--shard <i/n>",
    "split the runs across n CI jobs and run only part i, e.g. 1/3. Combine the results with `drillbook merge`",
  ).argParser(parseShard);
}

export function resumeOption(): Option {
  return new Option(
    "--resume",
    "continue an interrupted --shard job, skipping the runs that have already finished in --out. The original command must also have used --resume",
  );
}

/** Parses a `--shard` value such as `2/3`, which means the second of three shards. */
function parseShard(text: string): Shard {
  const [, index, total] = /^([1-9]\d{0,3})\/([1-9]\d{0,3})$/.exec(text) ?? [];
  if (index === undefined || Number(index) > Number(total)) {
    throw new InvalidArgumentError("Expected a shard number and the total number of shards, e.g. 1/3.");
  }
  return { index: Number(index), of: Number(total) };
}

export function parseSize(text: string): number {
  const gigabytes = Number(text);
  const isInRange = gigabytes >= 0.001 && gigabytes <= MAX_GIGABYTES;
  if (!isInRange) {
    throw new InvalidArgumentError(
      `Expected a size in GB from 0.001 to ${MAX_GIGABYTES}, without a unit, such as 0.5.`,
    );
  }
  return gigabytes;
}

export function integerParser(label: string, min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (!/^\d+$/.test(text) || value < min || value > max) {
      throw new InvalidArgumentError(`Expected ${label} from ${min} to ${max}.`);
    }
    return value;
  };
}

type WithValues = Readonly<Record<string, string>>;

function parseVersionOrFile(text: string, values?: WithValues): WithValues {
  const isFile = SNAP_OPTIONS.some((name) => text.startsWith(`${name}=`));
  return isFile ? parseSnapFile(text, values) : parseVersion(text, values);
}

/** Parses `snap=FILE` or `base=FILE`, and adds it to the values of earlier `--with` options. */
export function parseSnapFile(text: string, values: WithValues = {}): WithValues {
  const [name = "", file] = text.split(/=(.+)/);
  if (file === undefined || !SNAP_OPTIONS.includes(name)) {
    throw new InvalidArgumentError("Expected snap=FILE or base=FILE.");
  }

  return { ...values, [name]: file };
}

/** Parses one `--with` value, such as `etcd=3.5.21`, and adds it to the `versions` of earlier `--with` options. */
export function parseVersion(
  text: string,
  versions: Readonly<Record<string, string>> = {},
): Readonly<Record<string, string>> {
  if (text.includes(",")) throw new InvalidArgumentError("Expected one version. To test several, use --matrix.");

  const match = /^([a-z][a-z0-9-]*)=v?(\d+\.\d+(\.\d+(?:-[0-9A-Za-z.]+)?)?)$/.exec(text);
  const [, name = "", version = "", patch] = match ?? [];

  // kind has images of only a few patch releases, so a minor version is enough for Kubernetes.
  if (patch === undefined && name !== "kubernetes") {
    throw new InvalidArgumentError("Expected a program and its full version, such as etcd=3.5.21, or kubernetes=1.36.");
  }
  if (Object.hasOwn(versions, name)) {
    throw new InvalidArgumentError(`You passed two versions of ${name}. To test several, use --matrix.`);
  }
  return { ...versions, [name]: version };
}

/** Parses a duration such as `90s` into milliseconds. */
export function parseDuration(text: string): number {
  const durationMs = parseDurationMs(text);
  if (!durationMs) throw new InvalidArgumentError("Expected a duration with its unit, such as 90s or 5m.");
  return durationMs;
}
