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
  const { optionalDependencies } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
  const nodePackage = `node-linux-${arch}@${optionalDependencies[`node-linux-${arch}`]}`;
  const { stdout: tarball } = await execa("npm", ["pack", "--silent", nodePackage], { cwd: context.path });
  renameSync(join(context.path, tarball), join(context.path, "node.tgz"));

  // The image has no Go and no micromamba. So where this computer's programs fit, pass them on through the cache.
  mkdirSync(join(context.path, "cache"));
  const fits = process.platform === "linux" && process.arch === arch;
  for (const { path, source } of fits ? await resolvePrograms(["etcd", "k6"], options) : [])
    if (source !== "path")
      cpSync(dirname(path), join(context.path, "cache", basename(dirname(path))), { recursive: true });

  // Build on the host network, because containers of Drillbook's private engine have no outside access.
  await execa(engine.client, ["build", "--quiet", "--network", "host", "--tag", tag, context.path], {
    env: engineEnvironment(engine),
  });
  console.error(`built the image ${tag}`);
}

if (import.meta.main) {
  const engine = await findEngine();
  try {
    if ("version" in engine) await buildImage(engine);
    else console.error(`No Docker engine answers: ${engine.reason}. To have one: ${engine.remedy}.`);
    process.exitCode = "version" in engine ? 0 : 4;
  } catch (error) {
    console.error(messageOf(error));
    process.exitCode = 3;
  }
}
