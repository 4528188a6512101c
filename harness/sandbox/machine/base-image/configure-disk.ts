/** Adds what is particular to a machine and its run to the disk of an image. The image's own files stay as they are. */
import { RUN_LABEL_VARIABLE, tryOr } from "../../../core/index.ts";
import type { Disk } from "../disk/disk.ts";
import { SSH_CONFIG, writeIdentity, type SshKey } from "../namespaces/disk.ts";
import { ROOT_VARIABLES_FILE, UNSET_LIST_VARIABLE, writeVariables } from "../shell-driver.ts";
import { installSessionsUnit } from "../shutdowns.ts";

/** The host's journalctl reads the journal, and before systemd 252 it does not know the compact format. */
const JOURNALD_DROP_IN = "[Service]\nEnvironment=SYSTEMD_JOURNAL_COMPACT=0\n";

/** An image may have these as symlinks into /run, or into /usr, which is mounted only at boot. */
const FILES_OF_IDENTITY = ["/etc/hostname", "/etc/hosts", "/etc/machine-id", "/etc/resolv.conf"];

/** Makes a copy of the image into the disk of one machine. */
export async function configureBlankDisk(disk: Disk, name: string, key: SshKey): Promise<void> {
  for (const file of FILES_OF_IDENTITY) await disk.remove(file);
  await writeIdentity(disk, name, key);

  await disk.write("/etc/ssh/sshd_config.d/drillbook.conf", `AcceptEnv ${UNSET_LIST_VARIABLE}\n`);
  await disk.write("/etc/ssh/ssh_config.d/drillbook.conf", SSH_CONFIG);
  await disk.write("/etc/systemd/system/systemd-journald.service.d/drillbook.conf", JOURNALD_DROP_IN);
  await installSessionsUnit(disk);

  // The line comes first, because the file may return early in a shell that is not interactive.
  const bashrc = tryOr(() => disk.readText("/root/.bashrc"), "");
  await disk.write("/root/.bashrc", `. ${ROOT_VARIABLES_FILE}\n${bashrc}`);
}

/** Gives the machine's variables to shells that come through SSH. Of all `ETCDCTL_*`, sudo keeps only these. */
export async function writeImageVariables(disk: Disk, environment: Readonly<Record<string, string>>): Promise<void> {
  const forEtcdctl = Object.keys(environment).filter((name) => name.startsWith("ETCDCTL_"));
  const kept = [...forEtcdctl, UNSET_LIST_VARIABLE, RUN_LABEL_VARIABLE];

  await writeVariables(disk, environment, ROOT_VARIABLES_FILE);
  await disk.write("/etc/sudoers.d/drillbook", `Defaults env_keep += "${kept.join(" ")}"\n`, 0o440);
}
