/** Downloads programs from conda-forge that would take minutes to build. */
import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DrillError } from "../core/index.ts";
import { runCommand } from "./command.ts";
import { addToCache, readCached } from "./cache.ts";
import { findOnPath, type ProgramFamily, type ProgramSource } from "./program.ts";

export const condaSource: ProgramSource = {
  id: "conda",
  title: "from conda-forge",
  because: "first for the few that take minutes to build; each package is pinned by its checksum",
  async look(family, machine) {
    const programs = await readCached(family, machine, folderName(family), "conda");
    if (programs !== undefined) return { kind: "ready", programs };
    const remedy = "install micromamba, on Linux on x86-64";
    if (process.platform !== "linux" || process.arch !== "x64")
      return { kind: "absent", reason: "no package is pinned for such a computer", remedy };
    if (findOnPath(machine, "micromamba") === undefined)
      return { kind: "absent", reason: "no micromamba on PATH", remedy };
    return { kind: "obtainable", how: `download ${namesOf(family)} with micromamba` };
  },
  async obtain(family, machine, { progress, signal }) {
    return addToCache(family, machine, {
      name: folderName(family),
      source: "conda",
      signal,
      fill: async (folder) => {
        const prefix = join(folder, "prefix");
        progress(`downloading ${namesOf(family)} from conda-forge; nothing is installed`);
        const { sha256 = {}, version } = family.conda ?? {};
        const result = await runCommand(
          machine,
          "micromamba",
          [
            ...["create", "--yes", "--quiet", "--prefix", prefix, "--root-prefix", join(folder, "packages")],
            // The host already has the libraries that they need.
            ...["--channel", "conda-forge", "--override-channels", "--no-deps"],
            ...Object.entries(sha256).map(([name, digest]) => `${name}[version=${version},sha256=${digest}]`),
          ],
          { signal },
        );
        if (!result.ok)
          throw new DrillError("environment", "programs", `micromamba create ${namesOf(family)}: ${result.trouble}`);
        for (const { name } of family.programs) renameSync(join(prefix, "bin", name), join(folder, name));
        for (const rest of ["prefix", "packages"]) rmSync(join(folder, rest), { recursive: true, force: true });
        return new Map();
      },
    });
  },
};

function namesOf({ conda }: ProgramFamily): string {
  return `${Object.keys(conda?.sha256 ?? {}).join(", ")} ${conda?.version}`;
}

function folderName({ conda, name }: ProgramFamily): string {
  return `${name}-${conda?.version}-conda`;
}
