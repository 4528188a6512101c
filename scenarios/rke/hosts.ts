/** Hosts and helper commands shared by the RKE drills. */
import { rke, type Platform, type RkeOptions } from "drillbook";

const COMMANDS = {
  runlike: { file: new URL("commands/runlike", import.meta.url) },
  "restore-etcd-single.sh": { file: new URL("commands/restore-etcd-single.sh", import.meta.url) },
  "restore-etcd-single-sleeps.sh": { file: new URL("commands/restore-etcd-single-sleeps.sh", import.meta.url) },
};

/** RKE's path prefix on RancherOS and CoreOS. */
export const RANCHEROS_PREFIX = "/opt/rke";

/** An RKE cluster of three etcd and control-plane hosts, plus four spares: three replacements and a worker node. */
export function rkeHosts(options: RkeOptions): Platform {
  const base = rke({ ...options, spares: 4 });
  return { ...base, programs: { ...base.programs, ...COMMANDS } };
}
