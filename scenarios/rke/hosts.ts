/** Hosts and helper commands shared by the RKE drills. */
import { rke, type Platform, type RkeOptions } from "drillbook";

const COMMANDS = ["runlike", "restore-etcd-single.sh", "restore-etcd-single-sleeps.sh"].map(
  (name) => [name, { file: new URL(`commands/${name}`, import.meta.url) }] as const,
);

/** RKE's path prefix on RancherOS and CoreOS. */
export const RANCHEROS_PREFIX = "/opt/rke";

/** An RKE cluster of three etcd and control-plane hosts, plus four spares: three replacements and a worker node. */
export function rkeHosts(options: RkeOptions): Platform {
  const base = rke({ ...options, spares: 4 });
  return { ...base, programs: { ...base.programs, ...Object.fromEntries(COMMANDS) } };
}
