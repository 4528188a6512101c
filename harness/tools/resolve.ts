/** Decides where the programs come from: the places are asked in order, and the first one that has them all is taken. */
import { DrillError, messageOf, PROGRAM } from "../core/index.ts";
import { FAMILIES } from "./families.ts";
import {
  isAtLeast,
  nextMinor,
  thisMachine,
  type ProgramFamily,
  type ProgramSource,
  type ResolvedProgram,
  type ToolMachine,
} from "./program.ts";
import { goSource, knownVersions } from "./source-go.ts";

/** The places in the order in which they are asked. All but Go are loaded when they are needed. */
export const SOURCES: readonly (() => Promise<ProgramSource>)[] = [
  async () => (await import("./source-conda.ts")).condaSource,
  () => Promise.resolve(goSource),
  async () => (await import("./source-path.ts")).pathSource,
  async () => (await import("./source-debian.ts")).debianSource,
];

export interface ResolveOptions {
  /** Told what is going on, one line at a time; silent when all is there. */
  progress(line: string): void;
  readonly signal?: AbortSignal;
  /** Default: this machine. */
  readonly machine?: ToolMachine;
  /** The version that is wanted, by the family's name, e.g. `{ etcd: "3.5.21" }`. Left out: what the first place has. */
  readonly versions?: Readonly<Record<string, string>>;
  /** The container image to take a family's programs from, by the family's name. A wanted version goes first. */
  readonly images?: Readonly<Record<string, string>> | undefined;
  /** Whether the programs of `NAME@next` are built where they are not. Default: no, since that takes minutes. */
  readonly buildNext?: boolean | undefined;
}

/**
 * A program of a version of its own, beside the drill's: `etcd@3.6.14` is known as `etcd-3.6.14` where it is put, as when an
 * operator brings a newer binary along. `etcd@next` is of the next minor version, known as `etcd-next`.
 */
const OF_A_VERSION = /^([^@]+)@([^@]+)$/;

/**
 * The named programs, ready to run, in the order of the names; without those of a next version that is not here. What else is missing is made, which can take minutes the
 * first time; a start that finds all of it reads a few small files and starts nothing.
 *
 * @throws DrillError `environment` when no place has them, saying what each place lacks and the remedy;
 * `usage` for a version that cannot be had, or of a program that is not among the names; `harness` for a name that nobody
 * knows; `interrupted` when the signal aborts.
 */
export async function resolvePrograms(
  names: readonly string[],
  options: ResolveOptions,
): Promise<readonly ResolvedProgram[]> {
  const machine = options.machine ?? thisMachine();
  refuseVersions(
    options.versions ?? {},
    names.filter((name) => !OF_A_VERSION.test(name)),
  );
  const resolved = new Map<string, ResolvedProgram>();
  for (const name of names) {
    if (resolved.has(name)) continue;
    const [, plain, version] = OF_A_VERSION.exec(name) ?? [];
    const own = resolved.get(plain ?? "");
    if (version === "next" && own !== undefined) {
      const next = await resolveNext(own, machine, options);
      if (next !== undefined) resolved.set(name, next);
      continue;
    }
    if (plain !== undefined && version !== undefined) {
      resolved.set(name, await resolveOther(plain, version, machine, options));
      continue;
    }
    for (const program of await resolveFamily(familyOf(name), machine, options)) resolved.set(program.name, program);
  }
  return names.flatMap((name) => resolved.get(name) ?? []);
}

/** The programs of a family that are there already; none where they would have to be built or downloaded. */
export async function installedPrograms(name: string): Promise<readonly ResolvedProgram[]> {
  const family = familyOf(name);
  for (const load of SOURCES) {
    const source = await load();
    const look = family.places.includes(source.id) ? await source.look(family, thisMachine()) : null;
    if (look?.kind === "ready") return look.programs;
  }
  return [];
}

