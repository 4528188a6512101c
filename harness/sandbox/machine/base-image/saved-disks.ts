/** The folder in which one run leaves its machines' disks, so that later runs can boot from them. */
import { copyFile, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { folderDisk } from "../disk/open-disk.ts";
import { runOnHost } from "../process/paths.ts";

const ADDRESSES_FILE = "addresses.json";
const SSH_KEY_FILES = ["ssh-key", "ssh-key.pub"];

/** A machine that is off. */
interface StoppedMachine {
  readonly name: string;
  readonly address: string;
  readonly diskFolder: string;
}

/** The saved root of a machine. Its `usr` has only what differs from the image. */
export function savedDiskOf(folder: string, name: string): string {
  return join(folder, "machines", name);
}

/** Moves the machines' disks into a new folder, together with their addresses and the SSH key in `workDir`. */
export async function saveMachines(
  folder: string,
  machines: readonly StoppedMachine[],
  workDir: string,
): Promise<void> {
  await mkdir(join(folder, "machines"), { recursive: true, mode: 0o700 });

  const addresses = Object.fromEntries(machines.map(({ address, name }) => [name, address]));
  await writeFile(join(folder, ADDRESSES_FILE), JSON.stringify(addresses));
  for (const file of SSH_KEY_FILES) await copyFile(join(workDir, file), join(folder, file));

  for (const { diskFolder, name } of machines) {
    // A later run would take the lines of this journal for its own.
    await folderDisk(diskFolder).remove("/var/log/journal");
    await runOnHost(`cannot save the disk of ${name}`, ["mv", "--", diskFolder, savedDiskOf(folder, name)]);
  }
}

/** Puts the SSH key that the saved disks know into `workDir`. */
export async function restoreSshKey(folder: string, workDir: string): Promise<void> {
  for (const file of SSH_KEY_FILES) await copyFile(join(folder, file), join(workDir, file));
}

/** The addresses that the saved machines had, by name. Their files name these. */
export async function readSavedAddresses(folder: string): Promise<Readonly<Record<string, string>>> {
  return JSON.parse(await readFile(join(folder, ADDRESSES_FILE), "utf8")) as Record<string, string>;
}
