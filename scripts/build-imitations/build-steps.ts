/** The steps that the recipes of several imitations share. */
import { cpSync, mkdtempSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { DrillError, messageOf } from "../../harness/core/index.ts";
import {
  BASE_IMAGE,
  buildOnlineImage,
  dockerCommand,
  ensureImagePulled,
  imageId,
  imitationOf,
  type DockerEngine,
} from "../../harness/sandbox/programs/docker.ts";
import { outputOf } from "../../harness/sandbox/programs/index.ts";

export const DOCKERFILES_DIR: string = join(import.meta.dirname, "images");
export const ETCD_PROGRAMS: readonly string[] = ["etcd", "etcdctl", "etcdutl"];

const TOOLS_IMAGE = imitationOf("node-tools:latest");

export interface BuildContext {
  readonly engine: DockerEngine;
  /** An empty temporary folder for this one imitation. */
  readonly tmpDir: string;
  readonly signal: AbortSignal;
  progress(line: string): void;
}

/** Runs `docker`, and returns its stdout. @throws if it fails. */
export async function docker({ engine, signal }: BuildContext, ...args: readonly string[]): Promise<string> {
  return outputOf(`docker ${args.slice(0, 2).join(" ")}`, await dockerCommand(engine, args, { signal }));
}

/** @param folder has the Dockerfile. It is absolute, or in images/. */
export async function buildOnDebian(
  build: BuildContext,
  tag: string,
  folder: string,
  ...flags: string[]
): Promise<void> {
  const { engine, signal } = build;
  const base = await ensureImagePulled(engine, BASE_IMAGE, build);
  const image = { tag, context: resolve(DOCKERFILES_DIR, folder), flags: [`--build-arg=BASE=${base}`, ...flags] };

  outputOf(`docker build of ${tag}`, await buildOnlineImage(engine, image, { signal }));
}

export async function buildToolsImage(build: BuildContext): Promise<void> {
  await buildOnDebian(build, TOOLS_IMAGE, "node-tools");
}

interface ProgramImage {
  /** Paths on the host. The first is the default command. */
  readonly programs: readonly string[];
  /** Default: false. The control plane's official images have none, etcd's since kubernetes#134251. */
  readonly hasShell?: boolean;
  /** Whether a pod's `args` go to the first program. Default: false, so they replace it. */
  readonly hasEntrypoint?: boolean;
  /** Where the programs go. Default: /usr/local/bin. */
  readonly folder?: string;
}

/** Call `buildToolsImage` first. */
export async function buildProgramImage(build: BuildContext, tag: string, image: ProgramImage): Promise<void> {
  const { folder = "/usr/local/bin", hasEntrypoint = false, hasShell = false, programs } = image;
  const context = mkdtempSync(join(build.tmpDir, "image-"));
  for (const path of programs) cpSync(path, join(context, "bin", basename(path)));

  const [command = ""] = programs;
  const instructions = [
    `FROM ${TOOLS_IMAGE}`,
    // The libraries stay, since conda-forge's programs need the dynamic loader.
    hasShell ? "" : "RUN rm -r /usr/bin /usr/sbin",
    `COPY bin ${folder}/`,
    `${hasEntrypoint ? "ENTRYPOINT" : "CMD"} ["${folder}/${basename(command)}"]`,
  ];
  writeFileSync(join(context, "Dockerfile"), `${instructions.join("\n")}\n`);

  await buildOfflineImage(build.engine, tag, context, build.signal);
}

/**
 * Builds an image that needs no network, with Testcontainers. It replaces any image with that tag.
 * @throws DrillError `environment` if the build fails.
 */
export async function buildOfflineImage(
  engine: DockerEngine,
  tag: string,
  context: string,
  signal?: AbortSignal,
): Promise<void> {
  // Testcontainers checks only that the tag exists afterwards, so an older image would hide a failure.
  await dockerCommand(engine, ["image", "rm", "--force", tag], { signal });

  // Testcontainers takes these settings only from the environment. Ryuk would have to come from a registry.
  process.env["TESTCONTAINERS_RYUK_DISABLED"] = "true";
  if (engine.host !== null) process.env["DOCKER_HOST"] = engine.host;

  const { GenericContainer } = await import("testcontainers");

  try {
    await GenericContainer.fromDockerfile(context).build(tag, { deleteOnExit: false });

    // Testcontainers remembers every tag that it has seen, so ask the engine too.
    if ((await imageId(engine, tag)) === undefined) {
      throw new Error("the build left no image");
    }
  } catch (cause) {
    const message = `${tag}: ${messageOf(cause)}. To see the build's output, set DEBUG=testcontainers:build.`;
    throw new DrillError("environment", "images", message, { cause });
  }
}
