/** RKE: Kubernetes components as containers in each machine's own Docker engine. */
import { etcd } from "../etcd/etcd.ts";
import { OBJECT_SETTINGS, OBJECTS_LACK } from "../kubernetes/object-account.ts";
import type { System } from "../cluster.ts";
import { ELECTION_TIMEOUT_MS, KUBERNETES_PROGRAMS, type EtcdRepository } from "./services.ts";
import { provisionRke, type ClusterSpec } from "./provision.ts";

export interface RkeOptions {
  /** Hosts with etcd and a control plane, at n1, n2, ... */
  readonly members: number;
  /** Extra machines without cluster components. Default: 0. */
  readonly spares?: number;
  /** Whether the workload writes keys to etcd or objects to the API servers. */
  readonly account: "keys" | "objects";
  /** Extra commands on every machine, such as `runlike`: name to path. */
  readonly nodeCommands?: Readonly<Record<string, string>>;
  /** RKE's `prefix_path`, `$PREFIX` in runbooks: `/opt/rke` on RancherOS and CoreOS. Default: empty. */
  readonly prefix?: "" | "/opt/rke";
  /** Default: the current image name. */
  readonly etcdImage?: EtcdRepository;
}

export function rke({
  account,
  etcdImage = "rancher/mirrored-coreos-etcd",
  members,
  nodeCommands = {},
  prefix = "",
  spares = 0,
}: RkeOptions): System {
  const store = etcd({ members, spares });
  const { memberNames, nodeNames } = store;
  const own: ClusterSpec = { account, etcdImage, nodeNames, memberNames, nodeCommands, prefix };
  return {
    ...store,
    id: "rke",
    programs: [...store.programs, ...KUBERNETES_PROGRAMS],
    needs: ["own-engines"],
    unsupported: account === "objects" ? OBJECTS_LACK : {},
    electionTimeoutMs: ELECTION_TIMEOUT_MS,
    settings: {
      // Three control planes start slowly on two cores.
      steadyWithinMs: 180_000,
      convergeWithinMs: 120_000,
      restartWithinMs: 60_000,
      // The control planes already load etcd.
      writesPerSecond: 50,
      readsPerSecond: 20,
      serviceProbePeriodMs: 100,
      ...(account === "objects" ? OBJECT_SETTINGS : {}),
    },
    provision: async (options) => provisionRke(own, options),
  };
}
