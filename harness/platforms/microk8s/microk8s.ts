/** A MicroK8s control plane. The scripts in snap/ stand in for the snap, and lie at its path on each node. */
import {
  definePlatform,
  DrillError,
  parseOptions,
  type Access,
  type Machine,
  type Platform,
  type SetupContext,
  type SnapFiles,
} from "../../platform-api.ts";
import {
  DISK_BYTES_SCHEMA,
  fileIn,
  folderOfCaller,
  MEMBER_COUNT_SCHEMA,
  numberedNames,
  WORKLOAD_KIND_SCHEMA,
  type PlatformWorkloadOptions,
} from "../shared.ts";
import { DQLITE_SERVICE, MEMBER, snapUnit } from "./dqlite.ts";
import { listJoinTokens } from "./join-tokens.ts";
import { COMMANDS_WITH_KUBERNETES, COMMANDS_WITHOUT_KUBERNETES } from "./known-commands.ts";
import { addAdministrator, API_SERVICE, PORTS, shareKubeconfig } from "./node.ts";
import { fieldsOfRealSnap } from "./real-snap/real-snap.ts";

/** The options of `microk8s()`. With `workloadKind: "keys"`, no API server runs, and a drill takes half the time. */
export interface MicroK8sOptions extends PlatformWorkloadOptions {
  /** The number of nodes. They are named n1, n2... Default: 3. */
  readonly members?: number;
  /** The size of a disk at /var/snap. A node needs about 200 MB. Default: 256 MiB with `fillDisk`, else no disk. */
  readonly diskBytes?: number;
  /**
   * Experimental. The path of a classic MicroK8s snap from `snap download`, relative to the calling file. The nodes then
   * run that snap, without snapd or pods (docs/how-to/drill-the-microk8s-snap.md). Default: Drillbook's model.
   */
  readonly snap?: string;
  /** The path of that snap's base, such as `core22_2133.snap`. Required with `snap`. */
  readonly base?: string;
}

const SNAP = "/snap/microk8s/current";

/** The snap's services restart on failure. Their scripts take about this long until the program runs again. */
const RESTART_SECONDS = { datastore: 6, apiServer: 1 };

const PROGRAMS: Platform["programs"] = {
  dqlite: "built-in",
  "k8s-dqlite": { file: new URL("commands/k8s-dqlite", import.meta.url) },
  microk8s: { file: new URL("commands/microk8s", import.meta.url) },
  snap: { file: new URL("commands/snap", import.meta.url) },
};

/**
 * A MicroK8s control plane. By default, it is a model: real dqlite, kine and kube-apiserver, at MicroK8s' paths and under
 * its service names. `microk8s` and `snap` are then scripts that simulate the commands that recovery procedures use, and
 * no kubelet runs (docs/reference/platforms/microk8s.md).
 * @throws DrillError `usage` for an unknown option, or if the file of `snap` or `base` is missing.
 * @example
 * microk8s();
 */
