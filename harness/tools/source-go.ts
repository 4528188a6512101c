/** Builds programs from pinned Go modules, so that every host gets the same version. */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, realpathSync, renameSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { DrillError, formatMs, messageOf } from "../core/index.ts";
import { addToCache, cachedFolders, readCached, type Packaged } from "./cache.ts";
import { runCommand } from "./command.ts";
import {
  findOnPath,
  isAtLeast,
  type ObtainOptions,
  type ProgramFamily,
  type ProgramSource,
  type ResolvedProgram,
  type ToolMachine,
} from "./program.ts";

// The Go toolchain and the pinned module versions.

/** The `go` line of the pinned go.mod. */
const NEEDED_GO = "1.25";

const ANSWER_WITHIN_MS = 60_000;

/** Keeps the user's workspace, flags and toolchain downloads from affecting the build. */
const GO_ENVIRONMENT = { CGO_ENABLED: "0", GOFLAGS: "", GOWORK: "off", GOTOOLCHAIN: "local" } as const;

interface Go {
  readonly path: string;
  /** E.g. `1.26.8`. */
  readonly version: string;
  readonly newEnough: boolean;
}

async function findGo(machine: ToolMachine): Promise<Go | undefined> {
  const path = findOnPath(machine, "go");
  if (path === undefined) return undefined;
  const said = writtenVersion(path) ?? (await runCommand(machine, path, ["version"], { timeoutMs: 20_000 })).stdout;
  const version = /\bgo(\d+\.\d+(?:\.\d+)?\S*)/.exec(said)?.[1];
  return version === undefined ? undefined : { path, version, newEnough: isAtLeast(version, NEEDED_GO) };
}

/** Faster than `go version`, which takes 10 to 30 ms. */
function writtenVersion(path: string): string | undefined {
  try {
    const [line] = readFileSync(join(dirname(realpathSync(path)), "..", "VERSION"), "utf8").split("\n");
    return line?.startsWith("go") === true ? line : undefined;
  } catch {
    return undefined;
  }
}

/** Go resolves the other modules deterministically. */
function requireVersion({ name: family, programs }: ProgramFamily, version: string, folder: string): void {
  const requirements = programs.flatMap(({ goPackage }) => goPackage ?? []).map((name) => `\t${name} v${version}\n`);
  writeFileSync(
    join(folder, "go.mod"),
    `module drillbook.invalid/programs/${family}\n\ngo 1.25.0\n\nrequire (\n${requirements.toSorted().join("")})\n`,
  );
}

/** Throws `usage` with the available versions if this one cannot be built. */
async function expectPublished(
  family: ProgramFamily,
  machine: ToolMachine,
  { go, version, signal }: { readonly go: Go; readonly version: string; readonly signal?: AbortSignal | undefined },
): Promise<void> {
  const refuse = (why: string): never => {
    throw new DrillError("usage", "programs", `${family.name} ${version} cannot be had: ${why}.`);
  };
  if (family.go?.buildsUnpinned !== true)
    return refuse(`only what is pinned is built of it, which is ${pinnedVersions(family, machine).join(", ")}`);
  const answer = await runCommand(machine, go.path, ["list", "-m", "-versions", family.go.module], {
    cwd: join(machine.pinsDir, family.name),
    environment: { ...GO_ENVIRONMENT, GOFLAGS: "-mod=mod" },
    timeoutMs: ANSWER_WITHIN_MS,
    signal,
  });
  if (!answer.ok) {
    const message = `which versions of ${family.name} there are could not be asked: ${answer.trouble}`;
    throw new DrillError("environment", "programs", message);
  }
  const [, ...published] = answer.stdout.trim().split(/\s+v?/);
  if (published.includes(version) && isAtLeast(version, family.minimum.version)) return;
  const releases = published.filter((one) => isAtLeast(one, family.minimum.version) && !one.includes("-"));
  refuse(`its Go module is not published in that version. Those that can be had: ${releases.join(", ") || "none"}`);
}

/** `-trimpath` and `-buildvcs=false` make builds reproducible. `-s -w` strips debug symbols. */
function buildFlags({ go }: ProgramFamily, version: string): readonly string[] {
  const linkerFlags = ["-s", "-w", ...(go?.linkerFlags?.(version) ?? [])];
  return ["-mod=readonly", "-trimpath", "-buildvcs=false", `-ldflags=${linkerFlags.join(" ")}`];
}

interface Pins {
  /** Folder with go.mod and go.sum. */
  readonly folder: string;
  /** Without the leading v. */
  readonly version: string;
  /** Covers go.mod, go.sum and the build flags. */
  readonly digest: string;
}

/** The pins of the default version. */
export function readPins(family: ProgramFamily, machine: ToolMachine): Pins {
  return readPinsIn(join(machine.pinsDir, family.name), family);
}

function pinsOf(family: ProgramFamily, machine: ToolMachine, version: string): Pins | undefined {
  const own = readPins(family, machine);
  if (own.version === version) return own;
  const folder = join(machine.pinsDir, family.name, version);
  return existsSync(join(folder, "go.mod")) ? readPinsIn(folder, family) : undefined;
}

/** The default version comes first. */
function pinnedVersions(family: ProgramFamily, machine: ToolMachine): readonly string[] {
  const own = readPins(family, machine).version;
  const others = readdirSync(join(machine.pinsDir, family.name)).filter(
    (name) => name !== own && pinsOf(family, machine, name) !== undefined,
  );
  return [own, ...others.toSorted()];
}

function readPinsIn(folder: string, family: ProgramFamily): Pins {
  let manifest: string;
  let sums: string;
  try {
    manifest = readFileSync(join(folder, "go.mod"), "utf8");
    sums = readFileSync(join(folder, "go.sum"), "utf8");
  } catch (cause) {
    throw new DrillError("harness", "programs", `The pins of ${family.name} cannot be read: ${messageOf(cause)}`, {
      cause,
    });
  }
  if (family.go === undefined) throw new DrillError("harness", "programs", `${family.name} is not built here.`);
  const { module } = family.go;
  const required = manifest.split("\n").find((line) => line.trim().startsWith(`${module} v`));
  const version = required?.trim().split(/\s+/)[1]?.slice(1);
  if (version === undefined) {
    throw new DrillError("harness", "programs", `${join(folder, "go.mod")} does not require ${module}.`);
  }
  const hash = createHash("sha256");
  for (const part of [manifest, sums, ...buildFlags(family, version)]) hash.update(part).update("\0");
  return { folder, version, digest: hash.digest("hex").slice(0, 12) };
}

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
