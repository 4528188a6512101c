/** Reads from a site what its machines may download. */
import { isIP } from "node:net";
import type { DownloadRules } from "../../sandbox/machine/index.ts";
import type { Site } from "../../sandbox/site/index.ts";

/** Only the supervisor knows the image's repositories. */
export type SiteDownloadRules = Omit<DownloadRules, "repositories">;

/** Undefined without `baseImage`, because other machines cannot download at all. */
export function downloadRulesOf(site: Site | undefined): SiteDownloadRules | undefined {
  if (site?.baseImage === undefined) return undefined;

  const ofHosts = site.hosts.flatMap(({ address, aliases, name }) => [name, ...aliases, address ?? []].flat());
  const ofStubs = site.stubs.flatMap(({ kind, name }) => (kind === "url" ? new URL(name).hostname : []));
  const { addresses = [], names = [] } = Object.groupBy([...ofHosts, ...ofStubs], (host) =>
    isIP(host) === 0 ? "names" : "addresses",
  );

  return { downloads: site.downloads ?? [], siteNames: names, siteAddresses: addresses };
}
