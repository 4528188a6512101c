/** What a project does not drill: main disasters, and sections of its runbooks. */
import { PROGRAM, shellJoin } from "../../core/index.ts";
import type { ProjectCluster, ProjectDrill, ProjectFault } from "./project.ts";

/** A disaster that every cluster of its kind should be ready for. */
interface MainDisaster {
  readonly title: string;
  /** The value of `init --fault`, for each platform that can drill it. */
  readonly faultByPlatform: Readonly<Record<string, string>>;
  /** Default: it can hit every cluster on these platforms. */
  readonly appliesTo?: (cluster: ProjectCluster) => boolean;
  readonly isDrilledBy: (fault: ProjectFault) => boolean;
}

/** A main disaster of one of the project's clusters. */
export interface ClusterDisaster {
  readonly title: string;
  /** The project's drills for it. */
  readonly drillIds: readonly string[];
  /** Creates a drill for it. */
  readonly initCommand: string;
}

/** The sections of a runbook that have commands, but that no drill runs. */
export interface UndrilledSections {
  readonly file: string;
  readonly sections: readonly { readonly heading: string | undefined; readonly line: number }[];
}

const ALL_PLATFORMS = ["etcd", "kind", "microk8s", "rke", "hypershift", "druid"];

/** The platforms on which `init` takes `--site`, and those on which it takes `--members`. */
const PLATFORMS_WITH_SITE: ReadonlySet<string> = new Set(["etcd", "kind"]);
const PLATFORMS_WITH_SIZE: ReadonlySet<string> = new Set(["etcd", "kind", "microk8s"]);

/** The faults after which a member has no usable data. */
const DATA_FAULTS: ReadonlySet<string> = new Set([
  "crashLoop",
  "damageData",
  "damagedWhileDown",
  "loseData",
  "loseDisks",
  "loseMachines",
]);

const MAIN_DISASTERS: readonly MainDisaster[] = [
  {
    title: "One server loses its data",
    faultByPlatform: onEach(ALL_PLATFORMS, "member-data-lost"),
    appliesTo: hasPeers,
    isDrilledBy: (fault) => destroysData(fault, "minority"),
  },
  {
    title: "Most servers are lost",
    faultByPlatform: { ...onEach(ALL_PLATFORMS, "quorum-loss"), microk8s: "majority-data-lost" },
    appliesTo: hasPeers,
    isDrilledBy: (fault) =>
      ["loseMajority", "powerOffMajority"].includes(fault.name) || destroysData(fault, "majority"),
  },
  {
    title: "All servers lose their data",
    faultByPlatform: onEach(ALL_PLATFORMS, "all-data-lost"),
    isDrilledBy: (fault) => fault.name === "loseCluster" || destroysData(fault, "all"),
  },
  {
    title: "The power fails",
    faultByPlatform: onEach(["etcd", "kind", "microk8s"], "power-cut"),
    isDrilledBy: ({ name }) => name === "powerCut",
  },
  {
    title: "The database is full",
    faultByPlatform: onEach(["etcd", "kind"], "quota-full"),
    isDrilledBy: ({ name }) => name === "fillQuota",
  },
  {
    title: "The certificates expire",
    faultByPlatform: onEach(["etcd", "kind"], "certificates-expired"),
    appliesTo: ({ hasCertificates }) => hasCertificates,
    isDrilledBy: ({ name }) => name === "expireCertificates",
  },
];

/** Lists the main disasters of each platform and site that the drills use. A platform of the user's own has none. */
export function listMainDisasters(drills: readonly ProjectDrill[]): readonly ClusterDisaster[] {
  const loadedDrills = drills.flatMap(({ cluster, fault, id }) => (cluster && fault ? { cluster, fault, id } : []));
  const drillsByCluster = Map.groupBy(loadedDrills, ({ cluster }) => nameOfCluster(cluster));

  return [...drillsByCluster].flatMap(([clusterName, clusterDrills]) => {
    const clusters = clusterDrills.map(({ cluster }) => cluster).toSorted((a, b) => b.memberCount - a.memberCount);

    return MAIN_DISASTERS.flatMap(({ appliesTo = () => true, faultByPlatform, isDrilledBy, title }) => {
      const cluster = clusters.find(appliesTo);
      const faultName = cluster && faultByPlatform[cluster.platform];
      if (cluster === undefined || faultName === undefined) return [];

      return {
        title: drillsByCluster.size === 1 ? title : `${title} (${clusterName})`,
        drillIds: clusterDrills.filter(({ fault }) => isDrilledBy(fault)).map(({ id }) => id),
        initCommand: initCommandFor(faultName, cluster),
      };
    });
  });
}

/** Several drills may share a runbook, and each may run other sections of it. */
export function listUndrilledSections(drills: readonly ProjectDrill[]): readonly UndrilledSections[] {
  const runbooks = drills.flatMap(({ runbook }) => runbook ?? []);

  return [...Map.groupBy(runbooks, ({ file }) => file)].flatMap(([file, uses]) => {
    const runLines = new Set(uses.flatMap((use) => use.sections.filter(({ isRun }) => isRun)).map(({ line }) => line));
    const sections = uses[0]?.sections.filter(({ line }) => !runLines.has(line)) ?? [];
    return sections.length === 0 ? [] : { file, sections };
  });
}

function initCommandFor(faultName: string, { hasOwnHosts, memberCount, platform, site }: ProjectCluster): string {
  const words = ["--fault", faultName, "--platform", platform];
  if (PLATFORMS_WITH_SITE.has(platform)) words.push("--site", site ?? "defaults");

  // `init` offers only the usual sizes.
  const size = (platform === "etcd" ? [1, 3, 5, 7] : [1, 3]).find((count) => count >= memberCount) ?? 3;
  const isDefaultSize = platform === "etcd" && size === 3;
  if (PLATFORMS_WITH_SIZE.has(platform) && !hasOwnHosts && !isDefaultSize) words.push("--members", String(size));

  return `${PROGRAM} init ${shellJoin(words)}`;
}

function nameOfCluster({ platform, site }: ProjectCluster): string {
  return site === undefined ? platform : `${platform}, ${site}`;
}

function onEach(platforms: readonly string[], faultName: string): Readonly<Record<string, string>> {
  return Object.fromEntries(platforms.map((platform) => [platform, faultName]));
}

function hasPeers({ memberCount }: ProjectCluster): boolean {
  return memberCount > 1;
}

/** `damagedWhileDown` has no `targets`, and always damages one member. */
function destroysData({ extent = "minority", name }: ProjectFault, wanted: ProjectFault["extent"]): boolean {
  return DATA_FAULTS.has(name) && extent === wanted;
}
