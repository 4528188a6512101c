/** Hosts and helper commands shared by the RKE drills. */
import { fileURLToPath } from "node:url";
import { rke, type RkeOptions, type System } from "../harness/cluster/index.ts";

const HELPER_SCRIPT_BY_NAME = Object.fromEntries(
  ["runlike", "restore-etcd-single.sh", "restore-etcd-single-sleeps.sh"].map((name) => [
    name,
    fileURLToPath(new URL(`../fixtures/rke/${name}`, import.meta.url)),
  ]),
);

/** RKE's path prefix on RancherOS and CoreOS. */
export const RANCHEROS_PREFIX = "/opt/rke";

/** An RKE cluster of three etcd and control-plane hosts, plus four spares: three replacements and a worker node. */
export function rkeHosts(options: Pick<RkeOptions, "workloadKind" | "etcdImage" | "prefix">): System {
  return rke({ ...options, members: 3, spares: 4, nodeCommands: HELPER_SCRIPT_BY_NAME });
}
