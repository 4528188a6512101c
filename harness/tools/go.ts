/** The Go toolchain and the pinned module versions. */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { DrillError, messageOf } from "../core/index.ts";
import { runCommand } from "./command.ts";
import { findOnPath, isAtLeast, type ProgramFamily, type ToolMachine } from "./program.ts";

/** The `go` line of the pinned go.mod. */
export const NEEDED_GO = "1.25";

const ANSWER_WITHIN_MS = 60_000;

/** Keeps the user's workspace, flags and toolchain downloads from affecting the build. */
export const GO_ENVIRONMENT = { CGO_ENABLED: "0", GOFLAGS: "", GOWORK: "off", GOTOOLCHAIN: "local" } as const;

export interface Go {
  readonly path: string;
  /** E.g. `1.26.8`. */
  readonly version: string;
  readonly newEnough: boolean;
}

export async function findGo(machine: ToolMachine): Promise<Go | undefined> {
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
export function requireVersion({ name: family, programs }: ProgramFamily, version: string, folder: string): void {
  const requirements = programs.flatMap(({ goPackage }) => goPackage ?? []).map((name) => `\t${name} v${version}\n`);
  writeFileSync(
    join(folder, "go.mod"),
    `module drillbook.invalid/programs/${family}\n\ngo 1.25.0\n\nrequire (\n${requirements.toSorted().join("")})\n`,
  );
}

/** Throws `usage` with the available versions if this one cannot be built. */
export async function expectPublished(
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
export function buildFlags({ go }: ProgramFamily, version: string): readonly string[] {
  const linkerFlags = ["-s", "-w", ...(go?.linkerFlags?.(version) ?? [])];
  return ["-mod=readonly", "-trimpath", "-buildvcs=false", `-ldflags=${linkerFlags.join(" ")}`];
}

export interface Pins {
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

export function pinsOf(family: ProgramFamily, machine: ToolMachine, version: string): Pins | undefined {
  const own = readPins(family, machine);
  if (own.version === version) return own;
  const folder = join(machine.pinsDir, family.name, version);
  return existsSync(join(folder, "go.mod")) ? readPinsIn(folder, family) : undefined;
}

/** The default version comes first. */
export function pinnedVersions(family: ProgramFamily, machine: ToolMachine): readonly string[] {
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
