/** Chooses kind's nodes and their files from a site. */
import { DrillError, type Site, type SiteHost } from "../../platform-api.ts";
import { numberedNames } from "../shared.ts";

/** kind's network has ten addresses for each role. */
const MAX_NODES_OF_ROLE = 9;

/** kind and kubeadm write these themselves, for the nodes' own addresses and images. */
const PATHS_OF_KIND = [
  /^\/etc\/kubernetes\/(?:manifests\/|[\w-]+\.conf$|pki\/.+\.(?:crt|key|pub)$)/,
  /^\/(?:kind|var\/lib\/kubelet|etc\/(?:cni|containerd|ssh))\//,
  /^\/etc\/(?:hosts|hostname|resolv\.conf|passwd|group|sudoers|crictl\.yaml|(?:default|sysconfig)\/kubelet)$/,
  /\/systemd\/system\/(?:kubelet|containerd)\.service/,
];

interface Nodes {
  readonly members: readonly string[];
  readonly workers: readonly string[];
  /** It has only the hosts that run, with the files that they get. */
  readonly site: Site;
  readonly controlPlaneHosts: readonly SiteHost[];
  readonly notApplied: readonly string[];
}

interface Counts {
  readonly controlPlanes?: number | undefined;
  readonly workers?: number | undefined;
}

/** Supplies the hosts if the drill has no site, or if its site lists none. */
export function withDefaultHosts(site: Site | undefined, { controlPlanes = 1, workers = 1 }: Counts): Site {
  if (site !== undefined && site.hosts.length > 0) return site;

  const place = "kind()";
  const host = { address: undefined, aliases: [], isSpare: false, files: {}, place, folder: place };
  const hosts: SiteHost[] = [
    ...numberedNames("master-", controlPlanes, 0).map((name) => ({ ...host, name })),
    ...numberedNames("worker-", workers, 0).map((name) => ({ ...host, name, role: "worker" as const })),
  ];
  if (site !== undefined) return { ...site, hosts };

  const settings = { versions: {}, users: {}, certificates: [], variables: {}, stubs: [], setup: undefined };
  return { folder: undefined, file: place, hosts, ...settings };
}

/**
 * Takes the site's first hosts of each role, by default all.
 * @throws DrillError `usage` if the site has too few or too many.
 */
export function nodesOf(site: Site, counts: Counts): Nodes {
  const take = (option: keyof Counts, hosts: readonly SiteHost[]): readonly SiteHost[] => {
    const count = counts[option] ?? hosts.length;
    if (count > hosts.length) refuse(`${option}: ${site.file} has only ${hosts.length}.`);
    if (count > MAX_NODES_OF_ROLE) refuse(`${site.file} has ${count} ${option}. Choose fewer, as in { ${option}: 1 }.`);
    return hosts.slice(0, count);
  };

  const running = site.hosts.filter(({ isSpare }) => !isSpare);
  const { "control-plane": allControlPlanes = [], worker: allWorkers = [] } = Object.groupBy(
    running,
    ({ role = "control-plane" }) => role,
  );
  const controlPlanes = take("controlPlanes", allControlPlanes);
  const workers = take("workers", allWorkers);
  if (controlPlanes.length === 0) refuse(`${site.file} has no control plane. Add a host without role.`);

  const nodes = [...controlPlanes, ...workers];
  const otherHosts = site.hosts.filter((host) => !nodes.includes(host)).map(({ name }) => `the host ${name}`);
  const otherFiles = new Set(nodes.flatMap(({ files }) => Object.keys(files).filter(isOfKind)));
  const otherFields = (["mounts", "programs"] as const).filter((field) => nodes.some((host) => host[field]));
  return {
    members: controlPlanes.map(({ name }) => name),
    workers: workers.map(({ name }) => name),
    site: { ...site, hosts: nodes.map(withoutFilesOfKind) },
    controlPlaneHosts: controlPlanes.map(withoutFilesOfKind),
    notApplied: [
      ...otherHosts,
      ...otherFiles,
      ...otherFields,
      ...(site.certificates.length > 0 ? ["certificates"] : []),
    ],
  };
}

function isOfKind(path: string): boolean {
  return PATHS_OF_KIND.some((pattern) => pattern.test(path));
}

function withoutFilesOfKind(host: SiteHost): SiteHost {
  const files = Object.entries(host.files).filter(([path]) => !isOfKind(path));
  return { ...host, files: Object.fromEntries(files) };
}

function refuse(problem: string): never {
  throw new DrillError("usage", "input", `kind: ${problem}`);
}
