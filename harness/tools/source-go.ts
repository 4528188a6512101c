/** Builds programs from pinned Go modules, so that every host gets the same version. */
import { readdirSync, renameSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { DrillError, formatMs } from "../core/index.ts";
import { runCommand } from "./command.ts";
import {
  buildFlags,
  expectPublished,
  findGo,
  GO_ENVIRONMENT,
  NEEDED_GO,
  pinnedVersions,
  pinsOf,
  readPins,
  requireVersion,
  type Go,
  type Pins,
} from "./go.ts";
import { addToCache, cachedFolders, readCached, type Packaged } from "./cache.ts";
import type { ObtainOptions, ProgramFamily, ProgramSource, ResolvedProgram, ToolMachine } from "./program.ts";

const PROGRESS_PERIOD_MS = 3_000;

export const goSource: ProgramSource = {
  id: "cache",
  title: "built from pinned Go modules",
  because:
    "first, because only here the version is the one that the drills were written and tested with, or the one that was asked for",
  async look(family, machine, wanted) {
    const recipe = recipeOf(family, machine, wanted);
    const go = await findGo(machine);
    const exact = go?.newEnough === true ? folderName(family, recipe, go) : undefined;
    const prefix = `${family.name}-${recipe.version}-${recipe.digest}-go`;
    // Without a usable Go, accept a build of the same pins by any Go version.
    const candidates = exact === undefined ? cachedFolders(machine, prefix).toReversed() : [exact];
    for (const name of candidates) {
      const programs = await readCached(family, machine, name, "cache");
      if (programs !== undefined) return { kind: "ready", programs };
    }
    const what = `${family.name} ${recipe.version}`;
    const remedy = `install Go ${NEEDED_GO} or later; ${what} is then built once`;
    if (go === undefined) return { kind: "absent", reason: "no Go on PATH", remedy };
    if (!go.newEnough) return { kind: "absent", reason: `Go ${go.version} is older than ${NEEDED_GO}`, remedy };
    return { kind: "obtainable", how: `build ${what} with Go ${go.version}, once, ${family.go?.takes}` };
  },
  async obtain(family, machine, options) {
    const recipe = recipeOf(family, machine, options.version);
    const go = await findGo(machine);
    if (go === undefined) throw new DrillError("environment", "programs", "Go is not on PATH any more.");
    const name = folderName(family, recipe, go);
    const { version } = recipe;
    if (recipe.folder === null) await expectPublished(family, machine, { go, version, signal: options.signal });
    return addToCache(family, machine, {
      name,
      source: "cache",
      signal: options.signal,
      fill: (folder) => build(family, machine, { recipe, go, folder, ...options }),
      check: (programs) => expectVersion(programs, version),
    });
  },
};

export interface KnownVersion {
  readonly version: string;
  readonly built: boolean;
  readonly pinned: boolean;
}

/** Goes by folder names only; a run verifies the contents. */
export function knownVersions(family: ProgramFamily, machine: ToolMachine): readonly KnownVersion[] {
  if (family.go === undefined) return [];
  const pinned = pinnedVersions(family, machine);
  const built = cachedFolders(machine, `${family.name}-`).flatMap(
    (name) => /^\w+-(\d+\.\d+\.\d+(?:-[a-z]+\.\d+)?)-(?:[0-9a-f]{12}|unpinned)-go/.exec(name)?.[1] ?? [],
  );
  return [...new Set([...pinned, ...built])]
    .toSorted((a, b) => a.localeCompare(b, "en", { numeric: true }))
    .map((version) => ({ version, built: built.includes(version), pinned: pinned.includes(version) }));
}

/** `folder` is null for an unpinned version. */
type Recipe = Pick<Pins, "version" | "digest"> & { readonly folder: string | null };

function recipeOf(family: ProgramFamily, machine: ToolMachine, wanted: string | undefined): Recipe {
  if (wanted === undefined) return readPins(family, machine);
  return pinsOf(family, machine, wanted) ?? { version: wanted, digest: "unpinned", folder: null };
}

/** The name includes all build inputs, so a stale build is never reused. */
function folderName(family: ProgramFamily, { version, digest }: Recipe, go: Go): string {
  return `${family.name}-${version}-${digest}-go${go.version}`;
}

async function build(
  family: ProgramFamily,
  machine: ToolMachine,
  { recipe, go, folder, progress, signal }: ObtainOptions & { recipe: Recipe; go: Go; folder: string },
): Promise<ReadonlyMap<string, Packaged>> {
  const names = `${family.programs.map(({ name }) => name).join(", ")} ${recipe.version}`;
  if (recipe.folder === null) requireVersion(family, recipe.version, folder);
  const pinned = buildFlags(family, recipe.version);
  // Without pins, Go resolves the modules and writes go.sum beside the programs.
  const flags = recipe.folder === null ? [...pinned, "-mod=mod"] : pinned;
  progress(`building ${names} with Go ${go.version}: only the first time, ${family.go?.takes}`);
  const startedMs = performance.now();
  const elapsed = (): string => formatMs(performance.now() - startedMs);
  let downloaded = 0;
  let compiled = 0;
  const beat = setInterval(() => {
    progress(`  ${downloaded} modules downloaded, ${compiled} packages compiled, ${elapsed()}`);
  }, PROGRESS_PERIOD_MS);
  try {
    const packages = family.programs.flatMap(({ goPackage }) => goPackage ?? []);
    const result = await runCommand(machine, go.path, ["build", "-v", ...flags, "-o", folder, ...packages], {
      cwd: recipe.folder ?? folder,
      environment: GO_ENVIRONMENT,
      signal,
      onErrorLine: (line) => {
        if (line.startsWith("go: downloading ")) downloaded++;
        else compiled++;
      },
    });
    if (!result.ok) {
      throw new DrillError("environment", "programs", `go build of ${names} failed: ${result.trouble}`);
    }
  } finally {
    clearInterval(beat);
  }
  for (const { name, goPackage } of family.programs) {
    if (goPackage === undefined) continue;
    const built = builtName(goPackage);
    if (built !== name && readdirSync(folder).includes(built)) renameSync(join(folder, built), join(folder, name));
  }
  progress(`built ${names} in ${elapsed()}`);
  return new Map();
}

/** `go build` names a program after the last part of its package that is not a major version. */
function builtName(goPackage: string): string {
  return /^v\d+$/.test(basename(goPackage)) ? basename(dirname(goPackage)) : basename(goPackage);
}

function expectVersion(programs: readonly ResolvedProgram[], expected: string): void {
  for (const { name, version } of programs) {
    if (version !== expected) {
      throw new DrillError("harness", "programs", `Built ${name} ${expected}, but it says it is ${version}.`);
    }
  }
}
