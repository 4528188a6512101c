/** What a runbook finds on a platform's machines. It is known before anything starts. */
import { readdirSync } from "node:fs";
import { tryOr } from "../../core/index.ts";
import { DOCKER_ONLY, mayHostMachines, SYSTEM_PROGRAMS, type SubstrateKind } from "../machine/index.ts";
import { findService, type SiteHost } from "../site/index.ts";
import { isInRunnerImage, programsOfImage } from "../programs/index.ts";
import { hasFeature, nodeNamesOf, workerNamesOf } from "./features.ts";
import type { Platform } from "./platform.ts";
import { hasCharts, onDemandPrograms, requiredCapabilities, requiredPrograms } from "./requirements.ts";

export interface Inventory {
  /** The programs of the operating system, by name. */
  readonly system: { readonly workstation: ReadonlySet<string>; readonly node: ReadonlySet<string> };
  /** The paths of the programs and files that the platform adds. */
  readonly installed: ReadonlySet<string>;
  /** For each host of the site: the paths that it states for a program, by the program's name. */
  readonly statedPrograms: ReadonlyMap<string, SiteHost["programs"]>;
  /** See `Platform.commands`. */
  readonly commands: readonly string[];
  /** Whether `installed` has all of the platform's files and units. If not, only its programs are known. */
  readonly listsFiles: boolean;
  /** The machines' names, aliases and given addresses, each with its machine. */
  readonly hosts: ReadonlyMap<string, string>;
  /** Whether the machines are named after the hosts of the user's site. On kind, a site may have no hosts. */
  readonly hasOwnHostNames: boolean;
  /** The users who log in, and those of the site's units. */
  readonly users: ReadonlySet<string>;
  /** The programs, systemd units and URLs to replace with stubs. */
  readonly stubs: readonly string[];
  /** The texts that the site's hosts have at a path. */
  readonly textsAt: (path: string) => readonly string[];
  /** The ports on which the site's members serve their own machine without TLS, whatever they serve to others. */
  readonly plainLoopbackPorts: readonly string[];
  /** The images that are loaded into the nodes of kind. Undefined for other machines, or if only Helm can tell. */
  readonly podImages: readonly string[] | undefined;
  /** The names of the site's Debian packages. Their contents are unknown until the machines have booted. */
  readonly packages: readonly string[];
  /** Which machines get the site's packages. */
  readonly packagesOn: "all" | "workstation";
  /** Whether the site has a `setup`, which may add anything. */
  readonly hasSetup: boolean;
  /**
   * What describes the machines: the user's site, the defaults of a platform that takes a site, or the platform's code.
   */
  readonly origin: "site" | "defaults" | "platform";
}

/** @param substrate counts only if the platform can run on it. */
export function inventoryOf(platform: Platform, substrate: SubstrateKind = "process"): Inventory {
  // kind itself stays on the host, and the next version comes only with `--upgrade`.
  const names = requiredPrograms(platform).filter((name) => name !== "kind" && !name.endsWith("@next"));
  const paths = [...names, ...onDemandPrograms(platform)].map((name) => `/usr/local/bin/${name.replace("@", "-")}`);

  const packages = platform.site?.packages ?? [];
  const image = hasFeature(platform, "containers") ? "vm" : "node";
  const workstation =
    substrate === "process" && !needsDocker(platform) ? programsOfHost(packages) : programsOfImage(image);
  const node = hasFeature(platform, "pods") ? programsOfImage("kind-node") : workstation;

  const { site } = platform;
  const origin = originOf(platform);

  return {
    // The user's playbooks can be called from Markdown.
    system: { workstation: origin === "site" ? workstation.union(new Set(["ansible-playbook"])) : workstation, node },
    installed: new Set([...paths, ...(platform.files ?? []), ...filesOf(site)]),
    statedPrograms: statedProgramsOf(platform),
    commands: platform.commands ?? [],
    listsFiles: platform.files !== undefined,
    hosts: hostsOf(platform),
    hasOwnHostNames: hasOwnHostNames(platform),
    users: new Set([...Object.keys(site?.users ?? {}), ...serviceUsersOf(site)]),
    stubs: site?.stubs.map(({ name }) => name) ?? [],
    textsAt: (path) => site?.hosts.flatMap(({ files }) => files[path]?.content.toString() ?? []) ?? [],
    plainLoopbackPorts: plainLoopbackPortsOf(platform),
    packages,
    packagesOn: hasFeature(platform, "pods") ? "workstation" : "all",
    podImages: hasCharts(platform) ? undefined : platform.kind?.podImages,
    hasSetup: site?.setup !== undefined,
    origin,
  };
}

