/** Finds external programs. Related ones, such as etcd and etcdctl, come from the first place that has them all. */
import { fileURLToPath } from "node:url";
import { badInput, DrillError, fileHash, messageOf, minorOf, PROGRAM, unique, unknownName } from "../../core/index.ts";
import { PROGRAM_GROUPS } from "./families.ts";
import { ChecksumError } from "./fetch-file.ts";
import {
  groupAt,
  haveVersion,
  isAtLeast,
  nextMinor,
  localHost,
  type ObtainOptions,
  type OwnProgram,
  type ProgramGroup,
  type Programs,
  type ResolvedProgram,
  type ToolHost,
} from "./program.ts";
import { knownVersions, wholeVersion } from "./source-go.ts";
import { copyProgramsFromImage } from "./source-image.ts";
import { lookUpRelease } from "./source-release.ts";
import { cachedPinnedPrograms, isPinnedByGroup, lookUpVersion, SOURCES } from "./sources.ts";

export interface ResolveOptions extends ObtainOptions {
  /** The host on which to look for programs. Default: this one. */
  readonly machine?: ToolHost;
  /** The versions to use, e.g. `{ etcd: "3.5.21" }`. Default: whichever version is found first. */
  readonly versions?: Readonly<Record<string, string>>;
  /** The programs that a platform brings itself, by name. The image of `etcd` also gives etcdctl and etcdutl. */
  readonly own?: Readonly<Record<string, OwnProgram>> | undefined;
}

/**
 * Finds, builds or downloads the programs. `etcd@3.6.14` adds that version as `etcd-3.6.14`. `etcd@next` adds the next
 * minor version as `etcd-next`. With a warm cache, this only reads a few small files.
 *
 * @throws DrillError `environment` with remedies if no source has them, or if a checksum is wrong; `usage` for an unknown name, or a malformed, unavailable or unused version;
 * `interrupted` when the signal aborts.
 */
export async function resolvePrograms(names: readonly string[], options: ResolveOptions): Promise<Programs> {
  const { machine = localHost(), versions = {} } = options;
  const ownPrograms = Object.entries(options.own ?? {}).filter(([name, source]) => !isImageOfGroup(name, source));
  const builtInNames = names.filter((name) => ownPrograms.every(([ownName]) => ownName !== name));
  const unversionedNames = builtInNames.filter((name) => !name.includes("@"));
  validateVersions(versions, unversionedNames);

  const groups = unique(unversionedNames.map(programGroupOf));
  const groupPrograms = await resolveSideBySide(groups, machine, options);
  const programsByName = new Map(groupPrograms.map((program) => [program.name, program]));

  for (const name of builtInNames) {
    if (programsByName.has(name)) continue;

    const [baseName = name, tag] = name.split("@");
    const group = programGroupOf(baseName);
    const version = tag === "next" ? nextMinorRelease(programsByName.get(baseName), machine) : tag;
    if (version === undefined) continue;

    const programs = await resolveGroup(group, machine, { ...options, versions: { [group.name]: version } });
    for (const program of programs) {
      programsByName.set(`${program.name}@${tag}`, { ...program, name: `${program.name}-${tag}` });
    }
  }

  for (const [name, source] of ownPrograms) programsByName.set(name, await resolveOwn(name, source, machine, options));
  return unique(names).flatMap((name) => programsByName.get(name) ?? []);
}

/** The first failure stops the others. They have removed their files when it is thrown. */
async function resolveSideBySide(
  groups: readonly ProgramGroup[],
  host: ToolHost,
  options: ResolveOptions,
): Promise<Programs> {
  const failure = new AbortController();
  const signal = AbortSignal.any([failure.signal, options.signal ?? failure.signal]);

  const stopOthers = (error: unknown): Programs => {
    failure.abort(error);
    return [];
  };
  const programs = await Promise.all(
    groups.map(async (group) => resolveGroup(group, host, { ...options, signal }).catch(stopOthers)),
  );

  failure.signal.throwIfAborted();
  return programs.flat();
}

/** Such an image gives all programs of a built-in group, so `resolveGroup` handles it. */
function isImageOfGroup(name: string, source: OwnProgram): boolean {
  return "image" in source && PROGRAM_GROUPS.some((group) => group.name === name);
}

