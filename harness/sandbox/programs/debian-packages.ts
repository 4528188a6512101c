/** Downloads and unpacks Debian packages without installing them. */
import { createHash } from "node:crypto";
import { globSync, mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseEnv } from "node:util";
import { DrillError, tryOr } from "../../core/index.ts";
import { trustedCertificates } from "./certificates.ts";
import { outputOf, runCommand } from "./command.ts";
import { arePinned, unpackPinned, type PackageRequest, type UnpackedPackage } from "./debian-pins.ts";
import { findOnPath, type ToolHost } from "./program.ts";
import { proxySettingsOf } from "./proxy.ts";

const DEBIAN_KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg";
const DPKG_QUERY_TIMEOUT_MS = 20_000;
const DEBIAN_SUITES = new Set([
  "bullseye",
  "bookworm",
  "trixie",
  "forky",
  "sid",
  "oldstable",
  "stable",
  "testing",
  "unstable",
]);

/** The host's Debian release, e.g. `trixie`. Undefined on other systems, also on those derived from Debian. */
export function debianReleaseOf({ osReleaseFile }: ToolHost): string | undefined {
  const { ID, VERSION_CODENAME } = parseEnv(tryOr(() => readFileSync(osReleaseFile, "utf8"), ""));
  return ID === "debian" ? VERSION_CODENAME : undefined;
}

/** Says how to install packages, given their names in Debian. */
export function installCommand(host: Pick<ToolHost, "searchPath">, packages: readonly string[]): string {
  if (findOnPath(host, "apt-get") === undefined) return `install the packages that Debian calls ${packages.join(", ")}`;
  const sudo = process.getuid?.() === 0 ? "" : "sudo ";
  return `run \`${sudo}apt-get install ${packages.join(" ")}\``;
}

export function whyAptUnavailable(host: ToolHost): string | undefined {
  const missingTools = ["apt-get", "dpkg", "dpkg-deb"].filter((name) => findOnPath(host, name) === undefined);
  if (missingTools.length > 0) return `no ${missingTools.join(", no ")} on PATH`;
  return findMirror(host.aptDir) === undefined ? `${host.aptDir} names no mirror of Debian` : undefined;
}

export function whyPackagesUnavailable(host: ToolHost, request: Omit<PackageRequest, "folder">): string | undefined {
  return arePinned(host, request) ? undefined : whyAptUnavailable(host);
}

/** Downloads and unpacks packages in `folder`, leaving the host's apt state alone. It trusts Debian's key, or our pins. */
export async function unpackPackages(host: ToolHost, options: PackageRequest): Promise<readonly UnpackedPackage[]> {
  if (whyAptUnavailable(host) !== undefined && arePinned(host, options)) return unpackPinned(host, options);

  const { release, packages, folder, signal } = options;
  const configuration = writeAptConfiguration(host, folder, debianMirrorOf(host), release);
  const environment = { ...proxySettingsOf(host.environment), APT_CONFIG: configuration };
  const run = async (file: string, ...args: string[]): Promise<string> =>
    outputOf([file, ...args].join(" "), await runCommand(host, file, args, { cwd: folder, environment, signal }));

  // Without this flag, apt-get only warns if the mirror cannot be reached.
  await run("apt-get", "update", "--error-on=any");
  await run("apt-get", "download", "-t", release, ...packages);

  const unpackedPackages: UnpackedPackage[] = [];
  for (const file of readdirSync(folder).filter((fileName) => fileName.endsWith(".deb"))) {
    const output = await run("dpkg-deb", "--show", "--showformat=${Package} ${Version}", file);
    const [name = "", version = ""] = output.split(" ");
    await run("dpkg", "-x", file, join("unpacked", name));
    unpackedPackages.push({ name, version, folder: join(folder, "unpacked", name) });
  }

  return unpackedPackages;
}

export function debianMirrorOf(host: ToolHost): string {
  const mirror = findMirror(host.aptDir);
  if (mirror === undefined) throw new DrillError("environment", "programs", `${host.aptDir} names no mirror.`);
  return mirror;
}

/** Finds a Debian mirror in apt's sources. Supports both formats of sources.list(5). */
export function findMirror(aptDir: string): string | undefined {
  const files = globSync("{sources.list,sources.list.d/*.{list,sources}}", { cwd: aptDir }).toSorted();
  const sources = files.flatMap((file) => readSources(join(aptDir, file)));
  return sources.find(isDebianMirror)?.uri;
}

function readSources(file: string): readonly AptSource[] {
  const text = readFileSync(file, "utf8");
  return file.endsWith(".sources") ? text.split(/\n\s*\n/).map(readStanza) : text.split("\n").map(parseSourceLine);
}

