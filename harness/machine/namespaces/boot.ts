/** Boots systemd in new mount, PID, network, UTS and user namespaces, so its root user cannot affect the host. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { DrillError, RUN_LABEL_VARIABLE, tryOr } from "../../core/index.ts";
import type { EngineAddress } from "../containers/engine.ts";
import { folderDisk, openDisk } from "../disk/open-disk.ts";
import { processRoot } from "../disk/resolve.ts";
import { childrenOf, identityOf, isAlive } from "../process/labelled-processes.ts";
import { atNormalPriority } from "../process/own-session.ts";
import { SYSTEM_PATH } from "../process/paths.ts";

export interface BootOptions {
  readonly name: string;
  readonly runId: string;
  /** Absolute path of the machine's root folder on the host (disk.ts). */
  readonly diskFolder: string;
  /** The host folder to mount at /usr/local. The machine's changes to it go to an overlay in the folder `local`. */
  readonly programs: string;
  readonly local: string;
  /** Host folders with shared libraries, mounted at the same paths. */
  readonly libraries: readonly string[];
  /** The machine's cgroup. */
  readonly group: string;
  /** A command prefix that enters the container whose /usr the machine uses. Default: none, for the host's /usr. */
  readonly prefix?: readonly string[];
  /** Grants host root privileges, which a nested Docker engine needs. Default: false. */
  readonly isPrivileged?: boolean;
  /** Connects the machine to the network. Called with the pid of its init process, before any program runs. */
  readonly attach: (initPid: number) => Promise<void>;
}

/**
 * This script mounts the file systems before it enters the user namespace, so the machine's root user cannot unmount or
 * remount them. It then starts systemd as PID 1, with uids and gids mapped one to one.
 */
const BOOT_SCRIPT = String.raw`
set -eu
disk=$1 name=$2 programs=$3 local=$4 label=$5 privileged=$6
shift 6
read_only() {
  local at
  while read -r _ _ _ _ at _; do case $at/ in "$disk/$1/"*) mount -o remount,bind,ro "$at" ;; esac; done <<<"$(</proc/self/mountinfo)"
}
# Until pivot_root, a link on the disk would lead to the host. So copy only before the machine has ever run.
first_boot=
if mkdir "$local/empty" 2>/dev/null; then first_boot=yes; fi
mount --rbind "$disk" "$disk"
cd "$disk"
mount --rbind /usr usr
# What belongs to it, and nothing else of /etc. Not every system has all of these.
if [ -n "$first_boot" ]; then
  (cd /etc && cp --archive --parents alternatives bash.bashrc ld.so.* localtime login.defs os-release profile protocols services \
    ssl/certs/ca-certificates.crt ssl/openssl.cnf "$disk/etc" 2>/dev/null) || true
fi
# The units that this computer starts are not the machine's.
for wants in usr/lib/systemd/system/*.target.wants; do mount --bind "$local/empty" "$wants"; done
read_only usr
if ! mount -t overlay -o "userxattr,lowerdir=$programs,upperdir=$local/upper,workdir=$local/work" local usr/local 2>/dev/null; then
  if [ -n "$first_boot" ]; then cp -a "$programs/." "$local/upper/"; fi
  mount --bind "$local/upper" usr/local
fi
while [ $# -gt 0 ]; do
  mount --rbind "$1" ".$2"
  read_only "${"$"}{2#/}"
  shift 2
done
mount -t tmpfs -o mode=755,size=64k dev dev
for device in null zero full random urandom tty; do
  : >dev/$device
  mount --bind /dev/$device dev/$device
  mount -o remount,bind,ro dev/$device # can be written to all the same, but its mode is this computer's
done
mkdir dev/pts dev/shm
ln -s /proc/self/fd dev/fd
ln -s fd/0 dev/stdin; ln -s fd/1 dev/stdout; ln -s fd/2 dev/stderr; ln -s pts/ptmx dev/ptmx
mount -t devpts -o newinstance,ptmxmode=666,mode=620 devpts dev/pts
mount -t tmpfs -o mode=1777 shm dev/shm
mount -t tmpfs -o mode=755 run run
mkdir run/lock
mount -t proc -o nosuid,nodev,noexec proc proc
if [ -z "$privileged" ]; then
  for path in sys sysrq-trigger irq bus fs; do
    if [ -e proc/$path ]; then mount --bind proc/$path proc/$path; mount -o remount,bind,ro,nosuid,nodev,noexec proc/$path; fi
  done
fi
mount -t sysfs -o ro,nosuid,nodev,noexec sysfs sys
mount -t cgroup2 -o nosuid,nodev,noexec cgroup2 sys/fs/cgroup
pivot_root . .
# /usr/local is the machine's now, and this script still has the host's rights.
PATH=/usr/sbin:/usr/bin
umount -l .
cd /
start='
  hostname "$1"
  echo up
  read -r _
  only_root=()
  if [ -n "$3" ]; then only_root=(perl -e "$3"); fi
  exec "${"$"}{only_root[@]}" env -i "$2" container=drillbook /lib/systemd/systemd --system --show-status=no --unit=multi-user.target </dev/null >/var/log/boot 2>&1'
if [ -n "$privileged" ]; then exec unshare --mount --uts --ipc --net bash --noprofile --norc -c "$start" init "$name" "$label"; fi
ids=0
while read -r _ _ count; do ids=$((ids + count)); done </proc/self/uid_map
# The kernel takes a map in one write, and no range of it may span two of the parent's (user_namespaces(7)).
map_ids() {
  local first count map=
  while read -r first _ count; do map+="$first $first $count"$'\n'; done </proc/self/$1
  cat <<<"${"$"}{map%?}" >/proc/1/$1
}
outside=$(readlink /proc/self/ns/user)
{
  until [ "$(readlink /proc/1/ns/user)" != "$outside" ]; do :; done
  map_ids gid_map
  map_ids uid_map
} &
# Without subordinate ids, a machine has no user but root and may set no groups. sshd insists, and is told that it did: a filter
# of system calls (seccomp(2)) answers setgroups with 0. The account etcd becomes another name of root.
only_root=
if [ "$ids" = 1 ]; then
  sed -i -E 's/^(sshd|etcd):x:[0-9]*:[0-9]*/\1:x:0:0/' etc/passwd
  sed -i 's/^etcd:x:[0-9]*/etcd:x:0/' etc/group
  only_root='my ($setgroups, $seccomp) = qx(uname -m) =~ /aarch64/ ? (159, 277) : (116, 317);
    my $filter = pack "(SCCL)4", 0x20, 0, 0, 0, 0x15, 0, 1, $setgroups, 6, 0, 0, 0x50000, 6, 0, 0, 0x7fff0000;
    syscall($seccomp, 1, 0, pack "S x6 P", 4, $filter) == 0 or die "seccomp: $!";
    exec @ARGV'
fi
exec unshare --user --mount --uts --ipc --net bash --noprofile --norc -c "until read -r _ </proc/1/uid_map; do :; done$start" init "$name" "$label" "$only_root"
`;

