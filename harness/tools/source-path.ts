/** Programs already on PATH. */
import { createHash } from "node:crypto";
import { realpathSync } from "node:fs";
import { join } from "node:path";
import { DrillError, messageOf } from "../core/index.ts";
import { installedLibraries, installedVersion } from "./debian-packages.ts";
import { validStamps, rememberStamps, resolved, stampProgram } from "./cache.ts";
import {
  findOnPath,
  isAtLeast,
  type ProgramFamily,
  type ProgramKind,
  type ProgramSource,
  type ResolvedProgram,
  type ToolMachine,
} from "./program.ts";

export const pathSource: ProgramSource = {
  id: "path",
  title: "on PATH",
  because: "second, because these are here already; their version is the machine's, and the record says which",
  async look(family, machine) {
    const { debian, minimum } = family;
    const names = family.programs.map(({ name }) => name);
    const packages =
      debian === undefined ? "" : ` (Debian ${debian.release}: apt-get install ${debian.packages.join(" ")})`;
    const remedy = `put ${names.join(", ")} ${minimum.version} or later on PATH${packages}`;
    const programs: ResolvedProgram[] = [];
    for (const kind of family.programs) {
      const path = findOnPath(machine, kind.name);
      if (path === undefined) return { kind: "absent", reason: `no ${kind.name} on PATH`, remedy };
      try {
        programs.push(await identify(family, kind, realpathSync(path), machine));
      } catch (error) {
        return { kind: "absent", reason: messageOf(error), remedy };
      }
    }
    const old = programs.find(({ version }) => !isAtLeast(version, minimum.version));
    if (old === undefined) return { kind: "ready", programs };
    const reason = `${old.path} is ${old.version}; ${minimum.version} is needed: ${minimum.because}`;
    return { kind: "absent", reason, remedy };
  },
  obtain() {
    return Promise.reject(new DrillError("harness", "programs", "What is on PATH is there or not: nothing is made."));
  },
};

async function identify(
  { debian }: ProgramFamily,
  kind: ProgramKind,
  path: string,
  machine: ToolMachine,
): Promise<ResolvedProgram> {
  const file = join(machine.cacheDir, "stamps", `${createHash("sha256").update(path).digest("hex").slice(0, 16)}.json`);
  const [known] = (await validStamps(file, { [kind.name]: path })) ?? [];
  if (known !== undefined) return resolved(known, "path", path);
  const packaged =
    kind.versionPattern === undefined
      ? {
          version: await installedVersion(machine, path),
          libraries: await installedLibraries(machine, debian?.libraries ?? []),
        }
      : undefined;
  const stamp = await stampProgram(kind, path, machine, { packaged });
  rememberStamps(file, [stamp]);
  return resolved(stamp, "path", path);
}
