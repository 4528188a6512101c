/** What a platform and its site say about the machines. What the machines have is known only once they have booted. */
import { tryOr } from "../../core/index.ts";
import { findService } from "../site/index.ts";
import { hasFeature, nodeNamesOf, workerNamesOf } from "./features.ts";
import type { Platform } from "./platform.ts";
import { programsMissingInVersion } from "./requirements.ts";

/** What the checks of a runbook need to know about a platform. */
export interface Inventory {
  /** See `Platform.commands`. */
  readonly commands: readonly string[];
  /** The machines' names, aliases and given addresses, each with its machine. */
  readonly hosts: ReadonlyMap<string, string>;
  /** Whether the machines are named after the hosts of the user's site. On kind, a site may have no hosts. */
  readonly hasOwnHostNames: boolean;
  /** The programs, systemd units and URLs to replace with stubs. */
  readonly stubs: readonly string[];
  /** The texts that the site's hosts have at a path. */
  readonly textsAt: (path: string) => readonly string[];
  /** The ports on which the site's members serve their own machine without TLS, whatever they serve to others. */
  readonly plainLoopbackPorts: readonly string[];
  /** Whether the drill's etcd is older than etcdutl. */
  readonly predatesEtcdutl: boolean;
  /** Which machines get the site's packages. */
  readonly packagesOn: "all" | "workstation";
  /** Whether the machines come from a `baseImage`, and so have the download proxy. */
  readonly canDownload: boolean;
  /** Whether the site has a `setup`, which may add anything. */
  readonly hasSetup: boolean;
  /** Whether the site's own installer builds the machines. Default: false. */
  readonly hasInstaller?: boolean;
  /** Whether that installer has not run yet, so that any host may turn out to have no member. */
  readonly isProvisional?: boolean;
  /**
   * What describes the machines: the user's site, the defaults of a platform that takes a site, or the platform's code.
   */
  readonly origin: "site" | "defaults" | "platform";
}

/** Collects the facts from a platform's definition. */
export function inventoryOf(platform: Platform): Inventory {
  const { site } = platform;

  return {
    commands: platform.commands ?? [],
    hosts: hostsOf(platform),
    hasOwnHostNames: hasOwnHostNames(platform),
    stubs: site?.stubs.map(({ name }) => name) ?? [],
    textsAt: (path) => site?.hosts.flatMap(({ files }) => files[path]?.content.toString() ?? []) ?? [],
    plainLoopbackPorts: plainLoopbackPortsOf(platform),
    predatesEtcdutl: programsMissingInVersion(platform).includes("etcdutl"),
    packagesOn: hasFeature(platform, "pods") ? "workstation" : "all",
    canDownload: site?.baseImage !== undefined,
    hasSetup: site?.setup !== undefined,
    hasInstaller: site?.install !== undefined,
    isProvisional: site?.install !== undefined && site.installation === undefined,
    origin: originOf(platform),
  };
}

function hasOwnHostNames({ site }: Platform): boolean {
  return site?.folder !== undefined && site.hosts.length > 0;
}

function originOf({ site }: Platform): Inventory["origin"] {
  if (site === undefined) return "platform";
  return site.folder === undefined ? "defaults" : "site";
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
