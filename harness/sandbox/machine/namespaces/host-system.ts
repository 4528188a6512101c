/** Machines without a `baseImage`. They use the /usr of the host, or of their container, and have a small /etc of ours. */
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { writeVariables } from "../shell-driver.ts";
import { foldersInUsr, populateDisk } from "./disk.ts";
import type { FilledDisk, MachineSystem, NewMachine } from "./machine-system.ts";
import { configureHelpers, linkPrograms } from "./programs.ts";

/** The operating system of the default machines. */
export const HOST_SYSTEM: MachineSystem = {
  fillDisk,
  hasSavedDisk: () => false,
  hasWritableUsr: ({ files = [] }) => foldersInUsr(files).length > 0,
  writeVariables,
  awaitedUnits: [],
};

async function fillDisk(machine: NewMachine): Promise<FilledDisk> {
  const { dataDirs = [], disk, files = [], folders, key, name, programs } = machine;

  await mkdir(join(folders.local, "upper"));
  await populateDisk(disk, name, key);

  // Without root, the overlay could not copy these folders from the host.
  const ownUsrFolders = foldersInUsr(files);
  for (const folder of ownUsrFolders) await disk.makeFolder(folder);
  if (ownUsrFolders.length > 0) {
    await mkdir(join(folders.local, "usr-work"));
    await writeFile(join(folders.local, "own-usr"), `${ownUsrFolders.join("\n")}\n`);
  }

  // The host moves a member's data on the disk, which an overlay would not notice.
  if (dataDirs.some((directory) => directory.startsWith("/usr/local/"))) {
    await disk.makeFolder("/usr/local");
    await writeFile(join(folders.local, "usr-local-on-disk"), "");
  }

  const readOnlyFolders = await linkPrograms(folders.programs, programs, (folder) => folder);
  await configureHelpers(disk, Object.values(readOnlyFolders));
  return { programs, readOnlyFolders };
}
