/** `npm run image`: builds the container image `drillbook` from this clone. Exit codes: 0 built; 3 failed; 4 no Docker. */
import { cpSync, mkdirSync, mkdtempDisposableSync, readFileSync, renameSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { execa } from "execa";
import { messageOf } from "../harness/core/index.ts";
import { engineEnvironment } from "../harness/machine/index.ts";
import { outputOf } from "../harness/tools/command.ts";
import { dockerCommand, findEngine, type DockerEngine } from "../harness/tools/docker.ts";
import { resolvePrograms } from "../harness/tools/index.ts";
import { ensureBaseImage } from "../harness/tools/base-image.ts";

const ROOT = dirname(import.meta.dirname);

/** Builds the image. Docker's layer cache makes a second build quick. @throws if a step fails. */
export async function buildImage(engine: DockerEngine, tag = "drillbook"): Promise<void> {
  const options = { progress: console.error, signal: new AbortController().signal };
  console.error(`building the image ${tag}: a few minutes the first time`);
  await ensureBaseImage(engine, "trixie", options);

  using context = mkdtempDisposableSync(join(tmpdir(), "drillbook-image-"));
  cpSync(join(ROOT, "scripts/image"), context.path, { recursive: true });
  await execa(process.execPath, ["scripts/build.mjs", join(context.path, "dist")], { cwd: ROOT });

  const engineArch = outputOf("docker version", await dockerCommand(engine, ["version", "--format={{.Server.Arch}}"]));
  const arch = engineArch === "amd64" ? "x64" : engineArch;
  await downloadNode(arch, context.path);

  // The image has no Go and no micromamba. So where this computer's programs fit, pass them on through the cache.
  const cacheDir = join(context.path, "cache");
  mkdirSync(cacheDir);
  if (process.platform === "linux" && process.arch === arch) {
    await copyCachedPrograms(cacheDir);
  }

  // Containers of Drillbook's private engine have no outside access, and Testcontainers' builder has no `--network`.
  await execa(engine.client, ["build", "--quiet", "--network", "host", "--tag", tag, context.path], {
    env: engineEnvironment(engine),
  });
  console.error(`built the image ${tag}`);
}

async function downloadNode(arch: string, folder: string): Promise<void> {
  const { optionalDependencies } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const name = `node-linux-${arch}`;
  const version = optionalDependencies[name];

  const { stdout: tarball } = await execa("npm", ["pack", "--silent", `${name}@${version}`], { cwd: folder });
  renameSync(join(folder, tarball), join(folder, "node.tgz"));
}

async function copyCachedPrograms(cacheDir: string): Promise<void> {
  const programs = await resolvePrograms(["etcd", "k6"], { progress: console.error });

  for (const { path } of programs.filter(({ source }) => source !== "path")) {
    const folder = dirname(path);
    cpSync(folder, join(cacheDir, basename(folder)), { recursive: true });
  }
}

async function main(): Promise<number> {
  const engine = await findEngine();
  if (!("version" in engine)) {
    console.error(`No Docker engine answers: ${engine.reason}. To have one: ${engine.remedy}.`);
    return 4;
  }

  try {
    await buildImage(engine);
    return 0;
  } catch (error) {
    console.error(messageOf(error));
    return 3;
  }
}

if (import.meta.main) process.exitCode = await main();
