import type { SiteYaml } from "../schema.ts";
import { SiteFolder } from "../site-folder.ts";
import { SITE_FILE } from "./capture-site.ts";
import { setValue } from "./set-value.ts";
import { SiteUpdate, type SiteFileChange } from "./site-update.ts";

/** New entries for `site.yaml`. */
export interface SiteAdditions {
  readonly users: readonly { readonly name: string; readonly sudo: boolean }[];
  readonly certificates: NonNullable<SiteYaml["certificates"]>;
}

/** Appends the entries, and keeps the existing ones with their comments. */
export function addToSite(
  { certificates, users }: SiteAdditions,
  folder: string,
  cwd: string,
): readonly SiteFileChange[] {
  const update = new SiteUpdate(new SiteFolder(folder, cwd));
  const site = update.readYaml(SITE_FILE, {});

  // In this document, all scalars are strings.
  for (const { name, sudo } of users) setValue(site, ["users", name], sudo ? { sudo: "true" } : {});

  for (const certificate of certificates) {
    if (!site.has("certificates")) setValue(site, ["certificates"], []);
    site.addIn(["certificates"], site.createNode(certificate, { flow: true }));
  }

  update.setYaml(SITE_FILE, site);
  return update.apply();
}
