/** The result of a site's `install`, which replaces the files that other sites keep under `hosts/`. */
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Site, SiteHost, SiteInstallation } from "./site.ts";

const RECORD_FILE = "site/installation.json";

/** What was captured from a machine on which etcd runs. */
export interface InstalledHost extends Pick<SiteHost, "files" | "installedNames" | "programs"> {
  /** The version of its etcd. */
  readonly version: string | undefined;
}

/** All that a drill must know about the installed machines. */
export interface InstallationRecord extends SiteInstallation {
  readonly hostByName: Readonly<Record<string, InstalledHost>>;
}

const installationBySiteFolder = new Map<string, string>();

/**
 * Makes `loadSite` return the site as it was installed. Call it before you import the drill.
 * @param folder the one that `captureInstallation` has filled.
 */
export function useInstallation(siteFolder: string, folder: string): void {
  installationBySiteFolder.set(realpathSync(siteFolder), folder);
}

/** Writes the record into its folder. It has private keys. */
export function saveInstallation(record: InstallationRecord): void {
  const path = join(record.folder, RECORD_FILE);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(path, JSON.stringify(record), { mode: 0o600 });
}

/** Adds what was captured from the installed machines, if `useInstallation` was called for this site. */
export function withInstallation(site: Site): Site {
  const folder = installationBySiteFolder.get(site.folder ?? "");
  if (folder === undefined) return site;

  const record = JSON.parse(readFileSync(join(folder, RECORD_FILE), "utf8")) as InstallationRecord;
  return asInstalled(site, { ...record, folder });
}

/** Gives the hosts their captured files and programs. Messages name such a file as `HOST:/PATH`. */
export function asInstalled(site: Site, { hostByName, ...installation }: InstallationRecord): Site {
  const hosts = site.hosts.map((host): SiteHost => {
    const { version: _version, ...captured } = hostByName[host.name] ?? {};
    return { ...host, ...captured, folder: `${host.name}:` };
  });

  // A cluster speaks the protocol of its oldest member.
  const versions = Object.values(hostByName).flatMap(({ version }) => version ?? []);
  const [oldest] = versions.sort(new Intl.Collator("en", { numeric: true }).compare);

  return { ...site, hosts, versions: { etcd: oldest }, installation };
}
