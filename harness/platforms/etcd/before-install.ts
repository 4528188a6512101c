/** etcd on a site whose `install` has not run yet. */
import { definePlatform, type Platform, type Site } from "../../platform-api.ts";
import { LAYOUT } from "./layout.ts";
import type { EtcdOptions } from "./options.ts";

/**
 * The platform of the blank machines. It knows only the hosts, so it counts each as a member, and assumes the default
 * unit, ports and paths. No drill runs on it: a drill is loaded again once the cluster is installed.
 */
export function platformBeforeInstall(site: Site, options: EtcdOptions): Platform {
  const { members = [], spares = [] } = Object.groupBy(site.hosts, ({ isSpare }) => (isSpare ? "spares" : "members"));

  return definePlatform({
    name: "etcd",
    members: members.map(({ name }) => name),
    spares: spares.map(({ name }) => name),
    clusterName: "etcd",
    store: "etcd",
    site,
    addresses: Object.fromEntries(site.hosts.map(({ address = "", name }) => [name, address])),
    member: {
      runsAs: { service: "etcd" },
      dataDir: LAYOUT.dataDir,
      configFile: LAYOUT.configuration,
      pki: { authorities: [], certificates: [] },
    },
    programs: {},
    data: options.data ?? {},
    setup: async ({ nodes, workstation }) => {
      for (const machine of [...nodes, workstation]) await machine.export(site.variables);
      return {};
    },
  });
}
