/** Decides from which hosts the machines of a site with `baseImage` may download. */
import { isIP } from "node:net";

/** What a site allows and forbids. */
export interface DownloadRules {
  /** The site's `downloads`: host names, in which a leading `*.` stands for any subdomain. */
  readonly downloads: readonly string[];
  /** The URLs of the image's own package repositories. */
  readonly repositories: readonly string[];
  /** The names of the site's hosts and stubs. No entry of `downloads` allows them. */
  readonly siteNames: readonly string[];
  /** The addresses of the site's hosts and stubs. */
  readonly siteAddresses: readonly string[];
}

/** Whether the machines may download from a host name, on any of its ports. */
export function isDownloadHost(rules: DownloadRules, hostName: string): boolean {
  const name = canonicalName(hostName);
  if (isAddress(name) || isOfSite(rules, name)) return false;
  if (repositoriesOf(rules).some(({ hostname }) => hostname === name)) return true;

  const entries = rules.downloads.map(canonicalName);
  if (entries.includes(name)) return true;

  const matchesWildcard = entries.some((entry) => entry.startsWith("*.") && name.endsWith(entry.slice(1)));
  return matchesWildcard && !mayBeOfSite(rules, name);
}

/** Whether the machines may download a URL. Only a repository of the image may have a port of its own. */
export function isDownloadUrl(rules: DownloadRules, url: URL): boolean {
  if (!["http:", "https:"].includes(url.protocol) || !isDownloadHost(rules, url.hostname)) return false;

  return url.port === "" || repositoriesOf(rules).some(({ origin }) => origin === url.origin);
}

/** Whether the site lists this name or address. */
export function isOfSite({ siteAddresses, siteNames }: DownloadRules, host: string): boolean {
  return [...siteNames, ...siteAddresses].map(canonicalName).includes(canonicalName(host));
}

/** Whether a verdict may advise adding a host to `downloads`. An address or a name without a dot is likely a server of the user's. */
export function mayBeListed(rules: DownloadRules, hostName: string): boolean {
  const name = canonicalName(hostName);
  const isDomainName = name.includes(".") && !isAddress(name) && !name.includes(":");
  return isDomainName && !mayBeOfSite(rules, name) && !isDownloadHost(rules, name);
}

/** The image's repositories that speak HTTP or HTTPS. */
export function repositoriesOf({ repositories }: DownloadRules): readonly URL[] {
  const urls = repositories.flatMap((repository) => URL.parse(repository) ?? []);
  return urls.filter(({ protocol }) => protocol === "http:" || protocol === "https:");
}

/** A site that lists `kv-1` may know the same server as `kv-1.example.com`. */
function mayBeOfSite(rules: DownloadRules, name: string): boolean {
  const [firstLabel = ""] = name.split(".");
  return isOfSite(rules, name) || isOfSite(rules, firstLabel);
}

function isAddress(host: string): boolean {
  return isIP(host) !== 0 || host.startsWith("[");
}

function canonicalName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}
