/** etcd on a site with `install`. The team's installer builds the machines, so Drillbook only finds out what they have. */
import { definePlatform, type Access, type Platform, type SetupContext, type Site } from "../../platform-api.ts";
import { clusterOf, electionTimeoutMsOf, memberOf, readEtcdSite, type EtcdSite } from "./etcd-site.ts";
import { replaceData } from "./first-data.ts";
import { addOwnTools, ownToolPath } from "./installed-tools.ts";
import { LAYOUT } from "./layout.ts";
import type { EtcdOptions } from "./options.ts";
import { overrideAllRealTimePriorities, realTimeDirectivesOf } from "./real-time.ts";
import { startMembers } from "./setup.ts";

type Installation = NonNullable<Site["installation"]>;

/** Returns the provisional platform until the site's `install` has run, and then the real one. */
export function etcdOnInstalledSite(site: Site, options: EtcdOptions): Platform {
  const common = {
    name: "etcd",
    clusterName: "etcd",
    store: "etcd",
    site,
    addresses: Object.fromEntries(site.hosts.map(({ address = "", name }) => [name, address])),
    data: options.data ?? {},
    onceInstalled: (installedSite: Site) => etcdOnInstalledSite(installedSite, options),
    install: overrideAllRealTimePriorities,
  } as const;

  const { installation } = site;
  const fields =
    installation === undefined ? fieldsBeforeInstall(site) : fieldsOfInstallation(site, installation, options);
  return definePlatform({ ...common, ...fields });
}

type OwnFields = Pick<Platform, "member" | "members" | "programs" | "setup"> & Partial<Platform>;

/**
 * Only the hosts are known, so this counts each as a member, and assumes the default unit, ports and paths. No drill runs
 * on it: the drill is loaded again once the cluster is installed.
 */
function fieldsBeforeInstall(site: Site): OwnFields {
  const { members = [], spares = [] } = Object.groupBy(site.hosts, ({ isSpare }) => (isSpare ? "spares" : "members"));

  return {
    members: members.map(({ name }) => name),
    spares: spares.map(({ name }) => name),
    member: {
      runsAs: { service: "etcd" },
      dataDir: LAYOUT.dataDir,
      configFile: LAYOUT.configuration,
      disk: { path: LAYOUT.dataDir },
    },
    programs: {},
    setup: async ({ nodes, workstation }) => {
      for (const machine of [...nodes, workstation]) await machine.export(site.variables);
      return {};
    },
  };
}

function fieldsOfInstallation(site: Site, installation: Installation, options: EtcdOptions): OwnFields {
  const installed = readEtcdSite(site, () => []);
  const { members, spares } = clusterOf(installed);

  return {
    members,
    spares,
    member: memberOf(installed, options),
    // Drillbook's own commands need an etcdctl, which a runbook does not find.
    programs: "etcdctl" in installation.tools ? {} : { etcdctl: "built-in" },
    notApplied: [...new Set(installed.memberByHost.values().flatMap(realTimeDirectivesOf))],
    electionTimeoutMs: electionTimeoutMsOf(installed),
    setup: async (context) => startInstalledCluster(context, installed, installation),
  };
}

async function startInstalledCluster(
  context: SetupContext,
  installed: EtcdSite,
  installation: Installation,
): Promise<Access> {
  const members = [...installed.memberByHost.values()].map((member) => ({
    ...member,
    node: context.node(member.host.name),
  }));
  await addOwnTools(context, installed, installation);

  if (context.snapshot !== undefined) {
    const tool = "etcdutl" in installation.tools ? "etcdutl" : "etcdctl";
    await replaceData(members, context.snapshot, ownToolPath(tool));
  }

  // The boot has started them, unless the installer has not enabled the unit. The drill's own reboot then shows that.
  await startMembers(members);
  return { etcd: installation.client };
}
