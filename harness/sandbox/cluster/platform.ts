/** The interface of a platform. The built-in platforms use nothing else. See docs/how-to/add-a-platform.md. */
import type { Machine } from "../machine/index.ts";
import type { Site } from "../site/index.ts";
import type { Credentials, StoreName, ClusterSettings } from "../store/index.ts";
import type { OwnProgram, Snap, SnapFiles } from "../programs/index.ts";

/** How a cluster is set up, and how its members run. Create one with `definePlatform`. */
export interface Platform {
  /** The name in reports, e.g. `k3s`. */
  readonly name: string;
  /**
   * The datastore. With `dqlite`, members must expose either the HTTP API of `dqlite-demo` or a Kubernetes API server.
   */
  readonly store: StoreName;
  /** Whether the drill's clients write keys to the store, or objects to each node's API server. Default: `keys`. */
  readonly workloadKind?: "keys" | "objects" | undefined;
  /** The nodes that run a member at the start. A StatefulSet names its pods `NAME-0`... */
  readonly members: readonly string[];
  /** Spare machines, which have the programs installed but run no member at first. Default: none. */
  readonly spares?: readonly string[] | undefined;
  /**
   * Fixed IPv4 addresses by machine name, used only inside the drill's network. Not supported with Docker. Default:
   * assigned automatically.
   */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
  /** The hosts' configuration, as returned by `loadSite`. Default: none. */
  readonly site?: Site | undefined;
  /** The site's settings that this platform ignores. The verdict lists them. Default: nothing. */
  readonly notApplied?: readonly string[] | undefined;
  readonly member: Member;
  /** Installed in /usr/local/bin of every machine, by name. The ledger records each one's digest. */
  readonly programs: Readonly<Record<string, Program>>;
  /**
   * Tells `drillbook read` which commands are valid for programs that you simulate, such as
   * `microk8s stop` or `/opt/bin/backup ...`. A trailing `...` stands for any arguments, `<node>` for one, and `a|b`
   * for either word. `[--force]` and `[-t|--timeout <seconds>]` are optional flags. Default: none.
   */
  readonly commands?: readonly string[] | undefined;
  /**
   * The parts of production that this platform only simulates. Reports list them, e.g. `a script for k3s`. Default:
   * nothing.
   */
  readonly standIns?: readonly string[] | undefined;
  /**
   * The store's election timeout. Drillbook scales its own timeouts to match. At least 1000. Default: 1000 for etcd,
   * 3000 for dqlite.
   */
  readonly electionTimeoutMs?: number | undefined;
  /** Rates and timeouts that differ from the defaults for this store and workload. */
  readonly settings?: Partial<ClusterSettings> | undefined;
  /** The cluster's name, which distinguishes it from `secondCluster` in a runbook. Default: the store's name. */
  readonly clusterName?: string | undefined;
  /** A healthy cluster that the runbook must not harm. It accepts the same credentials. Default: none. */
  readonly secondCluster?: SecondCluster | undefined;
  /** Settings for the kind cluster, if the members run in pods. */
  readonly kind?: KindSettings | undefined;
  /** etcd's flags, to check against `etcd --help` before the start. etcd itself ignores unknown keys in its file. */
  readonly etcdFlags?: readonly string[] | undefined;
  /**
   * The files that `setup` puts on a member. Except for /usr/local, /usr is read-only unless you list a file in it
   * here.
   */
  readonly files?: readonly string[] | undefined;
  /**
   * The cluster's initial data, which `--data` and `--size` override. To support those flags, set this field (`{}` is
   * enough) and restore `context.snapshot` in `setup`. Default: initial data is not supported.
   */
  readonly data?: StartData | undefined;
  /**
   * Experimental. A classic snap and its base, which each machine gets read-only at /snap/NAME/x1. `install` must do
   * the rest of snapd's work. The recovery then lasts until a Kubernetes controller acts. Default: none.
   */
  readonly snap?: Snap | undefined;
  /**
   * Returns `platform`, which is this one or a modified copy, on the files of `--with snap=FILE --with base=FILE`.
   * Default: those flags are refused.
   */
  readonly withSnap?: ((platform: Platform, files: SnapFiles) => Platform) | undefined;
  /**
   * Returns the platform for a site whose `install` has run, as `etcd()` does. Default: a site with `install` is refused.
   * @throws DrillError `usage` if a drill cannot run what was installed.
   */
  readonly onceInstalled?: ((site: Site) => Platform) | undefined;
  /** Prepares an empty machine, as your base image would. Runs before `setup`, and on each replacement machine. */
  readonly install?: ((node: Machine) => Promise<unknown>) | undefined;
  /** Configures and starts the members. Drillbook then waits until they are healthy. If it throws, the run is broken. */
  readonly setup: (context: SetupContext) => Promise<Access>;
  /**
   * Lists what a recovery must leave in place, such as objects and manifests, as the member on `node` sees it.
   * The check `configuration-kept` fails with "ITEM is gone" for an item that is missing after the recovery.
   */
  readonly inventory?: ((context: SetupContext, node: string) => Promise<readonly string[]>) | undefined;
  /**
   * Lists the tokens with which this node lets machines join. `configuration-kept` fails if the runbook leaves a new one
   * that is reusable and lasts over a day. Default: tokens are not checked.
   */
  readonly joinTokens?: ((node: Machine) => Promise<readonly JoinToken[]>) | undefined;
}

