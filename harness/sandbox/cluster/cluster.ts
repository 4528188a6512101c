import type { EntryOf } from "../../ledger/index.ts";
import type { MachineDriver, ShellProcess } from "../machine/index.ts";
import type { ClusterNode, Credentials, KeyPair, RoleBinding, StoreConnection } from "../store/index.ts";
import type { DeployedManifest } from "./manifests.ts";
import type { MemberStarts } from "./member-starts.ts";
import type { Member } from "./platform.ts";

/** A running platform. Disposing it only closes its clients; its machines and processes are removed separately. */
export interface Cluster extends StoreConnection {
  /** The cluster's name, e.g. `main`. */
  readonly name: string;
  /** An extra cluster that the runbook should not harm, or null. Disposing this cluster disposes both. */
  readonly secondCluster: Cluster | null;
  /** Kubernetes' worker nodes. Steps can run on them, but they get no role and no probe. */
  readonly workers?: readonly ClusterNode[];
  /**
   * The machine of the operator who executes the runbook. It has the cluster's client tools and credentials. @internal
   */
  readonly workstation: MachineDriver;
  /** What a client of the members needs for TLS. Undefined if they use none. @internal */
  readonly memberCredentials?: Credentials | undefined;
  /** Where the certificates are, if the platform says so. @internal */
  readonly pki?: Member["pki"];
  /** The CAs whose keys the site's installer has left on any machine. @internal */
  readonly authorities?: readonly KeyPair[] | undefined;
  /** Reboots the member's machine, or else restarts the member. Does not wait until it accepts requests again. */
  restart(node: string): Promise<void>;
  /**
   * Starts a stopped member with the next minor version, and does not wait. Undefined if that version is unavailable.
   * @returns false, and starts nothing, if the member no longer runs the drill's original version.
   */
  startUpgraded?: ((node: string) => Promise<boolean>) | undefined;
  /**
   * On kubeadm: deletes all nodes, and creates an empty cluster at their addresses. The platform's `install` runs again,
   * and its `setup` does not. The workstation and the drill's clients get new credentials. @internal
   */
  readonly replace?: (() => Promise<void>) | undefined;
  /** Lists processes that a shell left running on nodes that this cluster created itself, such as kind's nodes. */
  leftRunning?(): readonly ShellProcess[];
  /** What the members were started with. Undefined for the second cluster. @internal */
  readonly starts?: MemberStarts;
  /** Where members are an operator's pods: what was done to objects so far, other than by controllers. @internal */
  objectChanges?(): readonly EntryOf<"object-change">[];
  /** The manifests and charts that were deployed before the drill. @internal */
  readonly deployed?: readonly DeployedManifest[];
  /** Lists the resources that a recovery must preserve, such as manifests. The member on `node` must be available. */
  inventory?: ((node: string) => Promise<readonly string[]>) | undefined;
  /** Environment variables for the runbook's shells, e.g. `SURVIVOR_CLIENT_URL`. */
  roleEnvironment(bindings: readonly RoleBinding[]): Readonly<Record<string, string>>;
}
