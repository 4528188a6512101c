/** Debian's packages: downloaded and unpacked without installing them, and what the package manager says of installed ones. */
import { createHash } from "node:crypto";
import { globSync, mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DrillError } from "../core/index.ts";
import { runCommand } from "./command.ts";
import { findOnPath, type LibraryRecord, type ToolMachine } from "./program.ts";

const KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg";
const ANSWER_WITHIN_MS = 20_000;

/** One that was unpacked. */
export interface UnpackedPackage {
  readonly name: string;
  readonly version: string;
  readonly folder: string;
}

/** Why packages of Debian cannot be had on this machine, or undefined. Asks nobody. */
export function packagesOutOfReach(machine: ToolMachine): string | undefined {
  const missing = ["apt-get", "dpkg", "dpkg-deb"].filter((name) => findOnPath(machine, name) === undefined);
  if (missing.length > 0) return `no ${missing.join(", no ")} on PATH`;
  return findMirror(machine.aptDir) === undefined ? `${machine.aptDir} names no mirror of Debian` : undefined;
}

/**
 * Downloads packages of a release and unpacks each into a folder of its own below `folder`, which is empty or new. apt gets a
 * configuration, lists and a state there. It takes only what Debian's own keys have signed: they sign the checksums of the lists
 * of packages, which have the checksum of each package (apt-secure(8)).
 * @throws DrillError `environment` when it does not work out, `interrupted` when the signal aborts.
 */
export async function unpackPackages(
  machine: ToolMachine,
  options: {
    readonly release: string;
    readonly packages: readonly string[];
    readonly folder: string;
    readonly signal?: AbortSignal | undefined;
  },
): Promise<readonly UnpackedPackage[]> {
  const { release, packages, folder, signal } = options;
  const environment = { APT_CONFIG: writeAptConfiguration(folder, mirrorOf(machine), release) };
  const run = async (file: string, ...args: string[]): Promise<string> => {
    const result = await runCommand(machine, file, args, { cwd: folder, environment, signal });
    if (result.ok) return result.stdout.trim();
    throw new DrillError("environment", "programs", `${file} ${args.join(" ")} failed: ${result.trouble}`);
  };
  await run("apt-get", "update");
  await run("apt-get", "download", "-t", release, ...packages);
  const unpacked: UnpackedPackage[] = [];
  for (const file of readdirSync(folder).filter((one) => one.endsWith(".deb"))) {
    const said = await run("dpkg-deb", "--show", "--showformat=${Package} ${Version}", file);
    const [name = "", version = ""] = said.split(" ");
    await run("dpkg", "-x", file, join("unpacked", name));
    unpacked.push({ name, version, folder: join(folder, "unpacked", name) });
  }
  return unpacked;
}

/**
 * The mirror of Debian that the machine itself uses.
 * @throws DrillError `environment` when it names none.
 */
export function mirrorOf(machine: ToolMachine): string {
  const mirror = findMirror(machine.aptDir);
  if (mirror === undefined) throw new DrillError("environment", "programs", `${machine.aptDir} names no mirror.`);
  return mirror;
}

/** The address of a Debian mirror that the machine itself uses, from sources in either format (sources.list(5)). */
export function findMirror(aptDir: string): string | undefined {
  const files = globSync("{sources.list,sources.list.d/*.{list,sources}}", { cwd: aptDir }).toSorted();
  return files
    .flatMap((file) => {
      const text = readFileSync(join(aptDir, file), "utf8");
      return file.endsWith(".sources") ? text.split(/\n\s*\n/).map(readStanza) : text.split("\n").map(readLine);
    })
    .find(isDebians)?.uri;
}

interface SourceEntry {
  readonly uri: string;
  readonly suites: string;
  readonly components: string;
  /** Undefined: any key that the machine trusts will do. */
  readonly signedBy: string | undefined;
}

/** Other archives call their suites `stable`, too: it must be signed by Debian or, where no key is named, say whose it is. */
function isDebians({ components, signedBy, suites, uri }: SourceEntry): boolean {
  const isRelease = /(^|\s)(bullseye|bookworm|trixie|forky|sid|oldstable|stable|testing|unstable)(\s|$)/.test(suites);
  const isSigned = signedBy === undefined ? uri.includes("debian") : signedBy.includes("/debian-archive-");
  return isRelease && isSigned && /\bmain\b/.test(components);
}

