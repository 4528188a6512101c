/** Finds a running Docker engine and provides a drill's images. */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { DrillError } from "../core/index.ts";
import { runCommand, type CommandOptions, type CommandResult } from "./command.ts";
import { findOnPath, localHost, type ObtainOptions, type ToolHost } from "./program.ts";

const RESPONSE_TIMEOUT_MS = 10_000;
/** The timeout for building an image, or for pulling one as large as kind's 400 MB node image. */
const IMAGE_TIMEOUT_MS = 600_000;

export const BASE_IMAGE = "debian:trixie-slim";

/** The socket of Drillbook's own engine, started by `npm run docker-engine`. A reboot clears it, as it is in /run. */
export const PRIVATE_DOCKER_HOST = "unix:///run/drillbook-engine/docker.sock";

export function privateProgramsFolder({ cacheDir }: ToolHost): string {
  return join(cacheDir, "docker-engine", "programs");
}

const NO_DOCKER_REMEDY =
  "start one, and set DOCKER_HOST to it; or, on a Debian with root, `npm run docker-engine -- start` in a clone of Drillbook";

export interface DockerEngine {
  readonly machine: ToolHost;
  readonly client: string;
  /** The engine's address in DOCKER_HOST format; null for the client's default. */
  readonly host: string | null;
  readonly clientVersion: string;
  readonly version: string;
  readonly origin: "named" | "default" | "private";
}

export interface NoDockerEngine {
  readonly reason: string;
  readonly remedy: string;
}

/** Finds a running Docker engine: DOCKER_HOST if set, else the default engine, else Drillbook's private engine. */
export async function findEngine(machine: ToolHost = localHost()): Promise<DockerEngine | NoDockerEngine> {
  const client = dockerClient(machine);
  if (client === undefined) return { reason: "no docker client on PATH", remedy: NO_DOCKER_REMEDY };
  const envHost = machine.environment["DOCKER_HOST"] ?? "";
  const errors: string[] = [];
  for (const host of envHost === "" ? [null, PRIVATE_DOCKER_HOST] : [envHost]) {
    const engineKind = host === null ? "default" : host === PRIVATE_DOCKER_HOST ? "private" : "named";
    const engine = { machine, client, host, origin: engineKind } as const;
    const format = "{{.Client.Version}} {{.Server.Version}}";
    const result = await dockerCommand(engine, ["version", "--format", format], { timeoutMs: RESPONSE_TIMEOUT_MS });
    const [clientVersion = "", version = ""] = result.stdout.trim().split(" ");
    if (result.ok && version !== "") return { ...engine, clientVersion, version };
    errors.push(result.ok ? "it says no version" : result.error);
  }
  return { reason: errors[0] ?? "", remedy: NO_DOCKER_REMEDY };
}

export function dockerClient(machine: ToolHost = localHost()): string | undefined {
  const privateDockerPath = join(privateProgramsFolder(machine), "usr/bin/docker");
  return findOnPath(machine, "docker") ?? (existsSync(privateDockerPath) ? privateDockerPath : undefined);
}

export async function dockerCommand(
  { client, host, machine }: Pick<DockerEngine, "client" | "host" | "machine">,
  args: readonly string[],
  options: Pick<CommandOptions, "signal" | "timeoutMs"> = {},
): Promise<CommandResult> {
  return runCommand(machine, client, args, { ...options, environment: host === null ? {} : { DOCKER_HOST: host } });
}

export interface DockerImage {
  /** The image's name and tag: `drillbook/<name>:<digest of its Dockerfile>`. */
  readonly reference: string;
  readonly id: string;
}

/** Builds the image if it is missing. Its tag is the Dockerfile's digest, which is the build's only input. */
export async function ensureImageBuilt(
  engine: DockerEngine,
  name: string,
  { progress, signal }: Pick<ObtainOptions, "progress" | "signal">,
): Promise<DockerImage> {
  const folder = join(engine.machine.imagesDir, name);
  const digest = createHash("sha256").update(readFileSync(join(folder, "Dockerfile")));
  const reference = `drillbook/${name}:${digest.digest("hex").slice(0, 12)}`;
  const existingId = await imageId(engine, reference, signal);
  if (existingId !== undefined) return { reference, id: existingId };
  progress(`building ${reference} on ${BASE_IMAGE}`);
  // Build on the host network, because containers of Drillbook's private engine have no outside access.
  const args = ["build", "--tag", reference, "--network", "host", folder];
  const { ok, stderr, stdout, error } = await dockerCommand(engine, args, { signal, timeoutMs: IMAGE_TIMEOUT_MS });
  const id = ok ? await imageId(engine, reference, signal) : undefined;
  if (id !== undefined) return { reference, id };
  // Docker's classic builder writes errors to both stdout and stderr.
  const lines = `${stdout}\n${stderr}`.split("\n").filter((line) => line.trim() !== "");
  const logTail = lines.slice(-6).join("\n") || error;
  const remedy = `Where no registry gives ${BASE_IMAGE}: \`npm run docker-engine -- images\` in a clone of Drillbook.`;
  throw new DrillError("environment", "docker", `docker build of ${folder} failed: ${logTail}\n${remedy}`);
}

/** Pulls the image if it is missing. @throws DrillError `skipped` if the pull fails. */
export async function ensureImagePulled(
  engine: DockerEngine,
  reference: string,
  { progress, signal }: Pick<ObtainOptions, "progress" | "signal">,
): Promise<void> {
  if ((await imageId(engine, reference, signal)) !== undefined) return;
  progress(`pulling ${reference}`);
  const result = await dockerCommand(engine, ["pull", "--quiet", reference], { signal, timeoutMs: IMAGE_TIMEOUT_MS });
  if (result.ok) return;
  const remedy = "where no registry answers, `npm run docker-engine -- kind-node` in a clone of Drillbook makes kind's";
  throw new DrillError("skipped", "docker", `the engine has no image ${reference} (${result.error}); ${remedy}`);
}

export async function imageId(
  engine: DockerEngine,
  reference: string,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const args = ["image", "inspect", "--format", "{{.Id}}", reference];
  const result = await dockerCommand(engine, args, { signal, timeoutMs: 2 * RESPONSE_TIMEOUT_MS });
  return result.ok ? result.stdout.trim() : undefined;
}
