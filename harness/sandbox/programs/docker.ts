/** Finds a running Docker engine and provides a drill's images. */
import { hash, randomUUID } from "node:crypto";
import { chmodSync, cpSync, globSync, mkdtempDisposableSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { DrillError, unique } from "../../core/index.ts";
import { packBuildContext } from "./build-context.ts";
import { trustedCertificates } from "./certificates.ts";
import { runCommand, type CommandOptions, type CommandResult } from "./command.ts";
import { findOnPath, IMAGES_DIR, localHost, type ObtainOptions, type ToolHost } from "./program.ts";
import { proxySettingsOf } from "./proxy.ts";

const RESPONSE_TIMEOUT_MS = 10_000;
/** The timeout for building an image, or for pulling one as large as kind's 400 MB node image. */
export const IMAGE_TIMEOUT_MS = 600_000;

export const BASE_RELEASE = "trixie";
export const BASE_IMAGE: string = `debian:${BASE_RELEASE}-slim`;

const NO_DOCKER_REMEDY = "install and start Docker, or choose an engine with DOCKER_HOST or `docker context use`";

export interface DockerEngine {
  readonly machine: ToolHost;
  readonly client: string;
  /** The engine's address in DOCKER_HOST format; null for the client's default. */
  readonly host: string | null;
  readonly clientVersion: string;
  readonly version: string;
}

export interface NoDockerEngine {
  readonly reason: string;
  readonly remedy: string;
}

/** Finds the engine that `docker` uses: the one in DOCKER_HOST, or else that of the current context. */
export async function findEngine(machine: ToolHost = localHost()): Promise<DockerEngine | NoDockerEngine> {
  const client = dockerClient(machine);
  if (client === undefined) return { reason: "no docker client on PATH", remedy: NO_DOCKER_REMEDY };

  const engine = { machine, client, host: machine.environment["DOCKER_HOST"] || null };
  const format = "{{.Client.Version}} {{.Server.Version}}";
  const result = await dockerCommand(engine, ["version", "--format", format], { timeoutMs: RESPONSE_TIMEOUT_MS });

  const [clientVersion = "", version = ""] = result.stdout.trim().split(" ");
  if (result.ok && version !== "") return { ...engine, clientVersion, version };

  return { reason: result.ok ? "it reports no version" : result.error, remedy: NO_DOCKER_REMEDY };
}

export function dockerClient(machine: ToolHost = localHost()): string | undefined {
  return findOnPath(machine, "docker");
}

export async function dockerCommand(
  { client, host, machine }: Client,
  args: readonly string[],
  options: Pick<CommandOptions, "environment" | "input" | "signal" | "timeoutMs"> = {},
): Promise<CommandResult> {
  const environment = { ...options.environment, ...(host !== null && { DOCKER_HOST: host }) };
  return runCommand(machine, client, args, { ...options, environment });
}

/** Starts the name of an image that is built from a folder of harness/sandbox/programs/images/. */
const OWN_IMAGE_PREFIX = "drillbook/";

/**
 * Contributors without a registry build imitations of official images under this prefix (scripts/build-imitations.ts).
 * Do not use `drillbook/stand-in/`: 0.5.0 left images there after any failed pull, without being asked.
 */
const IMITATION_PREFIX = "drillbook/imitation/";

/** The name of an imitation of `image`. An imitation never takes the official name. */
export function imitationOf(image: string): string {
  const [nameAndTag = ""] = image.split("@");
  return `${IMITATION_PREFIX}${slimDebianOf(nameAndTag) ?? nameAndTag}`;
}

const DEBIAN_RELEASE_BY_VERSION: Readonly<Record<string, string>> = { 12: "bookworm", 13: "trixie" };

/** `debian:trixie-slim` for `debian:13`, `debian:13.1-slim` or `debian:trixie`, which share one imitation. */
export function slimDebianOf(image: string): string | undefined {
  const [, versionOrRelease = ""] =
    /^(?:docker\.io\/)?(?:library\/)?debian:(\w+)(?:\.\d+)?(?:-slim)?$/.exec(image) ?? [];
  const release = DEBIAN_RELEASE_BY_VERSION[versionOrRelease] ?? versionOrRelease;

  return Object.values(DEBIAN_RELEASE_BY_VERSION).includes(release) ? `debian:${release}-slim` : undefined;
}

export function isImitation(name: string): boolean {
  return name.startsWith(IMITATION_PREFIX);
}

/** An image that is built on an imitation is named as one too, so that it never passes for a build on the official base. */
export function nameOnBase(name: string, base: string): string {
  return isImitation(base) ? imitationOf(name) : name;
}

type Client = Pick<DockerEngine, "client" | "host" | "machine">;

/** The name under which the engine has `image` or, failing that, its imitation. Undefined if it has neither. */
export async function findImage(engine: Client, image: string, signal?: AbortSignal): Promise<string | undefined> {
  for (const name of [image, imitationOf(image)]) {
    if ((await imageId(engine, name, signal)) !== undefined) return name;
  }

  return undefined;
}

/** The official image that `image` needs: the base for one of Drillbook's own images, and otherwise the image itself. */
export function officialImageOf(image: string): string {
  return image.startsWith(OWN_IMAGE_PREFIX) ? splitBase(image).base : image;
}

/** Splits `NAME@BASE`. The base may have a digest, and defaults to Debian. */
function splitBase(image: string): { readonly name: string; readonly base: string } {
  const [name = "", ...base] = image.split("@");
  return { name, base: base.join("@") || BASE_IMAGE };
}

/**
 * Adds the tag to an image name such as `drillbook/node`: the digest of its base's name and of its folder's files.
 * `NAME@BASE` stands for the same image on another base.
 */
export function builtImageReference(
  image: string,
  { imagesDir }: Pick<ToolHost, "imagesDir"> = { imagesDir: IMAGES_DIR },
): string {
  const { base, name } = splitBase(image);
  const folder = join(imagesDir, name.slice(OWN_IMAGE_PREFIX.length));

  const paths = globSync("**/*", { cwd: folder }).toSorted();
  const files = paths.map((path) => join(folder, path)).filter((path) => statSync(path).isFile());
  const contents = files.map((file) => readFileSync(file, "utf8"));
  return `${name}:${hash("sha256", base + contents.join("")).slice(0, 12)}`;
}

/**
 * Builds one of Drillbook's own images, or pulls any other, if it is missing. Returns its name in the engine.
 * @throws DrillError `environment` if a pull or the build fails.
 */
export async function ensureImage(engine: DockerEngine, image: string, options: ObtainOptions): Promise<string> {
  if (!image.startsWith(OWN_IMAGE_PREFIX)) return ensureImagePulled(engine, image, options);

  return ensureImageBuilt(engine, image.slice(OWN_IMAGE_PREFIX.length), options);
}

/**
 * Builds the image of a folder in harness/sandbox/programs/images/ if it is missing. `NAME@BASE` sets the Dockerfile's `ARG BASE`.
 * @returns its name in the engine.
 * @throws DrillError `environment` if the pull of the base or the build fails.
 */
export async function ensureImageBuilt(engine: DockerEngine, name: string, options: ObtainOptions): Promise<string> {
  const { progress, signal } = options;
  const { base, name: folderName } = splitBase(name);
  const folder = join(engine.machine.imagesDir, folderName);

  const plainReference = builtImageReference(OWN_IMAGE_PREFIX + name, engine.machine);
  if ((await imageId(engine, plainReference, signal)) !== undefined) return plainReference;

  const localBase = await ensureImagePulled(engine, base, options);
  const reference = nameOnBase(plainReference, localBase);
  if ((await imageId(engine, reference, signal)) !== undefined) return reference;

  progress(`building ${reference}`);
  const build = { tag: reference, base: localBase, context: folder, flags: [] };
  const { ok, stderr, stdout, error } = await buildOnBase(engine, build, { signal, timeoutMs: IMAGE_TIMEOUT_MS });
  if (ok && (await imageId(engine, reference, signal)) !== undefined) return reference;

  // Docker's classic builder writes errors to both stdout and stderr.
  const lines = `${stdout}\n${stderr}`.split("\n").filter((line) => line.trim() !== "");
  const message = `docker build of ${folder} failed: ${lines.slice(-6).join("\n") || error}`;
  throw new DrillError("environment", "docker", message);
}

/** The lines of a failed build that start with `E:`, as apt's errors do, or else its last lines. */
export function buildErrorsOf({ stderr, stdout }: CommandResult): readonly string[] {
  // Docker's classic builder colours each write to stderr, also within a line.
  const output = stripVTControlCharacters(`${stdout}\n${stderr}`);
  return unique(output.match(/\bE: .+/g) ?? output.trim().split("\n").slice(-6));
}

interface BuildOnBase {
  readonly tag: string;
  /** The value of the Dockerfile's `ARG BASE`. The engine must have this image. */
  readonly base: string;
  readonly context: string;
  readonly flags: readonly string[];
}

/** Builds an image whose downloads trust the host's CAs. They come as a layer on the base, so no Dockerfile names them. */
export async function buildOnBase(
  engine: DockerEngine,
  { base, flags, ...build }: BuildOnBase,
  options: Pick<CommandOptions, "signal" | "timeoutMs">,
): Promise<CommandResult> {
  using context = mkdtempDisposableSync(join(tmpdir(), "drillbook-certificates-"));
  cpSync(join(IMAGES_DIR, "certificates"), context.path, { recursive: true });

  const file = join(context.path, "certificates.pem");
  writeFileSync(file, trustedCertificates(engine.machine.environment));
  // apt downloads as a user of its own, who must be able to read the file whatever the umask is.
  chmodSync(file, 0o644);

  const tag = `${OWN_IMAGE_PREFIX}certificates:${randomUUID()}`;
  const layer = { tag, context: context.path, flags: [`--build-arg=BASE=${base}`] };
  const layerResult = await buildOnlineImage(engine, layer, options);
  if (!layerResult.ok) return layerResult;

  try {
    return await buildOnlineImage(engine, { ...build, flags: [...flags, `--build-arg=BASE=${tag}`] }, options);
  } finally {
    await dockerCommand(engine, ["image", "rm", tag], { timeoutMs: RESPONSE_TIMEOUT_MS });
  }
}

/**
 * Builds an image that installs packages. It gets the host's proxy, and the host's network, because some engines
 * give their containers no external network. Testcontainers' builder has no option for that. It also discards
 * the output that explains a failed download, and cannot be aborted.
 */
export async function buildOnlineImage(
  engine: DockerEngine,
  { context, flags, tag }: { readonly tag: string; readonly context: string; readonly flags: readonly string[] },
  options: Pick<CommandOptions, "signal" | "timeoutMs">,
): Promise<CommandResult> {
  // Docker takes the values from its environment. As arguments, a proxy's password would show in the process list.
  const environment = proxySettingsOf(engine.machine.environment);
  const proxyFlags = Object.keys(environment).map((name) => `--build-arg=${name}`);

  const args = ["build", "--tag", tag, "--network", "host", ...proxyFlags, ...flags, "-"];
  const input = await packBuildContext(context);
  return dockerCommand(engine, args, { ...options, environment, input });
}

/**
 * Pulls the image unless the engine has it or its imitation. Returns its name in the engine.
 * @throws DrillError `environment` with the registry's message if the pull fails.
 */
export async function ensureImagePulled(
  engine: DockerEngine,
  reference: string,
  { progress, signal }: ObtainOptions,
): Promise<string> {
  const localName = await findImage(engine, reference, signal);
  if (localName !== undefined) return localName;

  progress(`pulling ${reference}`);
  const result = await dockerCommand(engine, ["pull", "--quiet", reference], { signal, timeoutMs: IMAGE_TIMEOUT_MS });
  if (result.ok) return reference;

  // A registry's message can have several lines, and `error` is only the last.
  const reason = result.stderr.trim() || result.error;
  // In Drillbook's image, the client does not have the user's login. It does share the engine, and so its images.
  const advice = `Check the name and the network. If the registry needs your login, first run \`docker pull ${reference}\` yourself.`;
  const message = `cannot pull ${reference} (${reason}). ${advice}`;
  throw new DrillError("environment", "docker", message);
}

export async function imageId(engine: Client, reference: string, signal?: AbortSignal): Promise<string | undefined> {
  const args = ["image", "inspect", "--format", "{{.Id}}", reference];
  const result = await dockerCommand(engine, args, { signal, timeoutMs: 2 * RESPONSE_TIMEOUT_MS });
  return result.ok ? result.stdout.trim() : undefined;
}
