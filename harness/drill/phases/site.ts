/** Where a drill's machines differ from the user's site. */
import type { DrillSpec } from "../../ledger/index.ts";
import { formOf } from "../../runbook/index.ts";
import { isOnDefaultPath } from "../../sandbox/site/index.ts";
import type { Drill } from "./drill.ts";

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
