/** Measures the CPU time of the packed package's commands, in a usual project and in one ten times its size. */
import { cpSync, mkdtempDisposableSync, readFileSync, symlinkSync, mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { execa, execaNode } from "execa";
import { writeProject } from "./command-inputs.ts";
import { median, resultRow } from "./figures.ts";

const THIS_CLONE = join(import.meta.dirname, "../..");
const REPORTER = join(import.meta.dirname, "first-phase-reporter.mjs");
const LARGE_SCALE = 10;

interface TimedCommand {
  readonly args: readonly string[];
  /** Any other code means that the command has not done its work. Default: only 0. */
  readonly exitCodes?: readonly number[];
  /** Set if the size of the project does not matter. */
  readonly hasNoInput?: boolean;
  /** The file to which the command writes its own CPU time, in milliseconds. Default: the time until its exit counts. */
  readonly cpuFile?: string;
}

const COMMANDS: Readonly<Record<string, TimedCommand>> = {
  "`--help`": { args: ["--help"], hasNoInput: true },
  "`complete`": { args: ["complete", "--", "run", ""] },
  "`list`": { args: ["list"] },
  // The new plan has open questions.
  "`read`": { args: ["read", "long.md", "--write"], exitCodes: [3] },
  "`init`": {
    args: [
      "init",
      "long.md",
      "--section=top",
      "--platform=etcd",
      "--site=defaults",
      "--fault=quorum-loss",
      "--backup=none",
    ],
  },
  "`report`": { args: ["report", "run"] },
  "`inspect`": { args: ["inspect", "backup/snapshot.db"] },
  "`merge`": { args: ["merge", "shards/1", "shards/2", "--out=merged"], exitCodes: [0, 4] },
  "`doctor`": { args: ["doctor"], exitCodes: [0, 3, 4] },
  // A plain `clean` would empty the user's cache of generated data.
  "`clean`": { args: ["clean", "--reports-older-than=36500d"] },
  "`run`, until its first phase": {
    args: ["run", "restore", `--reporter=${REPORTER}`],
    exitCodes: [130],
    cpuFile: "first-phase-cpu-ms",
  },
};

/**
 * Runs the versions in turn, so that other load on the host affects both alike.
 * @param baseline the path of an installed clone of an earlier version. If it is empty, only this version is timed.
 */
export async function benchCommands(baseline: string, folder: string, rounds: number): Promise<readonly string[]> {
  const packages = [await pack(THIS_CLONE, join(folder, "now"))];
  if (baseline !== "") packages.push(await pack(resolve(baseline), join(folder, "baseline")));

  return timeCommands(packages, folder, rounds);
}

/** @param packages the folders of this version and, optionally, of the baseline. */
export async function timeCommands(packages: readonly string[], folder: string, rounds: number): Promise<string[]> {
  const usualProject = join(folder, "usual");
  const largeProject = join(folder, "large");
  await writeProject(usualProject, 1);
  await writeProject(largeProject, LARGE_SCALE);

  const rows: string[] = [];
  for (const [name, command] of Object.entries(COMMANDS)) {
    // The first use of a command fills the compile cache.
    await timeRounds(command, packages, usualProject, 1);

    const usual = await timeRounds(command, packages, usualProject, rounds);
    rows.push(rowOf(name, usual));
    if (command.hasNoInput) continue;

    const large = await timeRounds(command, packages, largeProject, rounds);
    rows.push(rowOf(`${name}, ten times the input`, large, usual));
  }

  return rows;
}

/** For each package, the CPU time of each round in milliseconds. */
type Times = readonly (readonly number[])[];

function rowOf(label: string, [nowMs = [], baselineMs]: Times, usual?: Times): string {
  const ratioTo = (otherMs: readonly number[]): string => (median(nowMs) / median(otherMs)).toFixed(2);
  const notes: string[] = [];

  if (usual?.[0] !== undefined) notes.push(`${ratioTo(usual[0])} times the usual input`);
  if (baselineMs !== undefined) {
    notes.push(`${ratioTo(baselineMs)} times the baseline's ${median(baselineMs).toFixed(0)} ms`);
  }

  return resultRow(label, nowMs, "ms", undefined, notes.join("; "));
}

/** Builds, packs and unpacks a clone. Returns the package's folder. */
async function pack(clone: string, folder: string): Promise<string> {
  const dist = join(folder, "dist");
  await execaNode(join(clone, "scripts/build.mjs"), [dist]);
  const { stdout: tarball } = await execa("npm", ["pack", "--silent", dist], { cwd: folder });

  await execa("tar", ["--extract", `--file=${tarball}`], { cwd: folder });
  return join(folder, "package");
}

async function timeRounds(
  command: TimedCommand,
  packages: readonly string[],
  project: string,
  rounds: number,
): Promise<Times> {
  const times = packages.map((): number[] => []);

  for (let round = 0; round < rounds; round++) {
    for (const [index, packageDir] of packages.entries()) {
      times[index]?.push(await timeOnce(command, packageDir, project));
    }
  }

  return times;
}

/** Runs the command in a fresh copy of the project. The time includes its child processes. */
async function timeOnce(
  { args, cpuFile, exitCodes = [0] }: TimedCommand,
  packageDir: string,
  project: string,
): Promise<number> {
  using copy = mkdtempDisposableSync(`${project}-`);
  cpSync(project, copy.path, { recursive: true });
  mkdirSync(join(copy.path, "node_modules"));
  symlinkSync(packageDir, join(copy.path, "node_modules/drillbook"));

  const command = [process.execPath, "node_modules/drillbook/harness/cli/drillbook.js", ...args];
  const script = 'TIMEFORMAT="%3U %3S"; time "$@" 2>&1';
  const options = { cwd: copy.path, env: { LC_NUMERIC: "C" }, stdin: "ignore", reject: false } as const;
  const { exitCode, stderr, stdout } = await execa("bash", ["-c", script, "bash", ...command], options);
  if (!exitCodes.includes(exitCode ?? NaN)) throw new Error(`${args.join(" ")} exited with ${exitCode}:\n${stdout}`);

  if (cpuFile !== undefined) return Number(readFileSync(join(copy.path, cpuFile), "utf8"));

  const [userSeconds, systemSeconds] = stderr.split(" ");
  return Math.round((Number(userSeconds) + Number(systemSeconds)) * 1000);
}