/** A secret that lets a machine join the cluster. */
export interface JoinToken {
  /** A unique id for the token. Drillbook never records it, so you can use the token itself. */
  readonly id: string;
  /** The absolute path of the file that holds it. The verdict names the steps that wrote this file. */
  readonly path: string;
  /** Whether it stays valid after a join. */
  readonly isReusable: boolean;
  /** When it expires. Default: never. */
  readonly expiresAtUnixMs?: number | undefined;
}

/** The data to load into the cluster before the drill begins. */
export interface StartData {
  /** The absolute path of a backup of etcd. */
  readonly snapshot?: string | undefined;
  /** The size of the database that Drillbook generates. Unless the members are static pods, `setup` gets it as `snapshot`. */
  readonly gigabytes?: number | undefined;
}

/** A Helm chart that Drillbook installs before the drill. In `kind()`, its paths are relative to the calling file. */
export interface HelmChart {
  /** The chart's directory, with its dependencies under `charts/`, or a `.tgz` file from `helm pull`. */
  readonly path: string;
  /** The name of the release, as in `helm install RELEASE`. */
  readonly release: string;
  /** The release's namespace, which is created if it is missing. Default: `default`. */
  readonly namespace?: string | undefined;
  /** Files for `--values`. A later file overrides an earlier one. Default: none. */
  readonly values?: readonly string[] | undefined;
}

/** Settings for a kind (Kubernetes in Docker) cluster. */
export interface KindSettings {
  /** Fields of kind's configuration file. Default: none. */
  readonly config?:
    | { readonly kubeadmConfigPatches?: readonly string[]; readonly [field: string]: unknown }
    | undefined;
  /** The images that `startContainer` needs. Default: none. */
  readonly images?: readonly string[] | undefined;
  /** Images for pods. The host pulls them and loads them into every node, replacements too. Default: none. */
  readonly podImages?: readonly string[] | undefined;
  /** Texts for `kubectl apply --server-side` after `setup`. The recovery must keep their objects. Default: none. */
  readonly manifests?: readonly string[] | undefined;
  /** Helm charts to install after `manifests`, with absolute paths. Their images are added to `podImages`. Default: none. */
  readonly charts?: readonly HelmChart[] | undefined;
  /**
   * With one control plane: whether the nodes call it by its IP address, which a fault may change. Default: false, so
   * they use a name that follows it.
   */
  readonly callsApiByAddress?: boolean | undefined;
  /** The volume type of the default StorageClass, as in `kind()`. Default: `hostPath`. */
  readonly volumeType?: "hostPath" | "local" | undefined;
  /** The version of Kubernetes, as in `kind()`. `--with kubernetes=` replaces it. Default: 1.37. */
  readonly version?: string | undefined;
  /** For static pods: the workers' names, or their number if they are `worker-0`... Default: 0. */
  readonly workers?: number | readonly string[] | undefined;
  /** Files that only root can read, put on each control plane before kubeadm runs: content by absolute path. */
  readonly files?: Readonly<Record<string, string>> | undefined;
}

/** A second cluster on the same kind of nodes. */
export interface SecondCluster extends Pick<Platform, "name" | "members"> {
  /** Default: the first cluster's. */
  readonly member?: Member | undefined;
}

/**
 * Where a program comes from. `built-in` is one that `drillbook doctor` lists, such as `etcdctl` or `kube-apiserver`;
 * `version` pins it. The name `etcd@3.6.14` installs an additional version, as `etcd-3.6.14`.
 */
export type Program = "built-in" | { readonly version: string } | OwnProgram;

/**
 * How a member runs. Drillbook uses this to stop, start and monitor the member, and to determine which faults are
 * supported.
 */
