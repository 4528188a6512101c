/** Creates a new machine's disk: a folder laid out like a fresh server. boot.ts mounts /usr and parts of /etc. */
import { existsSync, lstatSync, readlinkSync } from "node:fs";
import { chmod, lstat, mkdir, readFile, rename, symlink, writeFile } from "node:fs/promises";
import { dirname, join, normalize } from "node:path";
import { DrillError, RUN_LABEL_VARIABLE } from "../../core/index.ts";
import { removeTree, SYSTEM_PATH } from "../process/paths.ts";
import { UNSET_LIST_VARIABLE } from "../shell-driver.ts";
import type { Node } from "../substrate.ts";

/** The run's SSH key pair. All machines use it as their host key and as root's key. */
export interface SshKey {
  readonly secret: string;
  readonly public: string;
}

const FOLDERS_TO_CREATE = [
  "etc/pam.d etc/ssh etc/ssl/certs etc/systemd/journald.conf.d etc/systemd/system.conf.d etc/systemd/system/multi-user.target.wants",
  "etc/systemd/system/sysinit.target.wants var/backups var/cache var/lib var/log/journal var/spool",
  "usr run proc sys dev home srv opt mnt media root var/tmp",
];

/** Symlinks for a merged /usr, standard on Debian and Ubuntu since 2022. */
const LINKS_TO_USR = ["bin", "sbin", "lib", "lib32", "lib64"];

/** The systemd units that start at boot. They replace the distribution's own `.wants` folders. */
const BOOT_UNITS_BY_TARGET = {
  "sysinit.target": ["systemd-journald.service", "systemd-journal-flush.service", "systemd-tmpfiles-setup.service"],
  "multi-user.target": ["ssh.service", "sessions.service"],
};

/** Whether a service is part of the operating system. */
export function isSystemService(service: string): boolean {
  return /^(systemd-.*|ssh|sessions|docker)$/.test(service);
}

/** The name of the cgroup, below the machine's own cgroup, that holds the shell sessions. */
export const SESSIONS_CGROUP = "sessions";

/**
 * A systemd unit that kills the shell sessions at shutdown, as logind would. Without it the shutdown hangs, because
 * nsenter suspends itself when systemd suspends its child.
 */
const SESSIONS_UNIT = `[Service]
Type=oneshot
RemainAfterExit=yes
ExecStop=/bin/sh -c 'echo 1 >/sys/fs/cgroup/${SESSIONS_CGROUP}/cgroup.kill'
`;

const SSH_UNIT = `[Unit]
Description=OpenBSD Secure Shell server
[Service]
# The system's own, where it has one. It must be called by its whole path.
ExecStart=/bin/sh -c 'PATH=/usr/sbin:$$PATH; exec $$(command -v sshd) -D'
RuntimeDirectory=sshd
KillMode=process
Restart=on-failure
[Install]
WantedBy=multi-user.target
`;

const SSHD_CONFIG = `AcceptEnv ${UNSET_LIST_VARIABLE}
HostKey /etc/ssh/ssh_host_ed25519_key
PermitRootLogin yes
PrintMotd no
StrictModes no
Subsystem sftp internal-sftp
UseDNS no
UsePAM no
`;

/** The ssh client's configuration. curve25519 halves the time to connect (0.14 s instead of 0.3 s). */
const SSH_CONFIG = `Host *
  BatchMode yes
  ConnectTimeout 10
  KexAlgorithms curve25519-sha256
  SendEnv ${UNSET_LIST_VARIABLE}
`;

/** The sudoers file. It preserves the `ETCDCTL_*` variables, so that `sudo etcdctl` finds its credentials. */
const SUDOERS = `Defaults env_keep += "ETCDCTL_* ${UNSET_LIST_VARIABLE} ${RUN_LABEL_VARIABLE}", secure_path="${SYSTEM_PATH}", preserve_groups
root ALL=(ALL:ALL) NOPASSWD: ALL
`;

const PASSWD_ENTRIES = `root:x:0:0:root:/root:/bin/bash
sshd:x:990:65534::/run/sshd:/usr/sbin/nologin
etcd:x:991:991::/var/lib/etcd:/usr/sbin/nologin
`;
const PAM_RULES = ["auth", "account", "password", "session"].map((kind) => `${kind} sufficient pam_permit.so\n`);

