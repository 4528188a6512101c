/** What differs between a machine on the host's /usr and a machine from an image: how it gets its operating system. */
import type { Disk } from "../disk/disk.ts";
import type { MachineOptions } from "../substrate.ts";
import type { BootOptions } from "./boot.ts";
import type { SshKey } from "./disk.ts";

/** The folders of one machine on the host. */
export interface MachineFolders {
  /** Holds the other three, and is removed with the machine. */
  readonly own: string;
  /** The machine's root. */
  readonly disk: string;
  /** For the programs that Drillbook gives it. */
  readonly programs: string;
  /** For the boot script. */
  readonly local: string;
}

/** The machine whose disk a `MachineSystem` fills. */
export interface NewMachine extends Pick<MachineOptions, "dataDirs" | "files" | "name" | "programs"> {
  readonly folders: MachineFolders;
  readonly disk: Disk;
  readonly key: SshKey;
  /** Whether it takes the place of a deleted machine. */
  readonly isReplacement: boolean;
}

/** What a machine needs to boot from a disk that a `MachineSystem` has filled. */
export interface FilledDisk extends Pick<BootOptions, "readOnlyFolders" | "usrLayers"> {
  /** Those of the machine's programs that it has got. */
  readonly programs: MachineOptions["programs"];
}

/** A source of operating systems for a run's machines. */
export interface MachineSystem {
  fillDisk(machine: NewMachine): Promise<FilledDisk>;
  /** Whether a machine's first disk is one that an earlier run saved. */
  hasSavedDisk(name: string): boolean;
  /** Whether a machine with these options can write below /usr, outside /usr/local. */
  hasWritableUsr(options: MachineOptions): boolean;
  /** Gives these variables to shells that come through SSH. */
  writeVariables(disk: Disk, environment: Readonly<Record<string, string>>): Promise<void>;
  /** The units that must have started before the machine is of use. */
  readonly awaitedUnits: readonly string[];
  /** See `MachineDriver.loginPrefix`. */
  readonly loginPrefix?: readonly string[];
}
