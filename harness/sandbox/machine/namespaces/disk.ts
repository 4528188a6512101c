/** Creates a new machine's disk: a folder laid out like a fresh server. boot.sh mounts /usr and parts of /etc. */
import { lstatSync, readlinkSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname } from "node:path";
import type { Disk } from "../disk/disk.ts";
import { RUN_LABEL_VARIABLE } from "../../../core/index.ts";
import { BLOCKED_NAME_SERVER } from "../external-network/firewall.ts";
import { SYSTEM_PATH } from "../process/paths.ts";
import { UNSET_LIST_VARIABLE } from "../shell-driver.ts";
import { installSessionsUnit } from "../shutdowns.ts";
import { installSystemBus } from "../system-bus.ts";

/** The run's SSH key pair. All machines use it as their host key and as root's key. */
export interface SshKey {
  readonly secret: string;
  readonly public: string;
}

/** Debian's and Ubuntu's servers have these from the start, so a runbook puts files there without creating them. */
const DROP_IN_FOLDERS = [
  "/etc/cron.d",
  "/etc/cron.daily",
  "/etc/cron.hourly",
  "/etc/cron.monthly",
  "/etc/cron.weekly",
  "/etc/default",
  "/etc/logrotate.d",
  "/etc/modprobe.d",
  "/etc/modules-load.d",
  "/etc/profile.d",
  "/etc/security/limits.d",
  "/etc/sysctl.d",
  "/etc/tmpfiles.d",
];

const FOLDERS_TO_CREATE = [
  ...DROP_IN_FOLDERS,
  "/etc/pam.d",
  "/etc/ssh",
  "/etc/ssl/certs",
  "/etc/systemd/system/multi-user.target.wants",
  "/etc/systemd/system/sysinit.target.wants",
  "/var/backups",
  "/var/cache",
  // An sshd that is not Debian's build confines its children there.
  "/var/empty",
  // Without this folder, Ansible's apt module tries for a minute to take the lock in it.
  "/var/lib/apt/lists/partial",
  "/var/spool",
  "/usr",
  "/run",
  "/proc",
  "/sys",
  "/dev",
  "/home",
  "/srv",
  "/opt",
  "/mnt",
  "/media",
  "/root",
  "/var/tmp",
];

/** Symlinks for a merged /usr, standard on Debian and Ubuntu since 2022. */
const LINKS_TO_USR = ["bin", "sbin", "lib", "lib32", "lib64"];

/** The folders of those files that lie in the part of /usr which comes from the host. */
export function foldersInUsr(files: readonly string[]): readonly string[] {
  const realPaths = files.map((path) => (LINKS_TO_USR.includes(path.split("/")[1] ?? "") ? `/usr${path}` : path));
  return realPaths
    .filter((path) => path.startsWith("/usr/") && !path.startsWith("/usr/local/"))
    .map((path) => dirname(path));
}

/** The systemd units that start at boot. They replace the distribution's own `.wants` folders. */
const BOOT_UNITS_BY_TARGET = {
  "sysinit.target": ["systemd-journald.service", "systemd-journal-flush.service", "systemd-tmpfiles-setup.service"],
  "multi-user.target": ["ssh.service"],
};

/**
 * These look for disks, consoles and kernel arguments, which a machine doesn't have. systemd would start each one at
 * every boot and every `daemon-reload`. A link to /dev/null masks one (systemd.generator(7)).
 */
const IDLE_GENERATORS = [
  "systemd-cryptsetup-generator",
  "systemd-debug-generator",
  "systemd-getty-generator",
  "systemd-gpt-auto-generator",
  "systemd-hibernate-resume-generator",
  "systemd-integritysetup-generator",
  "systemd-run-generator",
  "systemd-system-update-generator",
  "systemd-veritysetup-generator",
];

/** Whether a service is part of the operating system. */
export function isSystemService(service: string): boolean {
  return /^(systemd-.*|ldconfig|dbus(-broker)?|ssh|sshd(-keygen.*)?|sessions|docker|drillbook-stub.*)$/.test(service);
}

/** The name of the cgroup, below the machine's own cgroup, that holds the shell sessions. */
export const SESSIONS_CGROUP = "sessions";

const SSH_UNIT = `[Unit]
Description=OpenBSD Secure Shell server
[Service]
# The system's own, where it has one. It must be called by its whole path.
ExecStart=/bin/sh -c 'PATH=/usr/sbin:$$PATH; exec $$(command -v sshd) -D -f /etc/ssh/sshd_config'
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
export const SSH_CONFIG: string = `Host *
  BatchMode yes
  ConnectTimeout 10
  KexAlgorithms curve25519-sha256
  SendEnv ${UNSET_LIST_VARIABLE}
