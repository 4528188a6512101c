/**
 * Finds platform-specific optional packages missing from package-lock.json; `--fill` adds them offline. npm omits the
 * packages that it could not fetch, and `npm ci` then fails with "out of sync" (npm/cli#4828, #8805). Run this after
 * each `npm install`. A test fails while a package is missing.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

const SYSTEMS = new Set(["android", "darwin", "freebsd", "linux", "openharmony", "win32"]);
const CPUS = new Set(["arm64", "arm", "x64", "ia32", "ppc64", "riscv64", "s390x"]);

/** The relevant fields of a lockfile entry. */
interface LockedPackage {
  readonly dev?: boolean;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

/** The relevant fields of package-lock.json. */
export interface Lockfile {
  readonly packages: Readonly<Record<string, LockedPackage>>;
}

/** The missing lockfile entries by path. @throws if a package's version or platform cannot be determined. */
export function missingLockEntries(lock: Lockfile): Readonly<Record<string, object>> {
  const missingEntries: Record<string, object> = {};
  for (const [path, parent] of Object.entries(lock.packages)) {
    if (path === "") continue;

    for (const [name, version] of Object.entries(parent.optionalDependencies ?? {})) {
      const nestedPath = `${path}/node_modules/${name}`;
      const hoistedPath = `node_modules/${name}`;
      if (nestedPath in lock.packages || hoistedPath in lock.packages) continue;
      missingEntries[hoistedPath] = lockfileEntry(name, version, parent.dev === true);
    }
  }

  return missingEntries;
}

/** Builds a lockfile entry, without an integrity hash. The platform is read from a name like `foo-linux-x64-musl`. */
function lockfileEntry(name: string, version: string, dev: boolean): object {
  if (!/^\d+\.\d+\.\d+/.test(version)) {
    throw new Error(`${name}@${version} is no exact version: it can only be locked where it can be looked up.`);
  }

  const words = name.split(/[/-]/);
  const osIndex = words.findIndex((word) => SYSTEMS.has(word));
  const [os, cpu = "", abi] = words.slice(osIndex);
  if (osIndex < 0 || !CPUS.has(cpu)) throw new Error(`${name}: its platform cannot be read from its name.`);

  // The keys are in npm's order.
  const entry: Record<string, unknown> = { version, cpu: [cpu] };
  if (dev) entry["dev"] = true;
  if (os === "linux" && abi !== undefined) entry["libc"] = [abi.includes("musl") ? "musl" : "glibc"];

  return { ...entry, optional: true, os: [os] };
}

if (import.meta.main) {
  const lockFile = fileURLToPath(new URL("../package-lock.json", import.meta.url));
  const lock = JSON.parse(readFileSync(lockFile, "utf8")) as Lockfile;
  const missingEntries = missingLockEntries(lock);
  const count = Object.keys(missingEntries).length;
  if (count > 0 && process.argv.includes("--fill")) {
    const entries = Object.entries({ ...lock.packages, ...missingEntries });
    const packages = Object.fromEntries(entries.sort(([a], [b]) => a.localeCompare(b, "en")));
    writeFileSync(lockFile, `${JSON.stringify({ ...lock, packages }, null, 2)}\n`);
    process.stderr.write(`filled ${count} gaps in package-lock.json\n`);
  } else {
    for (const path of Object.keys(missingEntries)) process.stderr.write(`package-lock.json lacks ${path}\n`);
    process.exitCode = count === 0 ? 0 : 1;
  }
}
