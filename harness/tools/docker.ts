/** The Docker engine that answers, and the images that a drill needs in it. Starts no engine. */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { DrillError } from "../core/index.ts";
import { runCommand, type CommandOptions, type CommandResult } from "./command.ts";
import { findOnPath, thisMachine, type ObtainOptions, type ToolMachine } from "./program.ts";

/** An engine that answers does so at once; one that hangs must not hang the start. */
const ANSWER_WITHIN_MS = 10_000;
/** Packages are installed from a mirror meanwhile; of what is pulled, kind's node image is the largest: 400 MB. */
const IMAGE_WITHIN_MS = 600_000;

/** What fixtures/images/ are built on. */
export const BASE_IMAGE = "debian:trixie-slim";

/** The engine that `npm run docker-engine` starts. Below /run, so that it is gone after a boot, as the engine is. */
export const PRIVATE_HOST = "unix:///run/drillbook-engine/docker.sock";

/** Where the programs of that engine are kept, the client among them. */
export function privateProgramsFolder({ cacheDir }: ToolMachine): string {
  return join(cacheDir, "docker-engine", "programs");
}

const REMEDY =
  "start one, and set DOCKER_HOST to it; or, on a Debian with root, `npm run docker-engine -- start` in a clone of Drillbook";

/** An engine that answered. */
export interface DockerEngine {
  readonly machine: ToolMachine;
  /** Absolute path of the client. */
  readonly client: string;
  /** As in DOCKER_HOST; null: the one that the client takes by itself. */
  readonly host: string | null;
  readonly clientVersion: string;
  readonly version: string;
  /** `named`: by DOCKER_HOST; `default`: the client's own; `private`: started by `npm run docker-engine`. */
  readonly whose: "named" | "default" | "private";
}

/** No engine answers. */
export interface NoDockerEngine {
  readonly reason: string;
  /** What would make one available. */
  readonly remedy: string;
}

/**
 * The engine that DOCKER_HOST names, else the client's own, else the private one; or why none answers. Asks each for at most 10 s; never
 * throws for what it does not find.
 */
export async function findEngine(machine: ToolMachine = thisMachine()): Promise<DockerEngine | NoDockerEngine> {
  const client = dockerClient(machine);
  if (client === undefined) return { reason: "no docker client on PATH", remedy: REMEDY };
  const named = machine.environment["DOCKER_HOST"] ?? "";
  const troubles: string[] = [];
  for (const host of named === "" ? [null, PRIVATE_HOST] : [named]) {
    const whose = host === null ? "default" : host === PRIVATE_HOST ? "private" : "named";
    const engine = { machine, client, host, whose } as const;
    const format = "{{.Client.Version}} {{.Server.Version}}";
    const answer = await dockerCommand(engine, ["version", "--format", format], { timeoutMs: ANSWER_WITHIN_MS });
    const [clientVersion = "", version = ""] = answer.stdout.trim().split(" ");
    if (answer.ok && version !== "") return { ...engine, clientVersion, version };
    troubles.push(answer.ok ? "it says no version" : answer.trouble);
  }
  return { reason: troubles[0] ?? "", remedy: REMEDY };
}

/** The client on PATH, or the private engine's own; undefined: neither is there. */
export function dockerClient(machine: ToolMachine = thisMachine()): string | undefined {
  const own = join(privateProgramsFolder(machine), "usr/bin/docker");
  return findOnPath(machine, "docker") ?? (existsSync(own) ? own : undefined);
}

/** Runs the client with `args` against the engine. A command that fails is a result. */
export async function dockerCommand(
  { client, host, machine }: Pick<DockerEngine, "client" | "host" | "machine">,
  args: readonly string[],
  options: Pick<CommandOptions, "signal" | "timeoutMs"> = {},
): Promise<CommandResult> {
  return runCommand(machine, client, args, { ...options, environment: host === null ? {} : { DOCKER_HOST: host } });
}

/** An image that the engine has. */
export interface DockerImage {
  /** `drillbook/<name>:<digest of its Dockerfile>`. */
  readonly reference: string;
  readonly id: string;
}

/**
 * The image of fixtures/images/<name>/Dockerfile, built when the engine does not have it. The Dockerfile copies nothing, so it alone decides the tag.
 * @throws DrillError `environment` when the build fails, with its last words; `interrupted` when the signal aborts.
 */
export async function dockerImage(
  engine: DockerEngine,
  name: string,
  { progress, signal }: Pick<ObtainOptions, "progress" | "signal">,
): Promise<DockerImage> {
  const folder = join(engine.machine.imagesDir, name);
  const digest = createHash("sha256").update(readFileSync(join(folder, "Dockerfile")));
  const reference = `drillbook/${name}:${digest.digest("hex").slice(0, 12)}`;
  const there = await imageId(engine, reference, signal);
  if (there !== undefined) return { reference, id: there };
  progress(`building ${reference} on ${BASE_IMAGE}`);
  // The private engine gives containers no way to the outside; the machine's own network has one.
  const args = ["build", "--tag", reference, "--network", "host", folder];
  const { ok, stderr, stdout, trouble } = await dockerCommand(engine, args, { signal, timeoutMs: IMAGE_WITHIN_MS });
  const id = ok ? await imageId(engine, reference, signal) : undefined;
  if (id !== undefined) return { reference, id };
  // The classic builder tells a failed command's words on both streams, and the summary at the end of standard error.
  const lines = `${stdout}\n${stderr}`.split("\n").filter((line) => line.trim() !== "");
  const words = lines.slice(-6).join("\n") || trouble;
  const remedy = `Where no registry gives ${BASE_IMAGE}: \`npm run docker-engine -- images\` in a clone of Drillbook.`;
  throw new DrillError("environment", "docker", `docker build of ${folder} failed: ${words}\n${remedy}`);
}

/**
 * Sees to it that the engine has an image of a registry.
 * @throws DrillError `skipped` with the remedy when it has none and no registry gives it; `interrupted` when the signal aborts.
 */
export async function requireImage(
  engine: DockerEngine,
  reference: string,
  { progress, signal }: Pick<ObtainOptions, "progress" | "signal">,
): Promise<void> {
  if ((await imageId(engine, reference, signal)) !== undefined) return;
  progress(`pulling ${reference}`);
  const pulled = await dockerCommand(engine, ["pull", "--quiet", reference], { signal, timeoutMs: IMAGE_WITHIN_MS });
  if (pulled.ok) return;
  const remedy = "where no registry answers, `npm run docker-engine -- kind-node` in a clone of Drillbook makes kind's";
  throw new DrillError("skipped", "docker", `the engine has no image ${reference} (${pulled.trouble}); ${remedy}`);
}

/** The id of an image that the engine has; undefined: it has none of that name. */
export async function imageId(
  engine: DockerEngine,
  reference: string,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const args = ["image", "inspect", "--format", "{{.Id}}", reference];
  const answer = await dockerCommand(engine, args, { signal, timeoutMs: 2 * ANSWER_WITHIN_MS });
  return answer.ok ? answer.stdout.trim() : undefined;
}