/** `deb [options] URI SUITE COMPONENTS...` */
function readLine(line: string): SourceEntry {
  const [, options = "", uri = "", suites = "", components = ""] =
    /^\s*deb\s+(?:\[([^\]]*)\]\s+)?(\S+)\s+(\S+)\s+(.*)/.exec(line) ?? [];
  return { uri, suites, components, signedBy: /signed-by=(\S+)/.exec(options)?.[1] };
}

/** A paragraph of `Field: values`. */
function readStanza(stanza: string): SourceEntry {
  const field = (name: string): string | undefined => new RegExp(`^${name}:[ \\t]*(.*)$`, "im").exec(stanza)?.[1];
  const [uri = ""] = field("URIs")?.split(/\s+/) ?? [];
  const components = field("Enabled") === "no" ? "" : (field("Components") ?? "");
  return { uri, suites: field("Suites") ?? "", components, signedBy: field("Signed-By") };
}

/** @returns the path of the configuration file */
function writeAptConfiguration(apt: string, mirror: string, release: string): string {
  for (const folder of ["lists/partial", "cache/archives/partial", "none", "unpacked"]) {
    mkdirSync(join(apt, folder), { recursive: true });
  }
  writeFileSync(join(apt, "sources.list"), `deb [signed-by=${KEYRING}] ${mirror} ${release} main\n`);
  // Empty: nothing counts as installed.
  writeFileSync(join(apt, "status"), "");
  const settings: Record<string, string> = {
    "Dir::Etc::sourcelist": join(apt, "sources.list"),
    "Dir::Etc::sourceparts": join(apt, "none"),
    "Dir::Etc::preferences": join(apt, "no-preferences"),
    "Dir::Etc::preferencesparts": join(apt, "none"),
    "Dir::State": apt,
    "Dir::State::lists": join(apt, "lists"),
    "Dir::State::status": join(apt, "status"),
    "Dir::Cache": join(apt, "cache"),
    // Mirrors that are kept for good serve release files that have run out. The signature is checked all the same.
    "Acquire::Check-Valid-Until": "false",
    // apt's own user could not write below a private folder.
    "APT::Sandbox::User": "root",
  };
  const file = join(apt, "apt.conf");
  const lines = Object.entries(settings).map(([key, value]) => `${key} "${value}";\n`);
  writeFileSync(file, lines.join(""));
  return file;
}

/** The version of the installed package to which a file belongs; undefined: to none, or there is no such package manager. */
export async function installedVersion(machine: ToolMachine, file: string): Promise<string | undefined> {
  const owner = (await ask(machine, "-S", file))?.split(": ")[0]?.split(",")[0];
  return owner === undefined ? undefined : versionOf(machine, owner);
}

/** The installed ones of these packages of libraries. */
export async function installedLibraries(
  machine: ToolMachine,
  packages: readonly string[],
): Promise<readonly LibraryRecord[]> {
  const records: LibraryRecord[] = [];
  for (const name of packages) {
    const [version, files] = [await versionOf(machine, name), await ask(machine, "-L", name)];
    if (version === undefined || files === undefined) continue;
    const libraries = files.split("\n").filter((file) => /\/lib[^/]*\.so\.[^/]*$/.test(file));
    records.push({ name, version, sha256: digestOfFiles(libraries) });
  }
  return records;
}

/** sha256 of the files that several names lead to, in the order of their paths. */
export function digestOfFiles(names: readonly string[]): string {
  const hash = createHash("sha256");
  for (const path of new Set(names.map((name) => realpathSync(name)).toSorted())) hash.update(readFileSync(path));
  return hash.digest("hex");
}

async function versionOf(machine: ToolMachine, name: string): Promise<string | undefined> {
  // A package that was removed and left its settings has a version, too.
  const said = await ask(machine, "-W", "-f", "${db:Status-Status} ${Version}\\n", name);
  return /^installed (\S+)/m.exec(said ?? "")?.[1];
}

async function ask(machine: ToolMachine, ...args: readonly string[]): Promise<string | undefined> {
  if (findOnPath(machine, "dpkg-query") === undefined) return undefined;
  const answer = await runCommand(machine, "dpkg-query", args, { timeoutMs: ANSWER_WITHIN_MS });
  return answer.ok ? answer.stdout : undefined;
}
