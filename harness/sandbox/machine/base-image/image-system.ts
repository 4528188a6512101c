/**
 * Machines from a `baseImage`. Their /usr is an overlay on layers that nobody changes: the image's, Drillbook's programs,
 * and what an installer has added. Each machine gets a copy of everything else.
 */
import { existsSync } from "node:fs";
import { mkdir, readdir } from "node:fs/promises";
import { basename, join } from "node:path";
import type { FilledDisk, MachineSystem, NewMachine } from "../namespaces/machine-system.ts";
import { linkPrograms } from "../namespaces/programs.ts";
import { runOnHost, SYSTEM_PATH } from "../process/paths.ts";
import { programText } from "../program-text.ts";
import type { BaseImage } from "../substrate.ts";
import { configureBlankDisk, writeImageVariables } from "./configure-disk.ts";
import { savedDiskOf } from "./saved-disks.ts";

const READ_PROFILE = new URL("read-profile.sh", import.meta.url);

/** The host's path of a library folder may lie in a home folder, which the image closes to other users. */
const LIBRARIES_FOLDER = "/var/lib/.drillbook-programs";

/** Until the last of these has started, the machine refuses a login. */
const LOGIN_UNITS = ["basic.target", "systemd-user-sessions.service", "ssh.service", "sshd.service"];

/** @param savedFolder a folder that `saveDisks` wrote. */
export async function openImageSystem(image: BaseImage, workDir: string, savedFolder?: string): Promise<MachineSystem> {
  const imageLayer = join(workDir, "image");
  await linkUsr(image.folder, imageLayer);

  const findSavedDisk = (name: string): string | undefined => {
    const savedDisk = savedFolder && savedDiskOf(savedFolder, name);
    return savedDisk !== undefined && existsSync(savedDisk) ? savedDisk : undefined;
  };

  const fillDisk = async (machine: NewMachine): Promise<FilledDisk> => {
    const { disk, folders, isReplacement, key, name } = machine;

    // A runbook must install etcd on a replacement, as it would on a new server.
    const programs = isReplacement ? {} : machine.programs;
    const mountPointOf = (folder: string): string => join(LIBRARIES_FOLDER, basename(folder));
    const readOnlyFolders = await linkPrograms(join(folders.programs, "usr/local"), programs, mountPointOf);
    const usrLayers = [folders.programs, imageLayer];

    const savedDisk = isReplacement ? undefined : findSavedDisk(name);
    if (savedDisk === undefined) {
      await copyAllButUsr(image.folder, folders.disk);
      await configureBlankDisk(disk, name, key);
      return { programs, readOnlyFolders, usrLayers };
    }

    const savedLayer = join(folders.own, "saved");
    await copyAllButUsr(savedDisk, folders.disk);
    await linkUsr(savedDisk, savedLayer);
    return { programs, readOnlyFolders, usrLayers: [savedLayer, ...usrLayers] };
  };

  return {
    fillDisk,
    hasSavedDisk: (name) => findSavedDisk(name) !== undefined,
    hasWritableUsr: () => true,
    writeVariables: writeImageVariables,
    awaitedUnits: LOGIN_UNITS,
    loginPrefix: ["/bin/bash", "--norc", "-c", programText(READ_PROFILE), "read-profile", SYSTEM_PATH],
  };
}

async function copyAllButUsr(source: string, disk: string): Promise<void> {
  const names = (await readdir(source)).filter((name) => name !== "usr");
  const paths = names.map((name) => join(source, name));
  await runOnHost("cannot copy a disk", ["cp", "--archive", "--reflink=auto", `--target-directory=${disk}`, ...paths]);

  // systemd compares this folder's time with that of /etc/.updated, to find out whether the system was updated.
  await mkdir(join(disk, "usr"), { recursive: true });
  await runOnHost("cannot copy a disk", ["touch", `--reference=${join(source, "usr")}`, join(disk, "usr")]);
}

/**
 * Copies a root's /usr as hard links, with the overlay's marks for deleted files and replaced folders. With `--keep`, the
 * machines outlive the command that owns the source.
 */
async function linkUsr(root: string, layer: string): Promise<void> {
  await mkdir(layer);

  const command = ["cp", "--archive", "--link", "--preserve=xattr", join(root, "usr"), layer];
  await runOnHost("cannot link to a disk's files", command);
}