`;

/** The sudoers file. It preserves the `ETCDCTL_*` variables, so that `sudo etcdctl` finds its credentials. */
const SUDOERS = `Defaults env_keep += "ETCDCTL_* ${UNSET_LIST_VARIABLE} ${RUN_LABEL_VARIABLE}", secure_path="${SYSTEM_PATH}"
root ALL=(ALL:ALL) NOPASSWD: ALL
`;

const PASSWD_ENTRIES = `root:x:0:0:root:/root:/bin/bash
sshd:x:990:65534::/run/sshd:/usr/sbin/nologin
etcd:x:991:991::/var/lib/etcd:/usr/sbin/nologin
`;
const PAM_RULES = ["auth", "account", "password", "session"].map((kind) => `${kind} sufficient pam_permit.so\n`);

/** Creates a root file system in an empty folder. */
export async function populateDisk(disk: Disk, name: string, key: SshKey): Promise<void> {
  await createFolders(disk);
  await createLinks(disk);
  await writeConfiguration(disk);
  await writeIdentity(disk, name, key);
  await installSessionsUnit(disk);
  await installSystemBus(disk);
}

async function createFolders(disk: Disk): Promise<void> {
  for (const folder of FOLDERS_TO_CREATE) {
    await disk.makeFolder(folder);
  }
  await disk.makeFolder("/var/tmp", { mode: 0o1777 });
}

async function createLinks(disk: Disk): Promise<void> {
  for (const link of LINKS_TO_USR) {
    if (lstatSync(`/${link}`, { throwIfNoEntry: false })?.isSymbolicLink() === true) {
      await disk.symlink(readlinkSync(`/${link}`), `/${link}`);
    }
  }
  await disk.symlink("/run", "/var/run");

  for (const [target, units] of Object.entries(BOOT_UNITS_BY_TARGET)) {
    for (const unit of units) {
      await disk.symlink(`/lib/systemd/system/${unit}`, `/etc/systemd/system/${target}.wants/${unit}`);
    }
  }
  for (const generator of IDLE_GENERATORS) {
    await disk.symlink("/dev/null", `/etc/systemd/system-generators/${generator}`);
  }
}

/** Writes /etc/passwd or /etc/group: the given entries, and the host's other system accounts. */
async function writeAccounts(disk: Disk, file: string, entries: string): Promise<void> {
  const hostEntries = await readFile(file, "utf8");
  const systemEntries = hostEntries.split("\n").filter((entry) => {
    const [name = "", , id] = entry.split(":");
    return Number(id) < 1000 && !["root", "sshd", "etcd"].includes(name);
  });

  await disk.write(file, `${entries}${systemEntries.join("\n")}\n`);
}

async function writeConfiguration(disk: Disk): Promise<void> {
  await Promise.all([
    writeAccounts(disk, "/etc/passwd", PASSWD_ENTRIES),
    writeAccounts(disk, "/etc/group", "root:x:0:\netcd:x:991:\n"),
    disk.write("/etc/shadow", "root:*:19000:0:99999:7:::\n", 0o600),
    disk.write("/etc/sudoers", SUDOERS, 0o400),

    disk.write("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n"),
    disk.write("/etc/fstab", ""),
    disk.write("/etc/pam.d/other", PAM_RULES.join("")),

    disk.write("/etc/systemd/system/ssh.service", SSH_UNIT),
    disk.write("/etc/ssh/sshd_config", `${SSHD_CONFIG}SetEnv PATH=${SYSTEM_PATH}\n`),
    disk.write("/etc/ssh/ssh_config", SSH_CONFIG),
    disk.write("/root/.profile", ". ~/.bashrc\n"),
  ]);
}

/** Gives a new machine its name, its id, its name server and the run's SSH key. */
export async function writeIdentity(disk: Disk, name: string, key: SshKey): Promise<void> {
  await disk.makeFolder("/root/.ssh", { mode: 0o700 });

  await Promise.all([
    disk.write("/etc/hostname", `${name}\n`),
    disk.write("/etc/machine-id", `${crypto.randomUUID().replaceAll("-", "")}\n`),
    disk.write("/etc/resolv.conf", `nameserver ${BLOCKED_NAME_SERVER}\nsearch .\n`),

    disk.write("/etc/ssh/ssh_host_ed25519_key", key.secret, 0o600),
    disk.write("/etc/ssh/ssh_known_hosts", `* ${key.public}`),
    disk.write("/root/.ssh/id_ed25519", key.secret, 0o600),
    disk.write("/root/.ssh/authorized_keys", key.public, 0o600),
  ]);
}

/** Makes a disk's systemd label its services with the run's id, and keep every line that they log. */
export async function joinRun(disk: Disk, runId: string): Promise<void> {
  await disk.write(
    "/etc/systemd/system.conf.d/run.conf",
    `[Manager]\nDefaultEnvironment=${RUN_LABEL_VARIABLE}=${runId}\n`,
  );

  await disk.makeFolder("/var/log/journal");
  await disk.write("/etc/systemd/journald.conf.d/all.conf", "[Journal]\nStorage=persistent\nRateLimitIntervalSec=0\n");
}

/** Gives a machine that is off an empty /tmp, as Debian, Ubuntu and Fedora do at boot. */
export async function emptyTmp(disk: Disk): Promise<void> {
  await disk.remove("/tmp");
  await disk.makeFolder("/tmp", { mode: 0o1777 });
}
