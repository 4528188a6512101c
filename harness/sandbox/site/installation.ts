/** The result of a site's `install`, which replaces the files that other sites keep under `hosts/`. */
import { realpathSync } from "node:fs";
import type { Site } from "./site.ts";

const installationBySiteFolder = new Map<string, string>();

/**
 * Makes `loadSite` return the site as it was installed. Call it before you import the drill.
 * @param folder the one that `captureInstallation` has filled.
 */
export function useInstallation(siteFolder: string, folder: string): void {
  installationBySiteFolder.set(realpathSync(siteFolder), folder);
}

/** Adds what was captured from the installed machines, if `useInstallation` was called for this site. */
export function withInstallation(site: Site): Site {
  const folder = installationBySiteFolder.get(site.folder ?? "");
  return folder === undefined ? site : { ...site, installation: { folder } };
}
