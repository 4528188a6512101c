/** Detects and opens the two machine backends (substrates): host processes and Docker. */
import { DrillError } from "../../core/index.ts";
import type { EnvironmentRecord, PackageRecord, ProgramRecord } from "../../ledger/index.ts";
import { BaseImages } from "./base-image/base-images.ts";
import { capabilitiesNotInDocker, capabilitiesNotInNamespaces } from "./capabilities.ts";
import type { EngineAddress } from "./containers/engine.ts";
import { HostError } from "./host-error.ts";
import { detectIsolation, type WorkerIsolation } from "./process/isolation.ts";
import { isOnSystemPath } from "./process/paths.ts";
import type { BaseImage, Substrate, SubstrateKind, SubstrateOptions } from "./substrate.ts";

/** What every machine needs besides the host's /usr. A container image brings its own. */
export const SYSTEM_PROGRAMS: readonly string[] = ["sshd", "sudo", "dbus-daemon"];

/** What the host offers for running a drill's machines. */
export interface HostSupport {
  /** How the child process that runs a drill is isolated from the host. */
  readonly isolation: WorkerIsolation;
  /** The Docker engine that runs the nodes; null without Docker. */
  readonly engine: EngineAddress | null;
  /** Pulls or builds the container images, if any are needed, and reports progress. */
  prepare(options: PrepareOptions): Promise<HostSetup>;
  /** What `prepare` has unpacked for later runs. Dispose it after the last one. */
  readonly preparedFiles?: Disposable;
}

/** What had to be built on the host before a drill's machines can start. */
export interface HostSetup {
  /** The nodes' container image; null without Docker. */
  readonly image: ProgramRecord | null;
  /** The official images for which the run uses a contributor's imitation. */
  readonly imitatedImages?: readonly string[];
  /** The site's packages, with the versions that the machines get. */
  readonly packages?: readonly PackageRecord[];
  /** The site's `baseImage`. Without it, machines in namespaces use the host's /usr. */
  readonly baseImage?: BaseImage | undefined;
}

/** One way to run machines. The CLI calls `find`; the child process that runs the drill calls the other two. */
export interface SubstrateDriver {
  /** Checks that the host can run machines this way. @throws DrillError `skipped`, with a remedy, if it cannot. */
  readonly find: () => Promise<HostSupport>;
  /** Reports how the current process is isolated from the host, and which optional features are unavailable. */
  readonly describeHost: () => Pick<Substrate, "absentCapabilities"> & Pick<EnvironmentRecord, "isolation">;
  readonly open: (options: SubstrateOpenOptions) => Promise<Substrate>;
}

/** Options for setting up a run's machines. */
export interface SubstrateOpenOptions extends SubstrateOptions, Pick<HostSupport, "engine">, HostSetup {}

interface PrepareOptions {
  /** Whether each machine runs a Docker engine (`NodeOptions.hasDocker`). */
  readonly nestedDocker: boolean;
  /** Extra images to pull or build. Default: none. */
  readonly images?: readonly string[];
  /** The Debian packages that the machines must have. Default: none. */
  readonly packages?: readonly string[] | undefined;
  /** The name of the image from which the machines boot, such as `debian:13`. Default: none. */
  readonly baseImage?: string | undefined;
  readonly progress: (line: string) => void;
  readonly signal: AbortSignal;
}

/** The two ways to run a drill's machines: in Linux namespaces (`process`) or in Docker. */
export const SUBSTRATES: Readonly<Record<SubstrateKind, SubstrateDriver>> = {
  process: {
    find: findNamespaces,
    describeHost: () => ({ isolation: "namespaces", absentCapabilities: capabilitiesNotInNamespaces() }),
    open: openProcessSubstrate,
  },
  docker: {
    find: findDocker,
    describeHost: () => ({ isolation: "containers", absentCapabilities: capabilitiesNotInDocker() }),
    open: async ({ engine, image, ...options }) => {
      if (engine === null || image === null) {
        throw new DrillError("harness", "docker", "containers need an engine and an image, and none was named");
      }

      const { openDockerSubstrate } = await import("./containers/containers.ts");
      return openDockerSubstrate({ ...options, engine, image: `${image.name}:${image.version}` });
    },
  },
};

async function findNamespaces(): Promise<HostSupport> {
  const isolation = await detectIsolation();
  const baseImages = new BaseImages();

  return {
    isolation,
    engine: null,
    prepare: async (options) => prepareNamespaces(options, baseImages),
    preparedFiles: baseImages,
  };
}

async function prepareNamespaces(options: PrepareOptions, baseImages: BaseImages): Promise<HostSetup> {
  const { baseImage, packages = [] } = options;
  if (baseImage !== undefined) return { image: null, ...(await baseImages.prepare(baseImage, options)) };

  const { requireLocalPackages } = await import("../programs/index.ts");
  return { image: null, packages: await requireLocalPackages(packages) };
}

const NEEDS_ROOT_MESSAGE = "drills in Docker need root on the engine's Linux host, to reach files and processes";

async function findDocker(): Promise<HostSupport> {
  if (process.platform !== "linux" || process.getuid?.() !== 0) throw new HostError(NEEDS_ROOT_MESSAGE);

  const {
    BASE_IMAGE,
    ensureImage,
    ensureImageBuilt,
    ensurePackageLayer,
    findEngine,
    imageId,
    isImitation,
    officialImageOf,
    requirePackagesOfImage,
  } = await import("../programs/index.ts");
  const engine = await findEngine();
  if (!("version" in engine)) {
    throw new HostError(`no Docker engine answers (${engine.reason})`, engine.remedy);
  }
  if (!isOnSystemPath("tc")) {
    throw new HostError("drills in Docker need tc", "install iproute2, or iproute-tc on Fedora");
  }

  return {
    // The process that runs the drill keeps the host's network, because it must reach the containers.
    isolation: { kind: "mounts" },
    engine: { client: engine.client, host: engine.host },
    prepare: async ({ images = [], nestedDocker, packages = [], ...options }) => {
      const imitatedImages = new Set<string>();
      for (const name of images) {
        const localName = await ensureImage(engine, name, options);
        if (isImitation(localName)) imitatedImages.add(officialImageOf(name));
      }

      // The Dockerfiles of both images are in harness/sandbox/programs/images/.
      const base = await ensureImageBuilt(engine, nestedDocker ? "vm" : "node", options);
      if (isImitation(base)) imitatedImages.add(BASE_IMAGE);

      const reference = await ensurePackageLayer(engine, base, packages, options);
      const installed = await requirePackagesOfImage(engine, reference, packages, options);
      const id = (await imageId(engine, reference, options.signal)) ?? "";

      const [repository = "", version = ""] = reference.split(":");
      const image = { name: repository, version, source: "docker", sha256: id.replace("sha256:", "") };
      return { image, imitatedImages: [...imitatedImages], packages: installed };
    },
  };
}

/** Sets up Linux namespaces to run a drill's machines. The code is imported lazily, so that the CLI starts fast. */
export async function openProcessSubstrate(options: SubstrateOptions): Promise<Substrate> {
  return (await import("./namespaces/create-substrate.ts")).processSubstrate(options);
}
