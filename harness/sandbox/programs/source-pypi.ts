/** Installs a Python program into the cache. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { lookupToObtain, readCachedPrograms, type CacheEntry } from "./cache.ts";
import { outputOf, runCommand } from "./command.ts";
import { installCommand } from "./debian-packages.ts";
import { runPackageManager } from "./package-manager.ts";
import type { Lookup, ProgramGroup, ToolHost } from "./program.ts";

/** The Python of this computer, and that of every machine. */
export const PYTHON = "/usr/bin/python3";
const WRAPPER_TEMPLATE = new URL("python-module.sh", import.meta.url);

export async function lookUpPypi(group: ProgramGroup, host: ToolHost, version?: string): Promise<Lookup> {
  const { module = "", name, range } = group.pypi ?? {};
  const tag = await pythonTag(host);
  if (tag === undefined) {
    return { kind: "absent", reason: `${PYTHON} has no pip`, remedy: installCommand(host, ["python3-pip"]) };
  }

  const entry: CacheEntry = {
    group,
    machine: host,
    source: "pypi",
    name: `${group.name}-${version ?? "pypi"}-${tag}`,
  };

  const programs = await readCachedPrograms(entry);
  if (programs !== undefined) return { kind: "ready", programs };

  const requirement = `${name}${version === undefined ? range : `==${version}`}`;
  return lookupToObtain(entry, `download ${requirement} with pip`, async (folder, { progress, signal }) => {
    progress(`downloading ${requirement} from PyPI into Drillbook's cache`);
    const args = ["-m", "pip", "install", "--only-binary=:all:", `--target=${join(folder, "libraries")}`, requirement];
    outputOf(`pip install ${requirement}`, await runPackageManager(host, PYTHON, args, { cwd: folder, signal }));

    const wrapper = readFileSync(WRAPPER_TEMPLATE, "utf8").replace("@PYTHON@", PYTHON).replace("@MODULE@", module);
    for (const program of group.programs) writeFileSync(join(folder, program.name), wrapper, { mode: 0o755 });
  });
}

/** Returns Python's tag, such as `cpython-311`, or undefined if Python or pip is missing. */
export async function pythonTag(host: ToolHost): Promise<string | undefined> {
  if (!existsSync(PYTHON)) return undefined;

  // In the project's directory, Python would import a pip.py of the project.
  const args = ["-c", "import pip, sys; print(sys.implementation.cache_tag)"];
  const { ok, stdout } = await runCommand(host, PYTHON, args, { cwd: "/" });
  return ok ? stdout.trim() : undefined;
}
