/** Provides a site's `baseImage` as a folder of the host. Docker only builds and exports it. */
import { chmodSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { DrillError } from "../../../core/index.ts";
import type { PackageRecord } from "../../../ledger/index.ts";
import {
  dockerCommand,
  ensureMachineImage,
  findEngine,
  imageId,
  isImitation,
  outputOf,
  requirePackagesOfImage,
  runCommand,
  type DockerEngine,
} from "../../programs/index.ts";
import { folderDisk } from "../disk/open-disk.ts";
import { stateFolder, WITH_SUBORDINATE_IDS } from "../process/paths.ts";
import { privateFolder } from "../process/private-folder.ts";
import { whyOneUser } from "../process/user-ids.ts";
import type { BaseImage } from "../substrate.ts";

/** Where make-server.sh leaves what it has found out about the image. */
const FACTS_FOLDER = "/.drillbook-image";

/** What to add to an image, and how to report on that. */
export interface ImageOptions {
  /** The site's Debian packages. Default: none. */
  readonly packages?: readonly string[] | undefined;
  readonly progress: (line: string) => void;
  readonly signal: AbortSignal;
}

/** An unpacked image, and what the ledger says about it. */
export interface PreparedImage {
  readonly baseImage: BaseImage;
  /** Has the image's name if the engine has only a contributor's imitation of it. */
  readonly imitatedImages: readonly string[];
  readonly packages: readonly PackageRecord[];
}

/**
 * Builds the image if the engine lacks it, and unpacks it.
 * @param folders gets the unpacked files.
 * @throws DrillError `skipped`, with the remedy, without Docker or several users; `environment` if the build fails.
 */
export async function prepareBaseImage(
  name: string,
  { packages = [], ...options }: ImageOptions,
  folders: DisposableStack,
): Promise<PreparedImage> {
  const engine = await requireHostForImage(name);
  const reference = await ensureMachineImage(engine, { name, packages }, options);
  const id = (await imageId(engine, reference, options.signal))?.replace("sha256:", "") ?? "";

  // A run links to these files, so they must be on the file system of its own folder. Some are setuid programs, so no
  // other user of the host may reach them.
  const folder = join(folders.use(privateFolder(stateFolder())).path, "root");
  await unpack(engine, reference, folder, options.signal);

  return {
    baseImage: { name, id, folder, ...readFacts(folder) },
    imitatedImages: isImitation(reference) ? [name] : [],
    packages: await requirePackagesOfImage(engine, reference, packages, options),
  };
}

async function requireHostForImage(name: string): Promise<DockerEngine> {
  const skip = (reason: string): DrillError =>
    new DrillError("skipped", "prepare", `the site's baseImage (${name}) needs ${reason}.`);

  const oneUserReason = whyOneUser();
  if (oneUserReason !== undefined) throw skip(`root or subordinate IDs, but ${oneUserReason}`);

  const engine = await findEngine();
  if (!("version" in engine)) throw skip(`Docker, but no engine answers (${engine.reason}): ${engine.remedy}`);
  return engine;
}

async function unpack(engine: DockerEngine, reference: string, root: string, signal: AbortSignal): Promise<void> {
  mkdirSync(root);
  chmodSync(root, 0o755);

  const creation = await dockerCommand(engine, [
    "create",
    "--pull=never",
    "--network=none",
    reference,
    "never-started",
  ]);
  const container = outputOf(`docker create ${reference}`, creation);
  try {
    const environment = engine.host === null ? {} : { DOCKER_HOST: engine.host };
    const args = [
      "-o",
      "pipefail",
      "-c",
      '"$0" export "$1" | "${@:2}"',
      engine.client,
      container,
      ...untarCommand(root),
    ];
    outputOf(`unpacking ${reference}`, await runCommand(engine.machine, "bash", args, { environment, signal }));
  } finally {
    await dockerCommand(engine, ["rm", "--volumes", container]);
  }
}

/** An ordinary user gives the files to the subordinate ids that the machines' users will have. */
function untarCommand(root: string): readonly string[] {
  const asRoot = process.getuid?.() === 0 ? [] : WITH_SUBORDINATE_IDS;
  const keepAccess = ["--same-owner", "--numeric-owner", "--same-permissions", "--xattrs-include=security.capability"];
  const leaveOut = ["--anchored", "--exclude=dev/*", "--exclude=.dockerenv"];

  return [...asRoot, "tar", "--extract", "--file=-", `--directory=${root}`, "--xattrs", ...keepAccess, ...leaveOut];
}

function readFacts(root: string): Pick<BaseImage, "os" | "pythonVersion" | "repositories"> {
  const read = (name: string): string => folderDisk(root).readText(`${FACTS_FOLDER}/${name}`).trim();

  return {
    os: parseEnv(read("os-release"))["PRETTY_NAME"] ?? "Linux",
    pythonVersion: read("python-version"),
    repositories: read("repositories")
      .split("\n")
      .filter((url) => /^https?:/.test(url)),
  };
}