export interface Member {
  readonly runsAs: RunsAsService | RunsAsContainer | RunsAsStaticPod | RunsAsStatefulSet;
  /** The absolute path of the data directory. For a StatefulSet, `/` is the root of the pod's volume. */
  readonly dataDir: string;
  /** The absolute path of etcd's `--wal-dir`. Default: `member/wal` in `dataDir`. */
  readonly walDir?: string | undefined;
  /** The absolute path of the file with the member's settings. Required, except for a StatefulSet. */
  readonly configFile?: string | undefined;
  /** Overrides these paths for individual nodes, by node name. Default: none. */
  readonly pathsByNode?: Readonly<Record<string, Pick<Member, "configFile" | "dataDir" | "walDir">>> | undefined;
  /**
   * The absolute paths of the certificates, for `expireCertificates`. Each CA is a `NAME.crt` with its `NAME.key` on
   * the members. `certificates` lists PEM files or kubeconfigs, which need not exist on every machine. The certificates
   * in etcd's configuration are found automatically. Default: none.
   */
  readonly pki?: { readonly authorities: readonly string[]; readonly certificates: readonly string[] } | undefined;
  /** Default: 2379 and 2380 for etcd, 8001 and 9001 for dqlite, and 6443 for the API server. */
  readonly ports?: { readonly client?: number; readonly peer?: number; readonly api?: number } | undefined;
  /**
   * Whether etcd uses TLS on each of its ports. Default: on both. With `selfSigned`, as with etcd's `--auto-tls`, clients
   * need no certificate, and don't verify the member's.
   */
  readonly tls?:
    | { readonly client: boolean; readonly peer: boolean; readonly selfSigned?: boolean | undefined }
    | undefined;
  /**
   * The API server, if it runs apart from the member: a service on the same machine, a StatefulSet with one pod for each
   * member, or a Deployment whose pods have its name as their label `app`. A client reaches any pod of a Deployment.
   */
  readonly apiServer?:
    | { readonly service: string }
    | { readonly statefulSet: string }
    | { readonly deployment: string }
    | undefined;
  /**
   * Mounts an in-memory disk of up to 1 GiB at `path`, which must be `dataDir` or one of its parents. Without `bytes`,
   * it is mounted only for a fault that needs it, such as `fillDisk`, and then has 256 MiB.
   */
  readonly disk?: { readonly path: string; readonly bytes?: number | undefined } | undefined;
  /** Matches fatal log lines, in addition to the store's own. */
  readonly fatal?: RegExp | undefined;
  /**
   * Switches a stopped member to the program `etcd-next`, for the check `can-be-upgraded`.
   * @returns false if it cannot be switched, for example because the runbook has changed its program.
   */
  readonly upgrade?: ((node: Machine) => Promise<boolean>) | undefined;
}

/** A systemd service, on a machine of its own. `setup` must enable it, because a drill ends with a reboot. */
export interface RunsAsService {
  /** The unit's name without `.service`. */
  readonly service: string;
}

/** A container with etcd on the host network of a machine with Docker. It needs `--advertise-client-urls=URL`. */
export interface RunsAsContainer {
  readonly container: string;
  /** A label whose value is `container`. Unlike the name, it outlasts `docker rename`. */
  readonly label: string;
}

/**
 * kubeadm's static pod, on a node of kind. kind starts it before `setup`. With `workloadKind: "objects"`, the drill
 * also checks the Kubernetes nodes.
 */
export interface RunsAsStaticPod {
  readonly staticPod: "etcd";
}

/** Pods on kind, each with a container named `etcd`. */
export interface RunsAsStatefulSet {
  readonly statefulSet: string;
  /** The headless Service that gives the pods their DNS names. */
  readonly service: string;
  /** The name of the volume claim template. */
  readonly claim: string;
  /** The namespace of the pods, which `setup` must create. */
  readonly namespace: string;
  /**
   * Returns a command-line argument that is unique to this pod's etcd, so that Drillbook can find its process. Default:
   * the pod's name.
   */
  readonly argumentOf?: ((pod: string, runId: string) => string) | undefined;
}

/**
 * The argument of your platform's `setup` function. Drillbook creates the machines, sets up SSH between them, and
 * removes them after the drill. Except for a StatefulSet, each node's shells have `NODE_NAME`, `NODE_ADDRESS`,
 * `CLIENT_URL` and `PEER_URL`.
 */
export interface SetupContext {
  /** The run's unique id. You can use it as etcd's cluster token. */
  readonly runId: string;
  /** All machines but the workstation, the members first. For a StatefulSet: kind's node. */
  readonly nodes: readonly Machine[];
  /** Finds one of `nodes`. @throws if there is none of that name. */
  node(name: string): Machine;
  /** The operator's machine. */
  readonly workstation: Machine;
  /** The path of each program on the host. */
  readonly programs: Readonly<Record<string, string>>;
  /** The host path of the snapshot that the members must start from. Its hash, if it has one, has been verified. */
  readonly snapshot: string | undefined;
  /** The total size of the initial data. Use it to set a large enough backend quota. */
  readonly dataBytes: number;
  /** The namespace of a StatefulSet, or else `default`. */
  readonly namespace: string;
  /**
   * Runs kubectl as an administrator and returns its output.
   * @throws if it fails, or if the members do not run in pods.
   */
  kubectl(args: readonly string[], input?: string): Promise<string>;
  /**
   * Starts one of `kind.images` on the network of kind's nodes, with these files (content by absolute path).
   * @returns its IP address. @throws unless the members are static pods.
   */
  startContainer(image: string, files: Readonly<Record<string, string>>): Promise<string>;
}

/** The credentials that Drillbook's clients use to connect to your cluster. Return them from `setup`. */
export interface Access {
  /** An etcd client certificate. Required for etcd, unless you disable TLS with `member.tls`. */
  readonly etcd?: Credentials | undefined;
  /**
   * Admin credentials for the API servers. Required if `workloadKind` is `objects`. If set, the keys that the API
   * servers write are excluded when Drillbook compares the data before and after the recovery.
   */
  readonly api?: Credentials | undefined;
}
