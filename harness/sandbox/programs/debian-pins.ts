/** Downloads Debian's packages by their digests, on a host that is not Debian. scripts/pin-debian.ts writes the pins. */
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { DrillError, tryOr } from "../../core/index.ts";
import { outputOf, runCommand } from "./command.ts";
import { ChecksumError, fetchFile } from "./fetch-file.ts";
import { findOnPath, isAtLeast, RELEASE_ARCH, type ObtainOptions, type ToolHost } from "./program.ts";

export const PINS_FILE = "debian.json";

export interface PinnedPackage {
  readonly version: string;
  /** Below the archive's root. */
  readonly path: string;
  readonly sha256: string;
  /** The oldest glibc that the package runs on. Absent if it needs none. */
  readonly glibc?: string | undefined;
}

export interface DebianPins {
  /** When the archive had these files, as snapshot.debian.org writes a time. */
  readonly pinnedAt: string;
  /** By `RELEASE/ARCH/NAME`. */
  readonly packages: Readonly<Record<string, PinnedPackage>>;
}

export interface PackageRequest {
  readonly release: string;
  readonly packages: readonly string[];
  readonly folder: string;
  readonly signal?: AbortSignal | undefined;
}

export interface UnpackedPackage {
  readonly name: string;
  readonly version: string;
  readonly folder: string;
}

function pinsOf({ pinsDir }: ToolHost): DebianPins {
  return tryOr(() => JSON.parse(readFileSync(join(pinsDir, PINS_FILE), "utf8")), { pinnedAt: "", packages: {} });
}

export function arePinned(host: ToolHost, { packages, release }: Omit<PackageRequest, "folder">): boolean {
  const pins = pinsOf(host);
  return (
    process.platform === "linux" && packages.every((name) => `${release}/${RELEASE_ARCH}/${name}` in pins.packages)
  );
}

/** Why the host's C library cannot run these packages. Undefined if it can, or if they bring their own. */
export async function whyGlibcUnfit(
  host: ToolHost,
  { packages, release }: Omit<PackageRequest, "folder">,
): Promise<string | undefined> {
  if (packages.includes("libc6")) return undefined;

  const pins = pinsOf(host).packages;
  const neededVersions = packages.flatMap((name) => pins[`${release}/${RELEASE_ARCH}/${name}`]?.glibc ?? []);
  if (neededVersions.length === 0) return undefined;

  const needed = neededVersions.reduce((newest, version) => (isAtLeast(version, newest) ? version : newest));
  const { stdout } = await runCommand(host, "getconf", ["GNU_LIBC_VERSION"]);
  const installed = /^glibc (\S+)/.exec(stdout)?.[1];
  if (installed !== undefined && isAtLeast(installed, needed)) return undefined;

  return `the packages of Debian ${release} need glibc ${needed}, and this host has ${installed ?? "none"}`;
}

export async function unpackPinned(host: ToolHost, request: PackageRequest): Promise<readonly UnpackedPackage[]> {
  const { packages, pinnedAt } = pinsOf(host);
  const options = { progress: () => {}, signal: request.signal };
  const unpacked: UnpackedPackage[] = [];

  for (const name of request.packages) {
    const pin = packages[`${request.release}/${RELEASE_ARCH}/${name}`];
    if (pin === undefined) throw new DrillError("harness", "programs", `${name} is not pinned.`);

    const folder = join(request.folder, name);
    mkdirSync(folder, { recursive: true });
    const download = { file: `${folder}.deb`, sha256: pin.sha256 };

    try {
      await fetchFile(host, { ...download, url: `http://ftp.debian.org/debian/${pin.path}` }, options);
    } catch (error) {
      if (error instanceof ChecksumError || request.signal?.aborted) throw error;

      // A point release removes the files that it replaces.
      const url = `https://snapshot.debian.org/archive/debian/${pinnedAt}/${pin.path}`;
      await fetchFile(host, { ...download, url }, options);
    }

    await unpack(host, download.file, folder, options);
    unpacked.push({ name, version: pin.version, folder });
  }
  return unpacked;
}

async function unpack(host: ToolHost, file: string, folder: string, { signal }: ObtainOptions): Promise<void> {
  const run = async (program: string, ...args: string[]): Promise<string> =>
    outputOf(program, await runCommand(host, program, args, { cwd: folder, signal }));

  if (findOnPath(host, "dpkg-deb") !== undefined) {
    await run("dpkg-deb", "-x", file, folder);
    return;
  }

  await run("ar", "x", file, "data.tar.xz");
  await run("tar", "-xf", "data.tar.xz", "--no-same-owner");
}
