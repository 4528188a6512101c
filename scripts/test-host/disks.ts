/** Makes the test host's disks. Each is a sparse file. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { examplesOf, ROOT } from "../../fixtures/helpers/live/user-project.ts";
import { ensureCachedFolder } from "../../harness/sandbox/programs/cache.ts";
import { BASE_IMAGE, buildOnlineImage, ensureImagePulled, imageId } from "../../harness/sandbox/programs/docker.ts";
import { outputOf, type DockerEngine } from "../../harness/sandbox/programs/index.ts";
import { findOnPath } from "../../harness/sandbox/programs/program.ts";
import { docker, type BuildContext } from "../build-imitations/build-steps.ts";

const ROOT_IMAGE = "drillbook/test-host:latest";
const SWAP_BYTES = 2 ** 30;
/** Folders of the cache that hold no programs for a drill. */
const NOT_PROGRAMS = /^(?:\.|docker-engine$|test-host-)/;

/** It keeps Docker's images from one run to the next. */
export interface RootDisk {
  readonly file: string;
  /** A line `NAME ID` for each image on the disk. */
  readonly imageList: string;
}

export async function ensureRootDisk(build: BuildContext): Promise<RootDisk> {
  const { engine, progress, signal, tmpDir } = build;

  const folder = await ensureCachedFolder(engine.machine, "test-host-disk", async (outputDir) => {
    progress("making the test host's disk");
    const base = await ensureImagePulled(engine, BASE_IMAGE, build);
    const image = { tag: ROOT_IMAGE, context: join(import.meta.dirname, "root"), flags: [`--build-arg=BASE=${base}`] };
    outputOf("docker build", await buildOnlineImage(engine, image, { signal }));

    const archive = join(tmpDir, "root.tar");
    const container = await docker(build, "create", ROOT_IMAGE, "true");
    await docker(build, "export", `--output=${archive}`, container);
    await docker(build, "rm", container);
    await docker(build, "rmi", ROOT_IMAGE);

    const rootDir = join(tmpDir, "root");
    mkdirSync(rootDir);
    // With that file, systemd would take the host for a container.
    await execa("tar", ["--extract", "--exclude=.dockerenv", "--file", archive, "--directory", rootDir]);
    // A Dockerfile cannot write these, because Docker mounts its own.
    writeFileSync(join(rootDir, "etc/hostname"), "test-host\n");
    writeFileSync(join(rootDir, "etc/hosts"), "127.0.0.1 localhost test-host\n");

    await makeFileSystem(rootDir, join(outputDir, "disk"));
    writeFileSync(join(outputDir, "images"), "");
  });

  return { file: join(folder, "disk"), imageList: join(folder, "images") };
}

interface Input {
  readonly rootDisk: RootDisk;
  /** Names in the engine. */
  readonly images: readonly string[];
  readonly jobs: readonly { readonly name: string; readonly script: string }[];
}

/** The test host has no network, so this disk has all that its jobs need. Returns its path. */
export async function makeInputDisk(build: BuildContext, { images, jobs, rootDisk }: Input): Promise<string> {
  const { engine, progress, signal, tmpDir } = build;
  const inputDir = join(tmpDir, "input");
  const run = execa({ cancelSignal: signal, cwd: ROOT });
  for (const name of ["bin", "cache/drillbook", "clone", "jobs"]) mkdirSync(join(inputDir, name), { recursive: true });

  progress("packing Drillbook");
  const [install = ""] = examplesOf("docs/tutorials/etcd.md", "sh");
  await run({ env: { PROJECT: join(inputDir, "project") } })`bash -ec ${install}`;

  const { stdout: files } = await run({ lines: true })`git ls-files --cached --others --exclude-standard`;
  const presentFiles = files.filter((file) => existsSync(join(ROOT, file)));
  await run("cp", ["--archive", "--parents", ...presentFiles, "node_modules", join(inputDir, "clone")]);
  addNodeAndNpx(engine, inputDir);

  const { cacheDir } = engine.machine;
  const programs = readdirSync(cacheDir).filter((name) => !NOT_PROGRAMS.test(name));
  await run("cp", ["--archive", "--link", ...programs, join(inputDir, "cache/drillbook")], { cwd: cacheDir });

  const newImages = await imagesNotOn(rootDisk, engine, images);
  if (newImages.length > 0) await docker(build, "save", `--output=${join(inputDir, "images.tar")}`, ...newImages);

  cpSync(join(import.meta.dirname, "run-jobs.sh"), join(inputDir, "run-jobs.sh"));
  for (const [index, { name, script }] of jobs.entries()) {
    writeFileSync(join(inputDir, `jobs/${index}-${name}`), script);
  }

  const file = join(tmpDir, "input-disk");
  await makeFileSystem(inputDir, file);
  return file;
}

function addNodeAndNpx({ machine }: DockerEngine, inputDir: string): void {
  const npmDir = dirname(dirname(realpathSync(findOnPath(machine, "npm") ?? "npm")));
  cpSync(npmDir, join(inputDir, "npm"), { recursive: true });

  symlinkSync("../npm/bin/npx-cli.js", join(inputDir, "bin/npx"));
  symlinkSync("../clone/node_modules/.bin/node", join(inputDir, "bin/node"));
}

async function imagesNotOn(disk: RootDisk, engine: DockerEngine, images: readonly string[]): Promise<string[]> {
  const linesOfDisk = readFileSync(disk.imageList, "utf8").split("\n");
  const newImages: string[] = [];

  for (const image of images) {
    const id = await imageId(engine, image);
    if (!linesOfDisk.includes(`${image} ${id}`)) newImages.push(image);
  }
  return newImages;
}

/** GitHub's runners have swap, and a kubelet refuses that by default. Returns the disk's path. */
export async function makeSwapDisk({ tmpDir }: BuildContext): Promise<string> {
  const file = join(tmpDir, "swap-disk");

  writeFileSync(file, "");
  truncateSync(file, SWAP_BYTES);
  await execa("mkswap", [file]);
  return file;
}

async function makeFileSystem(folder: string, file: string): Promise<void> {
  await execa("mkfs.ext4", ["-q", "-d", folder, file, "30G"]);
}
