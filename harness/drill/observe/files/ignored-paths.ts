/** Which of a machine's paths the change log observes. */
import { posix } from "node:path";

/** The roots of the scan. /dev and the host's /usr are not observed, except for the directories listed here. */
export const ROOT_FOLDERS = ["/", "/usr/local", "/dev/shm"];

/** Paths that change on their own, or as a side effect of any command. A directory includes everything in it. */
const IGNORED_PATHS = [
  // The operating system
  /^\/(?:dev|proc|sys)$/,
  /^\/etc\/(?:alternatives|\.pwd\.lock|\.updated)$/,
  /^\/run\/(?:credentials|dbus|lock|log|mount|udev|user)$/,
  /^\/run\/(?:nologin|shm|sshd|sshd\.pid|sudo|utmp|xtables\.lock)$/,
  /^\/run\/systemd\/(?!system(?:\.control)?$)[^/]+$/,
  /^\/var\/lib\/(?:apt|dpkg|sudo|systemd|ucf|wtmpdb)$/,
  /^\/var\/log\/(?:boot|btmp|journal|lastlog|wtmp|wtmp\.db)$/,
  /\/tmp\/(?:systemd-private-[^/]+|\.\w+-unix)$/,

  // Container runtimes and Kubernetes
  /^\/(?:run|var\/lib)\/(?:cni|containerd|docker)$/,
  /^\/run\/(?:cni-ipam[^/]*|docker\.pid|netns|runc)$/,
  /^\/var\/lib\/kubelet\/(?:pods|pod-resources)$/,
  /^\/var\/lib\/kubelet\/(?:[\w-]*plugins\w*|\w+_state|\.\d+)$/,
  /^\/var\/log\/(?:containers|pods)$/,
  /^\/var\/local-path-provisioner$/,
  /^\/etc\/cni\/net\.d\/10-kindnet\.conflist\.temp$/,
  /^\/tmp\/runc-process\d+$/,
  /\/\.kube\/cache$/,

  // Ansible
  /\/(?:\.ansible|\.ansible_async|__pycache__)$/,
  /\/(?:\.ansible_tmp|ansible-tmp-)[^/]+$/,
  /\/ansible_[\w.]+_payload_\w+$/,

  // Drillbook
  /^\/etc\/profile\.d\/drillbook\.sh$/,
  /\/\.drillbook-[^/]+$/,
];

export function isIgnored(path: string): boolean {
  return IGNORED_PATHS.some((pattern) => pattern.test(path));
}

/** Whether the path or a directory above it is ignored. */
export function isInIgnoredFolder(path: string): boolean {
  return isIgnored(path) || (path !== "/" && isInIgnoredFolder(posix.dirname(path)));
}

/** The host lends a machine its programs' libraries in this way. @param mounts see `Disk.mounts`. */
export function readOnlyMountPoints(mounts: string): ReadonlySet<string> {
  const rows = mounts.split("\n").map((line) => line.split(" ").slice(4));
  return new Set(rows.filter(([, options]) => options?.startsWith("ro")).map(([mountPoint = ""]) => mountPoint));
}