interface AptSource {
  readonly uri: string;
  readonly suites: string;
  readonly components: string;
  readonly signedBy: string | undefined;
}

/** Whether an apt source is a Debian mirror. Other archives also have a `stable` suite, so check the key or the URI. */
function isDebianMirror({ components, signedBy, suites, uri }: AptSource): boolean {
  const isRelease = suites.split(/\s+/).some((suite) => DEBIAN_SUITES.has(suite));
  const isFromDebian = signedBy === undefined ? uri.includes("debian") : signedBy.includes("/debian-archive-");
  return isRelease && isFromDebian && /\bmain\b/.test(components);
}

/** Parses a sources.list line: `deb [options] URI SUITE COMPONENTS...`. */
function parseSourceLine(line: string): AptSource {
  const [, options = "", uri = "", suites = "", components = ""] =
    /^\s*deb\s+(?:\[([^\]]*)\]\s+)?(\S+)\s+(\S+)\s+(.*)/.exec(line) ?? [];
  return { uri, suites, components, signedBy: /signed-by=(\S+)/.exec(options)?.[1] };
}

function readStanza(stanza: string): AptSource {
  const field = (name: string): string | undefined => new RegExp(`^${name}:[ \\t]*(.*)$`, "im").exec(stanza)?.[1];
  const [uri = ""] = field("URIs")?.split(/\s+/) ?? [];
  const components = field("Enabled") === "no" ? "" : (field("Components") ?? "");
  return { uri, suites: field("Suites") ?? "", components, signedBy: field("Signed-By") };
}

export function writeAptConfiguration(host: ToolHost, stateDir: string, mirror: string, release: string): string {
  for (const folder of ["lists/partial", "cache/archives/partial", "none", "unpacked"]) {
    mkdirSync(join(stateDir, folder), { recursive: true });
  }

  writeFileSync(join(stateDir, "sources.list"), `deb [signed-by=${DEBIAN_KEYRING}] ${mirror} ${release} main\n`);
  // With an empty dpkg status file, apt treats no package as installed.
  writeFileSync(join(stateDir, "status"), "");
  writeFileSync(join(stateDir, "certificates.pem"), trustedCertificates(host.environment));

  const settings: Record<string, string> = {
    "Dir::Etc::sourcelist": join(stateDir, "sources.list"),
    "Dir::Etc::sourceparts": join(stateDir, "none"),
    "Dir::Etc::preferences": join(stateDir, "no-preferences"),
    "Dir::Etc::preferencesparts": join(stateDir, "none"),
    "Dir::State": stateDir,
    "Dir::State::lists": join(stateDir, "lists"),
    "Dir::State::status": join(stateDir, "status"),
    "Dir::Cache": join(stateDir, "cache"),
    "Acquire::https::CaInfo": join(stateDir, "certificates.pem"),
    // Accept expired release files, which archived mirrors serve. The signature is still checked.
    "Acquire::Check-Valid-Until": "false",
    // Download as root, because apt's default user `_apt` cannot write to our private folder.
    "APT::Sandbox::User": "root",
  };

  const file = join(stateDir, "apt.conf");
  const lines = Object.entries(settings).map(([key, value]) => `${key} "${value}";\n`);
  writeFileSync(file, lines.join(""));
  return file;
}

/** Returns the version of the installed package that owns `program`. */
export async function installedVersionOf(host: ToolHost, program: string): Promise<string | undefined> {
  const ownerLine = await dpkgQuery(host, "-S", program);
  // The line has the form `PACKAGE, PACKAGE: PATH`.
  const ownerName = ownerLine?.split(/,|: /)[0];

  return ownerName === undefined ? undefined : versionOf(host, ownerName);
}

export function sha256OfFiles(names: readonly string[]): string {
  const hash = createHash("sha256");
  for (const path of new Set(names.map((name) => realpathSync(name)).toSorted())) hash.update(readFileSync(path));
  return hash.digest("hex");
}

async function versionOf(host: ToolHost, name: string): Promise<string | undefined> {
  // Check the status too, because dpkg also reports a version for a removed package with leftover configuration.
  const output = await dpkgQuery(host, "-W", "-f", "${db:Status-Status} ${Version}\\n", name);
  return /^installed (\S+)/m.exec(output ?? "")?.[1];
}

async function dpkgQuery(host: ToolHost, ...args: readonly string[]): Promise<string | undefined> {
  if (findOnPath(host, "dpkg-query") === undefined) return undefined;
  const result = await runCommand(host, "dpkg-query", args, { timeoutMs: DPKG_QUERY_TIMEOUT_MS });
  return result.ok ? result.stdout : undefined;
}
