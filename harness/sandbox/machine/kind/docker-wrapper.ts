/** Sets up docker-wrapper.sh, through which kind creates its containers. */
import { chmod, copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { exec } from "../../../core/index.ts";

export interface KindContainer {
  /** The name that kind gives the container. */
  readonly container: string;
  /** The host name. */
  readonly name: string;
  readonly address: string;
  /** A further name in Docker's DNS. */
  readonly alias?: string | undefined;
}

interface WrapperOptions {
  /** The real `docker`. */
  readonly client: string;
  /** Flags for every `docker run`. */
  readonly flags: readonly string[];
  readonly containers: readonly KindContainer[];
  /** The entries of each container's /etc/hosts. */
  readonly hosts: readonly Pick<KindContainer, "address" | "name">[];
  /** What each control plane gets: content by absolute path. */
  readonly files: Readonly<Record<string, string>>;
  /** The images to run in place of those that kind names. */
  readonly images: Readonly<Record<string, string>>;
}

/** Installs the wrapper as `docker` in a folder, which must come first on kind's PATH. */
export async function installDockerWrapper(folder: string, options: WrapperOptions): Promise<void> {
  await copyFile(new URL("docker-wrapper.sh", import.meta.url), join(folder, "docker"));
  await chmod(join(folder, "docker"), 0o755);
  await writeFile(join(folder, "client"), options.client);
  await writeFile(join(folder, "flags"), options.flags.join("\n"));

  const imageLines = Object.entries(options.images).map(([image, replacement]) => `${image} ${replacement}\n`);
  await writeFile(join(folder, "images"), imageLines.join(""));

  for (const { address, alias, container, name } of options.containers) {
    // Docker adds a container's own name. With a second line for it, `hostname -i` would print the address twice.
    const otherHosts = options.hosts.filter((host) => host.name !== name);
    const hostFlags = otherHosts.map((host) => `--add-host=${host.name}:${host.address}`);
    const flags = ["--hostname", name, "--ip", address, ...hostFlags];
    if (alias !== undefined) flags.push(`--network-alias=${alias}`);

    await writeFile(join(folder, `flags.${container}`), flags.join("\n"));
  }

  await mkdir(join(folder, "files"));
  for (const [path, content] of Object.entries(options.files)) {
    const file = join(folder, "files", path);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, content, { mode: 0o600 });
  }
}

/** The arguments of `docker` with which the wrapper has created a container. */
export async function recordedArguments(folder: string, container: string): Promise<readonly string[]> {
  const text = await readFile(join(folder, `arguments.${container}`), "utf8");
  return text.split("\0").slice(0, -1);
}

/** Waits until no `docker run` of the wrapper is under way. One could otherwise create a container after the cleanup. */
export async function awaitDockerCalls(folder: string): Promise<void> {
  await exec("flock", ["--wait=60", join(folder, "docker"), "true"]).catch(() => {});
}