/** Creates a root file system in an empty folder. */
export async function populateDisk(disk: string, name: string, runId: string, key: SshKey): Promise<void> {
  const writeToDisk = async (path: string, text: string, mode = 0o644): Promise<void> =>
    writeFile(join(disk, path), text, { mode });
  const writeAccounts = async (file: string, entries: string): Promise<void> => {
    const systemEntries = (await readFile(join("/etc", file), "utf8"))
      .split("\n")
      .filter((line) => Number(line.split(":")[2]) < 1000 && !/^(root|sshd|etcd):/.test(line));
    await writeToDisk(`etc/${file}`, `${entries}${systemEntries.join("\n")}\n`);
  };
  for (const folder of FOLDERS_TO_CREATE.flatMap((folderList) => folderList.split(" ")))
    await mkdir(join(disk, folder), { recursive: true });
  await chmod(join(disk, "var/tmp"), 0o1777);
  await mkdir(join(disk, "root/.ssh"), { mode: 0o700 });
  for (const link of LINKS_TO_USR) {
    if (lstatSync(`/${link}`, { throwIfNoEntry: false })?.isSymbolicLink() === true)
      await symlink(readlinkSync(`/${link}`), join(disk, link));
  }
  await symlink("/run", join(disk, "var/run"));
  for (const [target, units] of Object.entries(BOOT_UNITS_BY_TARGET))
    for (const unit of units)
      await symlink(`/lib/systemd/system/${unit}`, join(disk, `etc/systemd/system/${target}.wants`, unit));
  await Promise.all([
    writeAccounts("passwd", PASSWD_ENTRIES),
    writeAccounts("group", "root:x:0:\netcd:x:991:\n"),
    writeToDisk("etc/shadow", "root:*:19000:0:99999:7:::\n", 0o600),
    writeToDisk("etc/sudoers", SUDOERS, 0o400),
    writeToDisk("etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n"),
    writeToDisk("etc/hostname", `${name}\n`),
    writeToDisk("etc/fstab", ""),
    writeToDisk("etc/machine-id", `${crypto.randomUUID().replaceAll("-", "")}\n`),
    writeToDisk("etc/pam.d/other", PAM_RULES.join("")),
    writeToDisk("etc/systemd/system/ssh.service", SSH_UNIT),
    writeToDisk("etc/systemd/system/sessions.service", SESSIONS_UNIT),
    // Turn off the journal's rate limit, which would drop log lines.
    writeToDisk("etc/systemd/journald.conf.d/all.conf", "[Journal]\nStorage=persistent\nRateLimitIntervalSec=0\n"),
    writeToDisk("etc/systemd/system.conf.d/run.conf", `[Manager]\nDefaultEnvironment=${RUN_LABEL_VARIABLE}=${runId}\n`),
    writeToDisk("etc/ssh/sshd_config", `${SSHD_CONFIG}SetEnv PATH=${SYSTEM_PATH}\n`),
    writeToDisk("etc/ssh/ssh_config", SSH_CONFIG),
    writeToDisk("etc/ssh/ssh_host_ed25519_key", key.secret, 0o600),
    writeToDisk("etc/ssh/ssh_known_hosts", `* ${key.public}`),
    writeToDisk("root/.profile", ". ~/.bashrc\n"),
    writeToDisk("root/.ssh/id_ed25519", key.secret, 0o600),
    writeToDisk("root/.ssh/authorized_keys", key.public, 0o600),
  ]);
}

/** Gives a machine that is off an empty /tmp, as Debian, Ubuntu and Fedora do at boot. */
export async function emptyTmp(disk: string): Promise<void> {
  await removeTree(join(disk, "tmp"));
  await mkdir(join(disk, "tmp"));
  await chmod(join(disk, "tmp"), 0o1777);
}

// The functions below access a machine's files from the host. They must not follow symlinks out of its disk.

/**
 * File operations on a machine's disk. Paths are relative to the machine's root. `setAsideDir` must be on the same file
 * system, but outside the disk.
 */
export function diskFileOperations(
  disk: string,
  setAsideDir: string,
): Pick<Node, "moveBack" | "exists" | "readFile" | "remove" | "setAside" | "writeFile"> {
  return {
    readFile: async (path) => readFile(await hostPathUnlessSymlink(disk, path), "utf8"),
    writeFile: async (path, content, mode = 0o644) => {
      const file = await hostPathUnlessSymlink(disk, path);
      await mkdir(dirname(file), { recursive: true });
      await writeFile(file, content, { mode });
    },
    exists: async (path) => existsSync(join(disk, path)),
    remove: async (path) => removeTree(await toHostPath(disk, path)),
    setAside: async (path, stashName) => {
      await mkdir(setAsideDir, { recursive: true });
      await rename(await toHostPath(disk, path), join(setAsideDir, stashName));
    },
    moveBack: async (stashName, path) => {
      const destination = await toHostPath(disk, path);
      await mkdir(dirname(destination), { recursive: true });
      await rename(join(setAsideDir, stashName), destination);
    },
  };
}

/** Converts a machine path to a host path. Throws if a parent folder is a symlink. */
async function toHostPath(disk: string, path: string): Promise<string> {
  const file = join(disk, normalize(`/${path}`));
  for (let parent = dirname(file); parent !== disk && parent.startsWith(disk); parent = dirname(parent))
    if (await isSymlink(parent)) throw accessError(path, `${parent.slice(disk.length)} is a link`);
  if (file === `${disk}/`) throw accessError(path, "it is the whole disk");
  return file;
}

async function hostPathUnlessSymlink(disk: string, path: string): Promise<string> {
  const file = await toHostPath(disk, path);
  if (await isSymlink(file)) throw accessError(path, "it is a link");
  return file;
}

async function isSymlink(path: string): Promise<boolean> {
  return (await lstat(path).catch(() => null))?.isSymbolicLink() === true;
}

function accessError(path: string, reason: string): DrillError {
  return new DrillError("harness", "files", `refused to touch /${path} of a machine from the host: ${reason}`);
}