/** Provides a platform's own program. It is not asked for its version, so its origin stands for that. */
async function resolveOwn(
  name: string,
  source: OwnProgram,
  host: ToolHost,
  options: ObtainOptions,
): Promise<ResolvedProgram> {
  if ("file" in source) {
    const path = source.file instanceof URL ? fileURLToPath(source.file) : source.file;
    const sha256 = await fileHash(path);
    return { name, version: sha256.slice(0, 12), source: "file", sha256, path, libraries: [] };
  }

  const minimum = { version: "0", reason: "" };
  const group = { name, programs: [{ name, versionArguments: [] }], minimum, sources: [], isOptional: true };
  if ("image" in source) {
    const [program] = await copyProgramsFromImage(group, source.image, host, { ...options, version: source.image });
    return program as ResolvedProgram;
  }

  const { sha256, url } = source;
  const release = { url: () => url, checksumsUrl: () => url, sha256: { [sha256]: { amd64: sha256, arm64: sha256 } } };
  const lookup = await lookUpRelease({ ...group, release }, host, sha256);
  if (lookup.kind === "absent") throw new DrillError("environment", "programs", `${name}: ${lookup.reason}`);

  const [program] = lookup.kind === "ready" ? lookup.programs : await lookup.obtain(options);
  return { ...(program as ResolvedProgram), version: sha256.slice(0, 12) };
}

/** Returns the named program and related ones (e.g. etcdctl for etcd). Empty if they need a build or download first. */
export async function installedPrograms(name: string, version?: string): Promise<Programs> {
  const group = groupAt(programGroupOf(name), version);
  for (const source of group.sources) {
    const lookup = await lookUpVersion(SOURCES[source], group, localHost(), version);
    if (lookup.kind === "ready" && haveVersion(lookup.programs, version)) {
      return lookup.programs;
    }
  }

  return [];
}

/**
 * Returns the latest pinned release of the next minor version. Other releases in the cache don't count, so that every
 * host chooses the same one.
 * @throws DrillError `usage` if there is none.
 */
function nextMinorRelease(baseProgram: ResolvedProgram | undefined, machine: ToolHost): string | undefined {
  if (baseProgram === undefined) return undefined;

  const group = programGroupOf(baseProgram.name);
  const minor = nextMinor(baseProgram.version);
  const release = knownVersions(group, machine).findLast(({ pinned, version }) => pinned && minorOf(version) === minor);
  if (release !== undefined) return release.version;

  throw badInput(
    `The upgrade from ${group.name} ${baseProgram.version} cannot be checked, because Drillbook knows no release of ${group.name} ${minor}. Drill an older version, or leave out --upgrade and checkUpgrade.`,
  );
}

/** The version of a program that Drillbook downloads or builds unless a drill asks for another. */
export function defaultVersionOf(name: string): string {
  return wholeVersion(programGroupOf(name), localHost(), undefined);
}

/** Whether Drillbook provides a program that this version of its group lacks, as etcd 3.4 lacks etcdutl. */
export function isMissingInVersion(name: string, versions: Readonly<Record<string, string>>): boolean {
  const isNamed = (program: { readonly name: string }): boolean => program.name === name;
  const group = PROGRAM_GROUPS.find(({ programs }) => programs.some(isNamed));
  return group !== undefined && !groupAt(group, versions[group.name]).programs.some(isNamed);
}

/** @throws DrillError `usage` for a program that Drillbook does not provide. */
export function programGroupOf(name: string): ProgramGroup {
  const group = PROGRAM_GROUPS.find(({ programs }) => programs.some((program) => program.name === name));
  if (group === undefined) {
    const names = PROGRAM_GROUPS.flatMap(({ programs }) => programs.map((program) => program.name));
    throw badInput(unknownName("program", name, names));
  }

  return group;
}

/** Throws a usage error if a requested version is too old, or is for a program that the drill does not use. */
function validateVersions(versions: Readonly<Record<string, string>>, names: readonly string[]): void {
  const usedGroups = [...new Set(names.map(programGroupOf))];
  for (const [name, version] of Object.entries(versions)) {
    const group = usedGroups.find((candidate) => [candidate.name, candidate.follows].includes(name));
    if (group === undefined) {
      const used = usedGroups.map((usedGroup) => `${usedGroup.name} (${programNamesOf(usedGroup)})`).join(", ");
      const message = `The drill does not use ${name}, so it cannot run with ${name} ${version}. It uses ${used || "no program"}.`;
      throw new DrillError("usage", "programs", message);
    }

    refuseOldVersion({ ...group, name }, version);
  }
}

