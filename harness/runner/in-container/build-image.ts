/** Pulls or builds the image. */
import { hash } from "node:crypto";
import { cpSync, mkdtempDisposableSync, readFileSync, renameSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DrillError } from "../../core/index.ts";
import {
  BASE_IMAGE,
  buildOnBase,
  dockerCommand,
  ensureImagePulled,
  ensurePackageLayer,
  imageId,
  IMAGES_DIR,
  localHost,
  nameOnBase,
  outputOf,
  runPackageManager,
  type DockerEngine,
} from "../../sandbox/programs/index.ts";

const DOCKERFILE = join(IMAGES_DIR, "runner/Dockerfile");
const PINS_FILE = join(IMAGES_DIR, "runner/npm-packages.json");

/**
 * GOPROXY may hold a password. Docker records every build argument in an image's history, except those for proxies,
 * and its classic builder has no secrets. So the value travels as the FTP proxy, which the build does not need.
 */
const GOPROXY_BUILD_ARGS = ["HAS_HIDDEN_GOPROXY=1", "FTP_PROXY", "ftp_proxy"];

type Pins = Readonly<Record<string, { readonly spec: string; readonly integrity: string }>>;

interface FetchOptions {
  readonly progress: (line: string) => void;
  readonly signal: AbortSignal;
}

interface Build {
  readonly tag: string;
  /** A stage of the Dockerfile. `drillbook` needs the package in the context's `dist`. */
  readonly target: "runner" | "drillbook";
  readonly contextDir: string;
}

/**
 * Returns the name of an image that the engine has, with these Debian packages added.
 * @throws DrillError `environment`.
 */
export async function provideImage(
  engine: DockerEngine,
  options: FetchOptions,
  packages: readonly string[] = [],
): Promise<string> {
  const base = await provideBase(engine, options);
  return ensurePackageLayer(engine, base, packages, options);
}

/** The user's own image, the one of this release, or one that is built here. */
async function provideBase(engine: DockerEngine, options: FetchOptions): Promise<string> {
  const ownImage = process.env["DRILLBOOK_IMAGE_NAME"];
  if (ownImage) {
    if (await tryPull(engine, ownImage, options)) return ownImage;
    throw new DrillError("environment", "image", `DRILLBOOK_IMAGE_NAME: Docker cannot find or pull ${ownImage}.`);
  }

  // This name is never pulled: on Docker Hub, it is not ours.
  const inputs = readFileSync(DOCKERFILE, "utf8") + readFileSync(PINS_FILE, "utf8");
  const tag = `drillbook/runner:${hash("sha256", inputs).slice(0, 12)}`;
  if ((await imageId(engine, tag, options.signal)) !== undefined) return tag;

  // Only a release has this field.
  const { image } = createRequire(import.meta.url)("../../../package.json") as { readonly image?: string };
  if (image !== undefined && (await tryPull(engine, image, options))) return image;

  const name = nameOnBase(tag, await ensureImagePulled(engine, BASE_IMAGE, options));
  if ((await imageId(engine, name, options.signal)) !== undefined) return name;

  using context = mkdtempDisposableSync(join(tmpdir(), "drillbook-image-"));
  await buildTarget(engine, { tag: name, target: "runner", contextDir: context.path }, options);
  return name;
}

async function tryPull(engine: DockerEngine, image: string, { progress, signal }: FetchOptions): Promise<boolean> {
  if ((await imageId(engine, image, signal)) !== undefined) return true;

  progress(`pulling ${image}`);
  const { error, ok } = await dockerCommand(engine, ["pull", "--quiet", image], { signal });
  if (!ok) progress(error);
  return ok;
}

/** Builds for the engine's architecture. @throws DrillError `environment`. */
export async function buildTarget(engine: DockerEngine, build: Build, options: FetchOptions): Promise<void> {
  const { contextDir, tag, target } = build;
  const { progress, signal } = options;
  const base = await ensureImagePulled(engine, BASE_IMAGE, options);
  progress(`building the image ${tag} (first run only, takes a few minutes)`);

  const arch = outputOf("docker version", await dockerCommand(engine, ["version", "--format={{.Server.Arch}}"]));
  await writeContext(contextDir, [arch], signal);

  // Only BuildKit sets TARGETARCH by itself.
  const buildArgs = [`TARGETARCH=${arch}`, ...GOPROXY_BUILD_ARGS];
  const flags = ["--force-rm", `--target=${target}`, ...buildArgs.map((value) => `--build-arg=${value}`)];

  const image = { tag, base, context: contextDir, flags };
  const { ok, stderr, stdout } = await buildOnBase(withHiddenGoProxy(engine), image, { signal });
  if (ok) return;

  const lastLines = `${stdout}\n${stderr}`.trim().split("\n").slice(-12);
  throw new DrillError("environment", "image", `docker build of ${DOCKERFILE} failed:\n${lastLines.join("\n")}`);
}

/** The engine with the values of `GOPROXY_BUILD_ARGS` in its client's environment. */
function withHiddenGoProxy(engine: DockerEngine): DockerEngine {
  const { GOPROXY = "" } = engine.machine.environment;
  const environment = { ...engine.machine.environment, FTP_PROXY: GOPROXY, ftp_proxy: GOPROXY };
  return { ...engine, machine: { ...engine.machine, environment } };
}

/** Node comes through npm, which knows the user's registry. */
export async function writeContext(folder: string, archs: readonly string[], signal?: AbortSignal): Promise<void> {
  cpSync(DOCKERFILE, join(folder, "Dockerfile"));

  const pins = JSON.parse(readFileSync(PINS_FILE, "utf8")) as Pins;

  for (const name of ["npm", ...archs.map((arch) => `node-${arch}`)]) {
    const pin = pins[name];
    if (pin === undefined) throw new DrillError("environment", "image", "The image needs amd64 or arm64.");

    const args = ["pack", "--loglevel=error", "--pack-destination", folder, pin.spec];
    const result = await runPackageManager(localHost(), "npm", args, { signal });
    const tarball = join(folder, outputOf(`npm pack ${pin.spec}`, result));

    if (`sha512-${hash("sha512", readFileSync(tarball), "base64")}` !== pin.integrity) {
      throw new DrillError("environment", "image", `${pin.spec} has a wrong checksum.`);
    }
    renameSync(tarball, join(folder, `${name}.tgz`));
  }
}
