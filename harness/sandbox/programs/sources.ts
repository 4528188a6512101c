/** The sources of external programs. */
import { haveVersion, type Lookup, type ProgramGroup, type Programs, type ToolHost } from "./program.ts";
import { lookUpConda } from "./source-conda.ts";
import { lookUpDebianPackage } from "./source-debian.ts";
import { lookUpGoBuild } from "./source-go.ts";
import { lookUpHostCopy, lookUpOnPath } from "./source-host.ts";
import { lookUpPypi } from "./source-pypi.ts";
import { lookUpRelease } from "./source-release.ts";
import { validateVersion } from "./validate-version.ts";

export const SOURCES: Readonly<Record<ProgramGroup["sources"][number], Source>> = {
  release: {
    title: "the official release",
    reason: "first, because it is what clusters run; its checksum is verified",
    isPinned: true,
    choosesVersion: true,
    lookUp: lookUpRelease,
  },
  conda: {
    title: "from conda-forge",
    reason: "faster than a build; each package is pinned by its checksum",
    isPinned: true,
    choosesVersion: true,
    lookUp: lookUpConda,
  },
  pypi: {
    title: "from PyPI",
    reason: "pip finds the release that fits the machines' Python",
    choosesVersion: true,
    lookUp: lookUpPypi,
  },
  go: {
    title: "built from pinned Go modules",
    reason: "slow, but it gives the tested or requested version",
    isPinned: true,
    choosesVersion: true,
    lookUp: lookUpGoBuild,
  },
  path: {
    title: "on PATH",
    reason: "it needs no download; the report records the version",
    lookUp: lookUpOnPath,
  },
  host: {
    title: "copied from this host",
    reason: "it needs no download",
    lookUp: lookUpHostCopy,
  },
  debian: {
    title: "unpacked from Debian's packages",
    reason: "last, because it needs a download, and the release decides the version",
    lookUp: lookUpDebianPackage,
  },
};

interface Source {
  readonly title: string;
  /** Why the source has its place in the order. */
  readonly reason: string;
  /** Set if the source gives a version that the drills were tested with. */
  readonly isPinned?: true;
  /** Set if the source can give a requested version. */
  readonly choosesVersion?: true;
  /** To request a version, call `lookUpVersion`, which validates it. */
  lookUp(group: ProgramGroup, host: ToolHost, version?: string): Promise<Lookup>;
}

/**
 * Asks a source for a version. Every requested version passes through here, whether a site, an option or a flag gave it.
 * @throws DrillError `usage` if the version is malformed.
 */
export async function lookUpVersion(
  source: Source,
  group: ProgramGroup,
  host: ToolHost,
  version: string | undefined,
): Promise<Lookup> {
  if (version !== undefined) validateVersion(group.name, version);

  return source.lookUp(group, host, version);
}

/** Debian offers no choice of version, but a group may name the release that has its version. */
export function isPinnedByGroup(source: keyof typeof SOURCES, group: ProgramGroup): boolean {
  return source === "debian" && group.debian?.version !== undefined;
}

/** Returns the programs if a source of tested versions has them in the cache. That saves a download or a build. */
export async function cachedPinnedPrograms(
  group: ProgramGroup,
  host: ToolHost,
  version?: string,
): Promise<Programs | undefined> {
  const pinnedSources = group.sources.filter((source) => SOURCES[source].isPinned || isPinnedByGroup(source, group));

  for (const source of pinnedSources) {
    const lookup = await lookUpVersion(SOURCES[source], group, host, version);
    if (lookup.kind === "ready" && haveVersion(lookup.programs, version)) return lookup.programs;
  }

  return undefined;
}
