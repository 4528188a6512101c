/** Downloads a project's official release and verifies its checksum. */
import { globSync, mkdirSync, renameSync, rmSync, chmodSync } from "node:fs";
import { basename, join } from "node:path";
import { DrillError, messageOf } from "../../core/index.ts";
import { lookupToObtain, readCachedPrograms, type CacheEntry } from "./cache.ts";
import { outputOf, runCommand } from "./command.ts";
import { fetchFile, fetchText, MIRROR_VARIABLE, whyOffline } from "./fetch-file.ts";
import {
  RELEASE_ARCH,
  type Lookup,
  type ObtainOptions,
  type OfficialRelease,
  type ProgramGroup,
  type ProgramSpec,
  type ToolHost,
} from "./program.ts";
import { wholeVersion } from "./source-go.ts";

export async function lookUpRelease(group: ProgramGroup, host: ToolHost, wantedVersion?: string): Promise<Lookup> {
  const version = wholeVersion(group, host, wantedVersion);
  const name = `${group.name}-${version}-release`;
  const entry = { group, machine: host, source: "release", name, version } as const;
  const programs = await readCachedPrograms(entry);
  if (programs !== undefined) return { kind: "ready", programs };

  const { release } = group;
  const arch = RELEASE_ARCH;
  if (release === undefined || arch === undefined || process.platform !== "linux") {
    return { kind: "absent", reason: "there is none for this platform", remedy: "use Linux on x86-64 or arm64" };
  }

  const offlineReason = whyOffline(host, release.url(version, arch, group.name));
  if (offlineReason !== undefined) {
    return { kind: "absent", reason: offlineReason, remedy: `connect to the internet, or set ${MIRROR_VARIABLE}` };
  }

  return lookupToObtain(entry, `download ${group.name} ${version}`, async (folder, options) => {
    options.progress(`downloading ${group.name} ${version.slice(0, 16)}`);

    const programsByUrl = Map.groupBy(group.programs, (program) => release.url(version, arch, program.name));
    for (const [url, specs] of programsByUrl) {
      const scratch = join(folder, "download");
      mkdirSync(scratch);

      const file = join(scratch, basename(url));
      const digest = release.sha256?.[version]?.[arch] ?? (await publishedDigest(entry, release, url, options));
      await fetchFile(host, { url, file, sha256: digest }, options);

      if (isArchive(url)) {
        const result = await runCommand(host, "tar", ["-xzf", file, "-C", scratch, "--no-same-owner"], options);
        outputOf(`tar -xzf ${basename(file)}`, result);
      }

      for (const program of specs) {
        const target = join(folder, program.name);
        renameSync(isArchive(url) ? findUnpacked(url, scratch, program) : file, target);
        chmodSync(target, 0o755);
      }

      rmSync(scratch, { recursive: true });
    }
  });
}

/** Why an official release cannot be downloaded from here. It asks only for the release's checksum. */
export async function whyReleaseUnavailable(
  group: ProgramGroup,
  host: ToolHost,
  wanted: string,
): Promise<string | undefined> {
  const { release } = group;
  if (release === undefined || RELEASE_ARCH === undefined) return "there is none for this platform";

  const version = wholeVersion(group, host, wanted);
  const url = release.url(version, RELEASE_ARCH, group.name);
  return publishedDigest({ machine: host, version }, release, url, { progress: () => {} }).then(
    () => undefined,
    messageOf,
  );
}

function isArchive(url: string): boolean {
  return url.endsWith(".tar.gz");
}

function findUnpacked(url: string, folder: string, { name }: ProgramSpec): string {
  const [path] = globSync(`{,*/}${name}`, { cwd: folder });
  if (path === undefined) {
    throw new DrillError("environment", "programs", `${url} has no ${name}`);
  }

  return join(folder, path);
}

/** Reads a file's digest from a list in the format of sha256sum(1), or from a file that holds only the digest. */
async function publishedDigest(
  { machine, version }: Required<Pick<CacheEntry, "machine" | "version">>,
  release: OfficialRelease,
  url: string,
  options: ObtainOptions,
): Promise<string> {
  const listUrl = release.checksumsUrl(url, version);
  const list = await fetchText(machine, listUrl, options);

  for (const [, digest = "", file = url] of list.matchAll(/^([0-9a-f]{64})(?: [ *]?(\S+))?\s*?$/gm)) {
    if (basename(file) === basename(url)) return digest;
  }

  throw new DrillError("environment", "programs", `${listUrl} lists no ${basename(url)}`);
}
