/** Downloads pinned packages from conda-forge. */
import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { matchesVersion } from "../../core/index.ts";
import { lookupToObtain, readCachedPrograms, type CacheEntry } from "./cache.ts";
import { outputOf } from "./command.ts";
import { runPackageManager } from "./package-manager.ts";
import { findOnPath, type Lookup, type ProgramGroup, type ToolHost } from "./program.ts";

/** Skip the packages' dependencies, because the host already has the libraries that these programs need. */
const CHANNEL_FLAGS = ["--channel", "conda-forge", "--override-channels", "--no-deps"];

export async function lookUpConda(group: ProgramGroup, host: ToolHost, wantedVersion?: string): Promise<Lookup> {
  const { sha256 = {}, version = "" } = group.conda ?? {};
  if (!matchesVersion(version, wantedVersion ?? version)) {
    return { kind: "absent", reason: `only ${version} is pinned`, remedy: "use that version" };
  }

  const entry: CacheEntry = { group, machine: host, source: "conda", name: `${group.name}-${version}-conda` };
  const programs = await readCachedPrograms(entry);
  if (programs !== undefined) return { kind: "ready", programs };

  const absent = (reason: string): Lookup => ({ kind: "absent", reason, remedy: "install micromamba (Linux, x86-64)" });
  if (process.platform !== "linux" || process.arch !== "x64") return absent("no package is pinned for this platform");
  if (findOnPath(host, "micromamba") === undefined) return absent("no micromamba on PATH");

  const label = `${Object.keys(sha256).join(", ")} ${version}`;
  return lookupToObtain(entry, `download ${label} with micromamba`, async (folder, { progress, signal }) => {
    progress(`downloading ${label} from conda-forge into Drillbook's cache`);

    const prefix = join(folder, "prefix");
    const rootPrefix = join(folder, "packages");
    const specs = Object.entries(sha256).map(([name, digest]) => `${name}[version=${version},sha256=${digest}]`);
    const flags = ["--yes", "--quiet", "--prefix", prefix, "--root-prefix", rootPrefix, ...CHANNEL_FLAGS];
    const result = await runPackageManager(host, "micromamba", ["create", ...flags, ...specs], { signal });
    outputOf(`micromamba create ${label}`, result);

    for (const { name } of group.programs) {
      renameSync(join(prefix, "bin", name), join(folder, name));
    }

    rmSync(prefix, { recursive: true, force: true });
    rmSync(rootPrefix, { recursive: true, force: true });
  });
}