function statedProgramsOf(platform: Platform): Inventory["statedPrograms"] {
  const hosts = hasFeature(platform, "pods") ? undefined : platform.site?.hosts;
  return new Map(hosts?.map(({ name, programs }) => [name, programs]));
}

function hasOwnHostNames({ site }: Platform): boolean {
  return site?.folder !== undefined && site.hosts.length > 0;
}

function originOf(platform: Platform): Inventory["origin"] {
  if (platform.site?.folder !== undefined) return "site";
  return platform.files === undefined ? "platform" : "defaults";
}

function filesOf(site: Platform["site"]): readonly string[] {
  const ofHosts = site?.hosts.flatMap(({ files }) => Object.keys(files)) ?? [];
  const certificates = site?.certificates.flatMap(({ ca, cert, key }) => [ca, cert, key]) ?? [];
  return [...ofHosts, ...certificates.filter((path) => path !== undefined)];
}

function serviceUsersOf(site: Platform["site"]): readonly string[] {
  const files = site?.hosts.flatMap((host) => Object.entries(host.files)) ?? [];
  const units = files.flatMap(([path, { content }]) => (path.includes("/systemd/") ? [String(content)] : []));
  return units.flatMap((unit) => unit.match(/(?<=^\s*User\s*=\s*)[\w.-]+/gm) ?? []);
}

function plainLoopbackPortsOf({ site, store }: Platform): readonly string[] {
  const services = site?.hosts.flatMap((host) => tryOr(() => findService(host, store) ?? [], [])) ?? [];
  const urlLists = services.map(({ settings }) => settings["listen-client-urls"] ?? "");
  return urlLists.flatMap((urls) => urls.match(/(?<=http:\/\/(?:127\.0\.0\.1|localhost|0\.0\.0\.0):)\d+/g) ?? []);
}

function hostsOf(platform: Platform): Inventory["hosts"] {
  const others = [...workerNamesOf(platform), ...(platform.secondCluster?.members ?? [])];
  const hosts = new Map(["workstation", ...nodeNamesOf(platform), ...others].map((name) => [name, name]));

  for (const { address, aliases, name } of platform.site?.hosts ?? []) {
    for (const alias of aliases) hosts.set(alias, name);
    if (address !== undefined) hosts.set(address, name);
  }
  return hosts;
}

function needsDocker(platform: Platform): boolean {
  return requiredCapabilities(platform).some((capability) => capability in DOCKER_ONLY);
}

/** On a machine, the host's clients have no cluster and no daemon to talk to. */
const CLIENTS_OF_THE_HOST = new Set(["kubectl", "kubeadm", "helm", "velero", "crictl", "ctr", "docker", "snap"]);

/** Machines of namespaces share the host's /usr, but not its /usr/local. */
function programsOfHost(packages: readonly string[]): ReadonlySet<string> {
  const needsImage = !mayHostMachines() || (packages.length > 0 && !isInRunnerImage());
  if (needsImage) return programsOfImage("runner");

  const names = ["/usr/bin", "/usr/sbin"].flatMap((folder) => tryOr(() => readdirSync(folder), []));
  return new Set([...names, ...SYSTEM_PROGRAMS]).difference(CLIENTS_OF_THE_HOST);
}
