/**
 * `npm run test-host`: runs jobs on a second host, which is an ordinary process of this one (User-Mode Linux). See
 * docs/contributing/docker.md. Needs root and Docker. Exit codes: 0 passed; 1 a job failed; 2 bad arguments; 3 the host
 * failed; 130 interrupted.
 */
import { cpSync, existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { basename, join, resolve } from "node:path";
import { Command } from "commander";
import { execa } from "execa";
import { badInput, DrillError, messageOf, unknownName } from "../harness/core/index.ts";
import { provideImage } from "../harness/runner/in-container/build-image.ts";
import { imagesOfSet, install, requireEngine } from "../harness/runner/install.ts";
import { DEFAULT_KUBERNETES, ensureImage, etcdOfKubeadm, officialImageOf } from "../harness/sandbox/programs/index.ts";
import type { BuildContext } from "./build-imitations/build-steps.ts";
import { ensureRootDisk, makeInputDisk, makeSwapDisk } from "./test-host/disks.ts";
import { JOBS } from "./test-host/jobs.ts";
import { ensureKernel } from "./test-host/kernel.ts";

/** The default of Debian 13 and Ubuntu 24.04. */
const MIN_MAPPINGS = 1_048_576;

const command = new Command("npm run test-host --")
  .argument("<job...>", `${Object.keys(JOBS).join(", ")}, or a Bash script that root runs in a copy of the clone`)
  .option("--kubernetes <version>", "the version of kind's nodes", DEFAULT_KUBERNETES)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse();
const { kubernetes } = command.opts<{ kubernetes: string }>();

const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => interruption.abort());

try {
  const failedJobs = await runJobs(command.args);
  console.log(failedJobs === "" ? "All jobs passed." : `These jobs failed: ${failedJobs}`);
  process.exitCode = failedJobs === "" ? 0 : 1;
} catch (error) {
  console.error(interruption.signal.aborted ? "Interrupted." : messageOf(error));
  process.exitCode = exitCodeOfError(error);
}

/** Returns the names of the jobs that failed, separated by spaces. */
async function runJobs(names: readonly string[]): Promise<string> {
  const jobs = names.map((name) => ({ name: basename(name), script: scriptOf(name) }));
  if (process.getuid?.() !== 0) throw badInput("Only root can make the test host's disk. Run this with sudo.");
  requireEnoughMappings();

  const engine = await requireEngine();
  mkdirSync(engine.machine.cacheDir, { recursive: true });
  using scratch = mkdtempDisposableSync(join(engine.machine.cacheDir, ".unfinished-"));
  const build = { engine, progress: console.log, signal: interruption.signal, tmpDir: scratch.path };

  const images = await fetchProgramsAndImages(build);
  const kernel = await ensureKernel(engine.machine, build);
  const rootDisk = await ensureRootDisk(build);
  const disks = [rootDisk.file, await makeInputDisk(build, { rootDisk, images, jobs }), await makeSwapDisk(build)];

  const outputDir = resolve("reports/test-host", new Date().toISOString().replaceAll(/[-:]|\.\d+/g, ""));
  mkdirSync(outputDir, { recursive: true });
  console.log(`booting the test host; its log and reports go to ${outputDir}`);

  try {
    await boot(kernel, disks, outputDir, build);
  } finally {
    const imageList = join(outputDir, "images");
    if (existsSync(imageList)) cpSync(imageList, rootDisk.imageList);
  }

  const result = join(outputDir, "failed-jobs");
  if (!existsSync(result)) throw new Error(`The test host stopped early. See ${join(outputDir, "console")}.`);
  return readFileSync(result, "utf8").trim();
}

/** User-Mode Linux may map each page separately. At the old default limit, Node crashes once it uses about 300 MB. */
function requireEnoughMappings(): void {
  const limit = Number(readFileSync("/proc/sys/vm/max_map_count", "utf8"));
  if (limit >= MIN_MAPPINGS) return;

  throw badInput(
    `The test host needs more memory mappings than ${limit}. Run: sysctl vm.max_map_count=${MIN_MAPPINGS}`,
  );
}

function scriptOf(name: string): string {
  const job = JOBS[name];
  if (job !== undefined) return job(kubernetes);

  if (!existsSync(name)) throw badInput(unknownName("job", name, Object.keys(JOBS)));
  return readFileSync(name, "utf8");
}

/** Returns the images' names in the engine. */
async function fetchProgramsAndImages(build: BuildContext): Promise<readonly string[]> {
  const kindPrograms = ["kind", `kubectl@${kubernetes}`, `crictl@${kubernetes}`, `etcd@${etcdOfKubeadm(kubernetes)}`];
  await install(["etcd", "rclone", "mc", ...kindPrograms], { ...build, status: () => {} });

  const ownImages = imagesOfSet(`kind-images@${kubernetes}`);
  const names = new Set([await provideImage(build.engine, build)]);
  for (const image of [...ownImages, ...ownImages.map(officialImageOf), "registry:2"]) {
    names.add(await ensureImage(build.engine, image, build));
  }
  return [...names];
}

/** Resolves when the host has switched itself off. Meanwhile, it prints the jobs' output. */
async function boot(kernel: string, disks: readonly string[], outputDir: string, build: BuildContext): Promise<void> {
  const args = [
    ...disks.map((file, index) => `ubd${index}=${file}`),
    ...["root=/dev/ubda", "rw", "mem=8G", "seccomp=on", "con=null", "con0=null,fd:1", "ssl=null"],
    // The test host sees no other file of this one.
    `hostfs=${outputDir}`,
    `uml_dir=${build.tmpDir}`,
    "systemd.unit=job.service",
    "systemd.mask=getty.target",
    "systemd.show_status=error",
  ];

  const log = join(outputDir, "log");
  writeFileSync(log, "");

  // Each system call switches between two processes of this host. On one core, that is so much faster that a second
  // processor would slow Kubernetes down.
  const onOneCore = ["--cpu-list", String(availableParallelism() - 1), kernel, ...args];

  // User-Mode Linux signals its whole process group when it ends, so it gets one of its own.
  const output = { file: join(outputDir, "console") };
  const host = execa("taskset", onOneCore, {
    detached: true,
    stdin: "ignore",
    stdout: output,
    cancelSignal: build.signal,
  });
  const tail = execa("tail", ["--follow", "--lines=+1", `--pid=${host.pid}`, log], { stdout: "inherit" });

  await Promise.all([host, tail.catch(() => {})]);
}

function exitCodeOfError(error: unknown): number {
  if (interruption.signal.aborted) return 130;
  return error instanceof DrillError && error.code === "usage" ? 2 : 3;
}
