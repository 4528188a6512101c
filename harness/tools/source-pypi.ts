/** Installs a Python program into the cache. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { lookupToObtain, readCachedPrograms, type CacheEntry } from "./cache.ts";
import { outputOf, runCommand } from "./command.ts";
import { installCommand } from "./debian-packages.ts";
import type { Lookup, ProgramGroup, ToolHost } from "./program.ts";

/** The machines have this computer's /usr, and so this Python. */
const PYTHON = "/usr/bin/python3";

export async function lookUpPypi(group: ProgramGroup, host: ToolHost, version?: string): Promise<Lookup> {
  const { module, name, range } = group.pypi ?? {};
  const pip = existsSync(PYTHON)
    ? await runCommand(host, PYTHON, ["-c", "import pip, sys; print(sys.implementation.cache_tag)"])
    : null;
  if (pip?.ok !== true)
    return { kind: "absent", reason: `${PYTHON} has no pip`, remedy: installCommand(host, ["python3-pip"]) };
  const entry: CacheEntry = {
    group,
    machine: host,
    source: "pypi",
    name: `${group.name}-${version ?? "pypi"}-${pip.stdout.trim()}`,
  };
  const programs = await readCachedPrograms(entry);
  if (programs !== undefined) return { kind: "ready", programs };
  const requirement = `${name}${version === undefined ? range : `==${version}`}`;
  return lookupToObtain(entry, `download ${requirement} with pip`, async (folder, { progress, signal }) => {
    progress(`downloading ${requirement} from PyPI; nothing is installed`);
    const args = ["-m", "pip", "install", "--only-binary=:all:", `--target=${join(folder, "libraries")}`, requirement];
    outputOf(`pip install ${requirement}`, await runCommand(host, PYTHON, args, { signal }));
    const wrapper = `#!/bin/sh\nPYTHONPATH="$(dirname "$(readlink -f "$0")")/libraries" exec ${PYTHON} -m ${module} "$@"\n`;
    for (const program of group.programs) writeFileSync(join(folder, program.name), wrapper, { mode: 0o755 });
  });
}