/**
 * @param file the file that asks for this version.
 * @throws DrillError `usage` if the version is below the group's minimum.
 */
export function refuseOldVersion(group: ProgramGroup, version: string, file?: string): void {
  const { minimum, name } = groupAt(group, version);
  if (isAtLeast(version, minimum.version)) return;

  const message = `${name} ${version} cannot be drilled: ${minimum.version} or later is needed, because ${minimum.reason}.`;
  throw new DrillError("usage", "programs", file === undefined ? message : `${file}: ${message}`);
}

/** Finds, builds or downloads a group of related programs. Throws the same errors as `resolvePrograms`. */
export async function resolveGroup(
  family: ProgramGroup,
  machine: ToolHost,
  options: ResolveOptions,
): Promise<Programs> {
  const version = wantedVersionOf(family, options);
  const group = groupAt(family, version);
  const own = options.own?.[group.name];
  if (own !== undefined && "image" in own && version === undefined) {
    return copyProgramsFromImage(group, own.image, machine, options);
  }

  const cachedPrograms = await cachedPinnedPrograms(group, machine, version);
  if (cachedPrograms !== undefined) return cachedPrograms;

  const names = programNamesOf(group);
  const failures: string[] = [];
  let hasRemedy = false;
  for (const source of group.sources) {
    if (options.signal?.aborted) {
      throw new DrillError("interrupted", "programs", `Stopped while looking for ${names}.`);
    }

    const result = await trySource(source, group, machine, options);
    if ("programs" in result) return result.programs;

    const remedy = result.remedy === undefined ? "" : ` Remedy: ${result.remedy}.`;
    failures.push(`  ${SOURCES[source].title}: ${result.reason}${remedy}`);
    hasRemedy ||= result.remedy !== undefined;
  }

  const wanted = version === undefined ? names : `${names} ${version}`;
  const cause = failures.join("\n");
  const advice = hasRemedy ? "Apply any one of these fixes" : "Remove the cause of any one of these failures";
  const lines = [
    `The drill needs ${wanted}, which Drillbook could not get from any source:`,
    cause,
    `${advice}, then run \`${PROGRAM} doctor\` to check again.`,
  ];

  throw new DrillError("environment", "programs", lines.join("\n"), { cause });
}

/** Returns the programs from one place, such as PATH or Debian, or the reason why it cannot provide them. */
async function trySource(
  source: keyof typeof SOURCES,
  group: ProgramGroup,
  machine: ToolHost,
  options: ResolveOptions,
): Promise<{ readonly programs: Programs } | { readonly reason: string; readonly remedy?: string }> {
  const { choosesVersion, title } = SOURCES[source];
  const version = wantedVersionOf(group, options);

  const lookup = await lookUpVersion(SOURCES[source], group, machine, version);
  if (lookup.kind === "absent") {
    return { reason: `${lookup.reason}.`, remedy: lookup.remedy };
  }

  if (lookup.kind === "ready") {
    const mismatched = lookup.programs.find((program) => !haveVersion([program], version));
    return mismatched === undefined ? lookup : { reason: `${mismatched.name} is ${mismatched.version} there.` };
  }

  if (version !== undefined && !choosesVersion && !isPinnedByGroup(source, group)) {
    return { reason: "skipped, because it offers no choice of version." };
  }

  try {
    return { programs: await lookup.obtain(options) };
  } catch (error) {
    const isUnavailable = error instanceof DrillError && error.code === "environment";
    if (!isUnavailable || error instanceof ChecksumError) throw error;

    // Tell the user about the failure, since the next source may provide an older version.
    options.progress(`${title}: ${messageOf(error)}; looking elsewhere`);
    return { reason: messageOf(error) };
  }
}

function wantedVersionOf({ follows, name }: ProgramGroup, { versions = {} }: ResolveOptions): string | undefined {
  const followed = follows === undefined ? undefined : versions[follows];
  return versions[name] ?? (followed === undefined ? undefined : minorOf(followed));
}

function programNamesOf(group: ProgramGroup): string {
  return group.programs.map(({ name }) => name).join(", ");
}
