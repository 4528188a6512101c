/** What a drill takes from the user's repository for its site: the tracked files, and `setup`. */
import { badInput } from "../../core/index.ts";
import type { DrillSpec } from "../../ledger/index.ts";
import { formOf, loadCode, trackedFilesOf } from "../../runbook/index.ts";
import { isOnDefaultPath } from "../../sandbox/site/index.ts";
import type { Drill } from "./drill.ts";

/**
 * Adds the tracked files to a drill that has the user's site or an application, and loads the site's `setup`.
 * @throws DrillError `usage` for a mistake in either.
 */
export function withSiteFiles(drill: Drill, runbookFile: string, formatPath: (path: string) => string): Drill {
  const site = drill.platform.site?.folder === undefined ? undefined : drill.platform.site;

  // With allowOutside, only a site can say which files are safe to copy.
  const getsFiles = site !== undefined || (drill.application !== undefined && drill.allowOutside !== true);
  const trackedFiles = getsFiles ? trackedFilesOf(site, runbookFile, drill.allowOutside) : undefined;
  if (site?.setup === undefined) return { ...drill, trackedFiles };

  const setup = { ...loadCode(site.setup, formatPath(site.setup)), trackedFiles };
  if (setup.form === "function") throw badInput(`${site.file}: setup: expected a script or a playbook.`);
  return { ...drill, trackedFiles, siteSetup: setup };
}

/** What a ledger's header needs to say where the machines differ from the user's site. */
export function siteSpecOf({
  allowOutside,
  backup,
  platform,
}: Drill): Pick<DrillSpec, "notApplied" | "siteDatabaseBytes" | "siteVersions"> {
  const { site } = platform;
  if (site?.folder === undefined) return {};

  const { etcd, kubernetes = site.kubeadm?.kubernetesVersion } = site.versions;
  const notApplied = [...(platform.notApplied ?? [])];
  if (allowOutside === true && site.trackedFiles === undefined) {
    notApplied.push("the tracked files, since allowOutside copies only trackedFiles");
  }

  const pathLists = site.hosts.flatMap(({ programs = {} }) => Object.values(programs));
  const hasToolOffPath = pathLists.some((paths) => !paths.some(isOnDefaultPath));
  const isBackupFunction = backup !== undefined && (backup.run !== undefined || formOf(backup.file) === "function");
  if (isBackupFunction && hasToolOffPath) {
    notApplied.push("the programs' paths for the backup function, which finds all of etcd's tools");
  }

  return {
    notApplied,
    ...(site.databaseBytes !== undefined && { siteDatabaseBytes: site.databaseBytes }),
    siteVersions: { ...(etcd && { etcd }), ...(kubernetes && { kubernetes }) },
  };
}
