import { execa } from "execa";
import { DrillError, messageOf } from "../../../core/index.ts";
import { findImage, localHost } from "../../programs/index.ts";
import { engineEnvironment, runDocker, type EngineAddress } from "../containers/engine.ts";

const LOAD_TIMEOUT_MS = 600_000;
const CTR_IMAGES = ["ctr", "--namespace=k8s.io", "images"];

/** The name of `image` in the engine, or that of its imitation. */
export async function localImageName(engine: EngineAddress, image: string): Promise<string> {
  return (await findImage({ ...engine, machine: localHost() }, image)) ?? image;
}

/**
 * The name under which containerd looks for an image: `redis` is `docker.io/library/redis:latest`. Beside a digest, the
 * tag is dropped. See `ParseDockerRef` in https://github.com/distribution/reference.
 */
export function qualifiedImageName(image: string): string {
  const [nameAndTag = "", digest] = image.split("@");
  const [, name = "", tag = "latest"] = /^(.*?)(?::([^:/]+))?$/.exec(nameAndTag) ?? [];

  // The first part of a name is a registry only if it looks like a host.
  const [, registry = "docker.io", path = ""] = /^(?:([^/]*[.:][^/]*|localhost)\/)?(.*)$/.exec(name) ?? [];
  const isOnDockerHub = registry === "docker.io" || registry === "index.docker.io";
  const pathOnDockerHub = path.includes("/") ? path : `library/${path}`;
  const repository = isOnDockerHub ? `docker.io/${pathOnDockerHub}` : `${registry}/${path}`;

  return digest === undefined ? `${repository}:${tag}` : `${repository}@${digest}`;
}

/** Copies images from the host's engine into a node of kind. @throws DrillError `environment` if that fails. */
export async function loadImages(
  engine: EngineAddress,
  container: string,
  images: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const localNames = new Map<string, string>();
  for (const image of images) {
    localNames.set(qualifiedImageName(image), qualifiedImageName(await localImageName(engine, image)));
  }

  const options = { env: engineEnvironment(engine), timeout: LOAD_TIMEOUT_MS, cancelSignal: signal };
  const copy = async (names: readonly string[], ...flags: string[]): Promise<void> => {
    const archive = execa(engine.client, ["save", "--", ...names], { ...options, buffer: { stdout: false } });
    const ctrImport = [...CTR_IMAGES, "import", ...flags, "-"];
    await archive.pipe(engine.client, ["exec", "--interactive", container, ...ctrImport], options);
  };

  const { byDigest = [], byTag = [] } = Object.groupBy(localNames.values(), (name) =>
    name.includes("@") ? "byDigest" : "byTag",
  );

  try {
    if (byTag.length > 0) await copy(byTag);

    // An archive names its images only by their tags. So each of these needs its own, which gets the image's name.
    for (const name of byDigest) await copy([name], `--index-name=${name}`);

    for (const [name, localName] of localNames) {
      if (localName !== name) await runDocker(engine, ["exec", container, ...CTR_IMAGES, "tag", localName, name]);
    }
  } catch (cause) {
    signal.throwIfAborted();
    throw new DrillError("environment", "provision", `cannot load images into a node: ${messageOf(cause)}`, { cause });
  }
}
