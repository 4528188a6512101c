/**
 * Programs of Debian's packages, unpacked and not installed, which run from where they lie. One whose libraries the machine may lack
 * gets a script of its name before it, which says where these are and then becomes it (`exec`), so that there is one process.
 */
import { chmodSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { DrillError } from "../core/index.ts";
import { digestOfFiles, packagesOutOfReach, unpackPackages, type UnpackedPackage } from "./debian-packages.ts";
import { addToCache, readCached, type Packaged } from "./cache.ts";
import type { DebianPackages, ProgramFamily, ProgramSource } from "./program.ts";

export const debianSource: ProgramSource = {
  id: "debian",
  title: "unpacked from Debian's packages",
  because: "last, because it is downloaded, and its version is whatever the release has",
  async look(family, machine) {
    const { release, because } = packagesOf(family);
    const programs = await readCached(family, machine, `${family.name}-debian-${release}`, "debian");
    if (programs !== undefined) return { kind: "ready", programs };
    const remedy = "use a Debian machine with apt-get, dpkg and a reachable mirror";
    const reason = packagesOutOfReach(machine);
    if (reason !== undefined) return { kind: "absent", reason, remedy };
    const what = namesOf(family).join(", ");
    return { kind: "obtainable", how: `download ${what} of Debian ${release} and unpack them (${because})` };
  },
  async obtain(family, machine, { progress, signal }) {
    const { release } = packagesOf(family);
    return addToCache(family, machine, {
      name: `${family.name}-debian-${release}`,
      source: "debian",
      signal,
      fill: async (folder) => {
        const packages = namesOf(family);
        const apt = join(folder, "apt");
        progress(`downloading ${packages.join(", ")} of Debian ${release}; nothing is installed`);
        const unpacked = await unpackPackages(machine, { release, packages, folder: apt, signal });
        const packaged = layOut(family, unpacked, folder);
        rmSync(apt, { recursive: true, force: true });
        return packaged;
      },
    });
  },
};

function packagesOf({ name, debian }: ProgramFamily): DebianPackages {
  if (debian === undefined) throw new DrillError("harness", "programs", `No package of Debian is known for ${name}.`);
  return debian;
}

function namesOf(family: ProgramFamily): readonly string[] {
  const { packages, libraries } = packagesOf(family);
  return [...packages, ...libraries];
}

/** Resolves links to itself, so that it finds what lies beside it when it is called by one. */
const WITH_LIBRARIES = `#!/bin/sh
here=$(dirname -- "$(readlink -f -- "$0")")
LD_LIBRARY_PATH="$here/libraries" exec "$here/programs/$(basename -- "$0")" "$@"
`;

/**
 * Moves what is needed out of the packages.
 * @returns what they say of each program
 * @throws DrillError `environment` when a program is in none of them.
 */
export function layOut(
  { programs, debian }: ProgramFamily,
  packages: readonly UnpackedPackage[],
  folder: string,
): ReadonlyMap<string, Packaged> {
  const libraries = packages
    .filter(({ name }) => debian?.libraries.includes(name))
    .map(({ name, version, folder: from }) => {
      const files = takeLibraries(from, join(folder, "libraries"));
      return { name, version, sha256: digestOfFiles(files) };
    });
  const packaged = new Map<string, Packaged>();
  mkdirSync(join(folder, "programs"), { recursive: true });
  for (const { name } of programs) {
    const [holder] = packages.flatMap(({ folder: from, version }) =>
      ["usr/bin", "usr/sbin"]
        .map((place) => ({ version, file: join(from, place, name) }))
        .filter(({ file }) => existsSync(file)),
    );
    if (holder === undefined) {
      const searched = packages.map((one) => one.name).join(", ");
      throw new DrillError("environment", "programs", `${searched} hold no ${name}.`);
    }
    const called = join(folder, name);
    const itself = libraries.length === 0 ? called : join(folder, "programs", name);
    renameSync(holder.file, itself);
    // Nothing in the cache is setuid.
    chmodSync(itself, 0o755);
    if (itself !== called) {
      writeFileSync(called, WITH_LIBRARIES);
      chmodSync(called, 0o755);
    }
    packaged.set(name, { version: holder.version, libraries, itself });
  }
  return packaged;
}

/** Libraries lie in a folder named after the machine's architecture, under /lib or /usr/lib. */
function takeLibraries(from: string, to: string): readonly string[] {
  mkdirSync(to, { recursive: true });
  return readdirSync(from, { recursive: true, encoding: "utf8" })
    .filter((name) => /^(usr\/)?lib(exec)?\/.*(\.so\.[\d.]+|sudoers\.so)$/.test(name))
    .map((name) => {
      const taken = join(to, basename(name));
      renameSync(join(from, name), taken);
      return taken;
    });
}
