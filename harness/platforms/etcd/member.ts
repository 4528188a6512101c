/** Reads from a host's unit and settings what a drill must know about its member. */
import { posix } from "node:path";
import { DrillError, findService, isLoopbackUrl, type SiteHost, type SiteService } from "../../platform-api.ts";

/** A host with an etcd service. Paths are absolute, and those on the machine. */
export interface EtcdMember {
  readonly host: SiteHost;
  readonly service: SiteService;
  /** etcd's `--name`, which may differ from the host's. */
  readonly name: string;
  readonly user: string;
  readonly group: string;
  /** The path by which the unit starts etcd. */
  readonly program: string;
  readonly workingDir: string;
  readonly dataDir: string;
  /** etcd's `--wal-dir`. Undefined if the WAL is at its usual place in `dataDir`. */
  readonly walDir: string | undefined;
  /** The file in which an operator would change a setting. */
  readonly configFile: string;
  readonly client: Listener;
  readonly peer: Listener;
  /** The URLs by which the other members know it. */
  readonly peerUrls: readonly string[];
}

/** A port of a member. */
interface Listener {
  readonly port: number;
  readonly hasTls: boolean;
  /** Whether other machines can connect to it. */
  readonly isRemote: boolean;
}

/** etcd's defaults (https://etcd.io/docs/v3.6/op-guide/configuration/). */
const DEFAULT_CLIENT_URL = "http://localhost:2379";
const DEFAULT_PEER_URL = "http://localhost:2380";

const ANY_ADDRESS_HOSTS = new Set(["0.0.0.0", "[::]"]);

/**
 * Undefined if no unit of the host starts etcd.
 * @throws DrillError `usage` if a URL of the member names another host.
 */
export function readMember(host: SiteHost): EtcdMember | undefined {
  const service = findService(host, "etcd");
  if (service === undefined) return undefined;

  const { command, configFile, directives, environmentFiles, settings, unitFiles } = service;
  const name = settings["name"] || "default";
  const user = directives["User"]?.at(-1) ?? "root";
  const workingDir = directives["WorkingDirectory"]?.at(-1)?.replace(/^-/, "") ?? "/";
  const peer = listenerOf("listen-peer-urls", host, service, DEFAULT_PEER_URL);

  return {
    host,
    service,
    name,
    user,
    group: directives["Group"]?.at(-1) ?? user,
    program: posix.resolve("/usr/local/bin", command[0] ?? ""),
    workingDir,
    dataDir: posix.resolve("/", workingDir, settings["data-dir"] || `${name}.etcd`),
    walDir: settings["wal-dir"] ? posix.resolve("/", workingDir, settings["wal-dir"]) : undefined,
    configFile: configFile ?? environmentFiles.at(-1) ?? unitFiles.at(-1) ?? "",
    client: listenerOf("listen-client-urls", host, service, DEFAULT_CLIENT_URL),
    peer,
    peerUrls: peerUrlsOf(host, service, peer),
  };
}

/** The error for a service that a drill cannot run. */
export function refusal({ place }: SiteService, problem: string): DrillError {
  return new DrillError("usage", "input", `${place}: ${problem}`);
}

/** The values of a setting that is a list. */
export function listIn({ settings }: SiteService, setting: string): readonly string[] {
  return (settings[setting] ?? "")
    .split(",")
    .map((value) => value.trim())
    .filter(Boolean);
}

/** All that leads to the host from another machine. */
export function namesOf({ address, aliases, installedNames = [], name }: SiteHost): readonly string[] {
  return [name, ...aliases, ...installedNames, ...(address === undefined ? [] : [address])];
}

/** The URL at which a drill reaches a listener. */
export function urlOf({ hasTls, port }: Listener, address: string): string {
  return `${hasTls ? "https" : "http"}://${address}:${port}`;
}

function urlsIn(service: SiteService, setting: string): readonly URL[] {
  return listIn(service, setting).map((text) => {
    // Go reads `http://:2379` as every address.
    const url = URL.parse(text.replace("://:", "://0.0.0.0:"));
    if (url === null) throw refusal(service, `${setting} has ${text}, which is not a URL.`);
    return url;
  });
}

function listenerOf(setting: string, host: SiteHost, service: SiteService, defaultUrl: string): Listener {
  const urls = urlsIn(service, setting).filter(({ protocol }) => protocol.startsWith("http"));
  const remoteUrls = urls.filter(({ href }) => !isLoopbackUrl(href));
  for (const url of remoteUrls) {
    if (!ANY_ADDRESS_HOSTS.has(url.hostname)) requireOwnHost(url, setting, host, service);
  }

  const url = remoteUrls[0] ?? urls[0] ?? new URL(defaultUrl);
  const hasTls = url.protocol === "https:";
  return { hasTls, port: Number(url.port || (hasTls ? 443 : 80)), isRemote: remoteUrls.length > 0 };
}

function peerUrlsOf(host: SiteHost, service: SiteService, peer: Listener): readonly string[] {
  const setting = "initial-advertise-peer-urls";
  const remoteUrls = urlsIn(service, setting).filter(({ href }) => !isLoopbackUrl(href));
  for (const url of remoteUrls) requireOwnHost(url, setting, host, service);

  const advertised = listIn(service, setting);
  if (advertised.length > 0) return advertised;

  // A member with data ignores the setting, so a running cluster may lack it.
  return [urlOf(peer, peer.isRemote ? (host.address ?? host.name) : "localhost")];
}

function requireOwnHost({ hostname }: URL, setting: string, host: SiteHost, service: SiteService): void {
  if (namesOf(host).some((name) => name.toLowerCase() === hostname)) return;

  const field = /^[\d.]+$/.test(hostname) ? "its address" : "one of its aliases";
  throw refusal(
    service,
    `${setting} has ${hostname}, which is not a known name or address of ${host.name}. Add it as ${field} at ${host.place}.`,
  );
}

/** Whether a setting of etcd is on, or has a value. */
export function isOn(value: string | undefined): boolean {
  return !/^(?:|0|f|false|off)$/i.test(value ?? "");
}

/** etcd ignores `auto-tls` if it has a certificate (server/embed/config.go, ClientSelfCert). */
export function hasSelfSignedCertificate({ client, service: { settings } }: EtcdMember): boolean {
  return client.hasTls && isOn(settings["auto-tls"]) && !settings["cert-file"];
}