const POLL_INTERVAL_MS = 5;

/** A running machine. Disposing kills all its processes. */
export interface BootedMachine extends AsyncDisposable {
  /** The pid of the machine's init process (systemd), in the PID namespace of the process that runs the drill. */
  readonly initPid: number;
  /** Resolves when the machine's init process exits. */
  readonly ended: Promise<void>;
  /** The machine's Docker engine, if any. */
  readonly engine?: EngineAddress | undefined;
}

const SYSTEM_MOUNT_POINTS = ["/usr", "/dev", "/run", "/proc", "/sys"];

/**
 * Sees that the boot script mounts on no link. The machine is off, so it cannot add one afterwards.
 * @returns the script's last arguments: each library folder, followed by its mount point on the machine.
 */
async function prepareMountPoints({ diskFolder, libraries, name }: BootOptions): Promise<readonly string[]> {
  const disk = folderDisk(diskFolder);
  const link = SYSTEM_MOUNT_POINTS.find((path) => disk.realPath(path) !== path);
  if (link !== undefined) {
    throw new DrillError("environment", "provision", `the machine ${name} could not be booted: ${link} is a link`);
  }

  for (const folder of libraries) await disk.makeFolder(folder);
  return libraries.flatMap((folder) => [folder, disk.realPath(folder)]);
}

/** Boots a machine. @throws DrillError `environment` if a mount or namespace cannot be created. */
export async function bootMachine(options: BootOptions): Promise<BootedMachine> {
  const { diskFolder, group, prefix = [], isPrivileged = false, local, name, attach, programs, runId } = options;
  const joinCgroupScript = 'echo 0 >"$1/cgroup.procs"; shift; exec "$@"';
  const unshare = ["unshare", "--cgroup", "--mount-proc", "--pid", "--propagation=private", "--fork", "--kill-child"];
  // Pass --norc, because with a socket as stdin bash assumes an ssh session and reads ~/.bashrc.
  const bashFlags = ["--norc", "-c"];
  const runLabelAssignment = `${RUN_LABEL_VARIABLE}=${runId}`;
  const libraryMounts = await prepareMountPoints(options);
  const args = [diskFolder, name, programs, local, runLabelAssignment, isPrivileged ? "yes" : "", ...libraryMounts];
  const bootCommand = [...prefix, ...unshare, "bash", ...bashFlags, BOOT_SCRIPT, "boot", ...args];
  const env = { PATH: SYSTEM_PATH, [RUN_LABEL_VARIABLE]: runId };
  const child = atNormalPriority(() =>
    spawn("bash", [...bashFlags, joinCgroupScript, "boot", group, ...bootCommand], { env, stdio: "pipe" }),
  );
  const ended = once(child, "exit").then(() => {});
  let stderr = "";
  child.stderr.on("data", (chunk: Buffer) => (stderr += chunk.toString()));
  const isUp = await Promise.race([once(child.stdout, "data").then(() => true), ended.then(() => false)]);
  const [initPid] = child.pid === undefined ? [] : childrenOf(child.pid);
  if (!isUp || initPid === undefined)
    throw new DrillError("environment", "provision", `the machine ${name} could not be booted: ${stderr.trim()}`);
  try {
    await attach(initPid);
  } catch (error) {
    process.kill(initPid, "SIGKILL");
    await ended;
    throw error;
  }
  child.stdin.end("\n");
  // systemd accepts commands once this socket exists.
  const runningDisk = openDisk(processRoot(() => initPid));
  while (!tryOr(() => runningDisk.exists("/run/systemd/private"), false)) await delay(POLL_INTERVAL_MS);
  const initIdentity = identityOf(initPid) ?? { pid: initPid, startTime: "" };
  return {
    initPid,
    ended,
    [Symbol.asyncDispose]: async () => {
      // Kill the machine's init explicitly. It has entered a user namespace, so it does not die with its parent.
      if (isAlive(initIdentity)) process.kill(initPid, "SIGKILL");
      await ended;
    },
  };
}