export function microk8s(options: MicroK8sOptions = {}): Platform {
  const snapFile = fileIn(folderOfCaller(), "Get it with `snap download`.").optional();
  const shape = {
    members: MEMBER_COUNT_SCHEMA.optional(),
    workloadKind: WORKLOAD_KIND_SCHEMA,
    diskBytes: DISK_BYTES_SCHEMA,
    snap: snapFile,
    base: snapFile,
  };
  const { base, diskBytes, members = 3, snap, workloadKind = "objects" } = parseOptions("microk8s", options, shape);

  if ((snap === undefined) !== (base === undefined)) throw badOption("pass both snap and base, or neither.");
  if (snap !== undefined && workloadKind === "keys") {
    throw badOption('the snap always runs Kubernetes. Remove workloadKind: "keys".');
  }

  // `snap remove` deletes /var/snap/microk8s, so that folder cannot be the mount point.
  const disk = { path: "/var/snap", bytes: diskBytes };
  // The unit and args/ are the same on every machine. Only info.yaml belongs to one member.
  const member = { ...MEMBER, configFile: `${MEMBER.dataDir}/info.yaml`, ports: PORTS, disk };
  const common = {
    store: "dqlite",
    workloadKind,
    members: numberedNames("n", members),
    joinTokens: listJoinTokens,
  } as const;

  if (workloadKind === "keys") {
    return definePlatform({
      ...common,
      name: "microk8s-dqlite",
      standIns: ["scripts for the snap", "dqlite-demo for k8s-dqlite", "no Kubernetes"],
      member,
      programs: { ...PROGRAMS, "dqlite-demo": "built-in" },
      commands: COMMANDS_WITHOUT_KUBERNETES,
      install: installSnap,
      setup: formCluster,
    });
  }

  const model = definePlatform({
    ...common,
    name: "microk8s",
    standIns: ["scripts for the snap", "kine for k8s-dqlite", "no kubelets or pods"],
    member: { ...member, apiServer: { service: API_SERVICE } },
    programs: { ...PROGRAMS, "kine-dqlite": "built-in", "kube-apiserver": "built-in", kubectl: "built-in" },
    commands: COMMANDS_WITH_KUBERNETES,
    settings: {
      // Each write or probe adds 20 kB to dqlite's Raft log. At these low rates, the log's first 8 MiB file is not yet
      // full when the fault hits, so the nodes have the same files in every run.
      writesPerSecond: 10,
      serviceProbePeriodMs: 1000,
      // Must exceed `serviceProbePeriodMs`, or the gap between two probes would count as an outage.
      serviceProbeTimeoutMs: 2000,
      convergeWithinMs: 90_000,
    },
    install: installWithKubernetes,
    setup: setUpKubernetes,
    withSnap: withRealSnap,
  });
  return snap === undefined || base === undefined ? model : withRealSnap(model, { snap, base });
}

function withRealSnap(platform: Platform, files: SnapFiles): Platform {
  const real = fieldsOfRealSnap(files);

  const isModel = platform.setup === setUpKubernetes && platform.install === installWithKubernetes;
  const isReal = platform.setup === real.setup && platform.install === real.install;
  if (!isModel && !isReal) {
    throw badOption("--with snap= would replace this drill's own setup. Pass snap and base to microk8s() instead.");
  }
  return definePlatform({ ...platform, ...real });
}

function badOption(message: string): DrillError {
  return new DrillError("usage", "define platform", `microk8s: ${message}`);
}

async function installSnap(node: Machine): Promise<void> {
  await addAdministrator(node);

  const unit = snapUnit(DQLITE_SERVICE, `${SNAP}/run-service.sh k8s-dqlite`, RESTART_SECONDS.datastore);
  await node.write(unitFileOf(DQLITE_SERVICE), unit);
  await node.copy(new URL("snap", import.meta.url), SNAP);

  // The files' modes depend on how Drillbook was installed.
  await node.run(`chmod -R 755 /snap; ${SNAP}/install.sh`);
}

async function installWithKubernetes(node: Machine): Promise<void> {
  const unit = snapUnit(API_SERVICE, `${SNAP}/run-service.sh kube-apiserver`, RESTART_SECONDS.apiServer);
  await node.write(unitFileOf(API_SERVICE), unit);
  await node.run(`mkdir -p ${SNAP}; ln -s /usr/local/bin/kubectl ${SNAP}/`);

  await installSnap(node);
}

function unitFileOf(service: string): string {
  return `/etc/systemd/system/${service}.service`;
}

async function formCluster(context: SetupContext): Promise<Access> {
  for (const node of context.nodes) await node.export({ DB_ADDRESS: `${node.address}:${PORTS.peer}` });

  const otherNames = context.nodes.slice(1).map(({ name }) => name);
  await context.node("n1").run(`${SNAP}/form-cluster.sh ${otherNames.join(" ")}`);
  return {};
}

async function setUpKubernetes(context: SetupContext): Promise<Access> {
  await formCluster(context);
  return shareKubeconfig(context);
}