/** The latest that is known of the next minor version; undefined where none is, or it would have to be built and nobody asked for that. */
async function resolveNext(
  { name, version: own }: ResolvedProgram,
  machine: ToolMachine,
  options: ResolveOptions,
): Promise<ResolvedProgram | undefined> {
  const family = familyOf(name);
  const minor = nextMinor(own);
  for (const { version } of knownVersions(family, machine).toReversed()) {
    if (!version.startsWith(`${minor}.`)) continue;
    if (options.buildNext !== true && (await goSource.look(family, machine, version)).kind !== "ready") continue;
    return { ...(await resolveOther(name, version, machine, options)), name: `${name}-next` };
  }
  if (options.buildNext === true) options.progress(`No version of ${family.name} ${minor} is known here.`);
  return undefined;
}

async function resolveOther(
  name: string,
  version: string,
  machine: ToolMachine,
  options: ResolveOptions,
): Promise<ResolvedProgram> {
  const family = familyOf(name);
  const programs = await resolveFamily(family, machine, { ...options, versions: { [family.name]: version } });
  const program = programs.find((one) => one.name === name);
  if (program === undefined) throw new RangeError(`${family.name} ${version} came without ${name}`);
  return { ...program, name: `${name}-${version}` };
}

function familyOf(name: string): ProgramFamily {
  const family = FAMILIES.find(({ programs }) => programs.some((program) => program.name === name));
  if (family === undefined) throw new DrillError("harness", "programs", `Nobody here knows the program ${name}.`);
  return family;
}

/** A version that nobody would use, or that no drill can, is a mistake on the command line. */
function refuseVersions(versions: Readonly<Record<string, string>>, names: readonly string[]): void {
  const families = [...new Set(names.map(familyOf))];
  for (const [name, version] of Object.entries(versions)) {
    const family = families.find((one) => one.name === name);
    if (family === undefined) {
      const used = families.map((one) => `${one.name} (${one.programs.map((program) => program.name).join(", ")})`);
      const message = `The drill does not use ${name}, so it cannot run with ${name} ${version}. It uses ${used.join(", ") || "no program"}.`;
      throw new DrillError("usage", "programs", message);
    }
    const { minimum } = family;
    if (!isAtLeast(version, minimum.version)) {
      const message = `${name} ${version} cannot be drilled: ${minimum.version} is needed, because ${minimum.because}.`;
      throw new DrillError("usage", "programs", message);
    }
  }
}

/** All programs of a family, of the first place that has them. @throws as `resolvePrograms`. */
export async function resolveFamily(
  family: ProgramFamily,
  machine: ToolMachine,
  options: ResolveOptions,
): Promise<readonly ResolvedProgram[]> {
  const version = options.versions?.[family.name];
  const image = options.images?.[family.name];
  if (image !== undefined && version === undefined)
    return (await import("./source-image.ts")).programsOfImage(family, image, machine, options);
  const unsupported: string[] = [];
  for (const load of SOURCES) {
    if (options.signal?.aborted === true) {
      throw new DrillError("interrupted", "programs", `Stopped while looking for the programs of ${family.name}.`);
    }
    const source = await load();
    if (!family.places.includes(source.id)) continue;
    const look = await source.look(family, machine, version);
    if (look.kind === "ready") {
      const other = look.programs.find((program) => version !== undefined && program.version !== version);
      if (other === undefined) return look.programs;
      unsupported.push(`  ${source.title}: ${other.name} is ${other.version} there.`);
      continue;
    }
    if (look.kind === "absent") {
      unsupported.push(`  ${source.title}: ${look.reason}. Remedy: ${look.remedy}.`);
      continue;
    }
    if (version !== undefined && source !== goSource) {
      unsupported.push(`  ${source.title}: which version it has shows only when it was fetched, so it is not tried.`);
      continue;
    }
    try {
      return await source.obtain(family, machine, { ...options, version });
    } catch (error) {
      if (!(error instanceof DrillError && error.code === "environment")) throw error;
      // Said at once, so that nobody wonders why an older version runs.
      options.progress(`${source.title}: ${messageOf(error)}; looking elsewhere`);
      unsupported.push(`  ${source.title}: ${messageOf(error)}`);
    }
  }
  const names = family.programs
    .map(({ name }) => name)
    .join(", ")
    .concat(version === undefined ? "" : ` ${version}`);
  throw new DrillError(
    "environment",
    "programs",
    `The drill needs ${names}; no place has them all:\n${unsupported.join("\n")}\n` +
      "Any one of these remedies is enough; " +
      `\`${PROGRAM} doctor\` looks again.`,
  );
}
