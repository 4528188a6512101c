/** Adds what is particular to a machine and its run to the disk of an image. The image's own files stay as they are. */
import { RUN_LABEL_VARIABLE, shellQuote, tryOr } from "../../../core/index.ts";
import type { Disk } from "../disk/disk.ts";
import { SSH_CONFIG, writeIdentity, type SshKey } from "../namespaces/disk.ts";
import { HAS_VARIABLES_MARK, UNSET_LIST_VARIABLE, VARIABLES_FILE, variableScriptsOf } from "../shell-driver.ts";
import { installSessionsUnit } from "../shutdowns.ts";

/** The host's journalctl reads the journal, and before systemd 252 it does not know the compact format. */
const JOURNALD_DROP_IN = "[Service]\nEnvironment=SYSTEMD_JOURNAL_COMPACT=0\n";

/** An image may have these as symlinks into /run, or into /usr, which is mounted only at boot. */
const FILES_OF_IDENTITY = ["/etc/hostname", "/etc/hosts", "/etc/machine-id", "/etc/resolv.conf"];

/** Root's ~/.bashrc is the team's, so it only sources this file. */
const ROOT_VARIABLES_FILE = "/root/.drillbook-variables";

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
  const { ofOthers, ofRoot } = variableScriptsOf(environment, (variables) =>
    [
      `[ -z "\${${HAS_VARIABLES_MARK}-}" ] || return 0`,
      ...variables.map(([name, value]) => exportOf(name, value)),
      // After `su -`, the list is gone, and the step that has opened this shell does the unsetting.
      `[ -z "\${${UNSET_LIST_VARIABLE}+set}" ] || export ${HAS_VARIABLES_MARK}=1\n`,
    ].join("\n"),
  );
  await disk.write(ROOT_VARIABLES_FILE, ofRoot);
  await disk.write(VARIABLES_FILE, ofOthers);

  const keptBySudo = [...Object.keys(environment).filter(isPreset), UNSET_LIST_VARIABLE, RUN_LABEL_VARIABLE];
  await disk.write("/etc/sudoers.d/drillbook", `Defaults env_keep += "${keptBySudo.join(" ")}"\n`, 0o440);
}

/** A preset never replaces a value from the profile. */
function exportOf(name: string, value: string): string {
  const command = `export ${name}=${shellQuote(value)}`;
  if (!isPreset(name)) return command;

  return `case " \${${UNSET_LIST_VARIABLE}-} \${${name}+${name}} " in *" ${name} "*) ;; *) ${command} ;; esac`;
}

function isPreset(name: string): boolean {
  return name.startsWith("ETCDCTL_");
}
