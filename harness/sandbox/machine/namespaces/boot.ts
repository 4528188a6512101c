/** Boots systemd in new mount, PID, network, UTS and user namespaces, so its root user cannot affect the host. */
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { DrillError, RUN_LABEL_VARIABLE, spawnProgram, tryOr } from "../../../core/index.ts";
import { confinePrefix, hideHostPrefix } from "../confinement/confinement.ts";
import type { EngineAddress } from "../containers/engine.ts";
import { folderDisk, openDisk } from "../disk/open-disk.ts";
import { processRoot } from "../disk/resolve.ts";
import { childrenOf, identityOf, isAlive } from "../process/labelled-processes.ts";
import { SYSTEM_PATH } from "../process/paths.ts";
import { programText } from "../program-text.ts";
import { joinCgroupArguments } from "./group.ts";

export interface BootOptions {
  readonly name: string;
  readonly runId: string;
  readonly confinementFolder: string;
  /** Absolute path of the machine's root folder on the host (disk.ts). */
  readonly diskFolder: string;
  /** The host folder to mount at /usr/local. The machine's changes to it go to an overlay in the folder `local`. */
  readonly programs: string;
  readonly local: string;
  /** For a machine from an image: the folders whose `usr` lies below its own, topmost first. They take the place of `programs`. */
  readonly usrLayers?: readonly string[] | undefined;
  /** Folders of the host, such as those with shared libraries, by their mount point. */
  readonly readOnlyFolders: Readonly<Record<string, string>>;
  /** Directories of the machine that become mount points. */
  readonly mounts: readonly string[];
  /** The machine's cgroup. */
  readonly group: string;
  /** A command prefix that enters the container whose /usr the machine uses. Default: none, for the host's /usr. */
  readonly prefix?: readonly string[];
  /** Grants host root privileges, which a nested Docker engine needs. Default: false. */
  readonly isPrivileged?: boolean;
  /** Connects the machine to the network. Called with the pid of its init process, before any program runs. */
  readonly attach: (initPid: number) => Promise<void>;
}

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
 * @returns boot.sh's arguments for the mount points and the read-only folders.
 */
async function prepareMountPoints({
  diskFolder,
  mounts,
  name,
  readOnlyFolders,
}: BootOptions): Promise<readonly string[]> {
  const disk = folderDisk(diskFolder);
  const link = SYSTEM_MOUNT_POINTS.find((path) => disk.realPath(path) !== path);
  if (link !== undefined) {
    throw new DrillError("environment", "provision", `the machine ${name} could not be booted: ${link} is a link`);
  }

  for (const folder of [...mounts, ...Object.keys(readOnlyFolders)]) await disk.makeFolder(folder);

  const mountPoints = mounts.map((folder) => disk.realPath(folder)).toSorted();
  const readOnlyMounts = Object.entries(readOnlyFolders).flatMap(([path, folder]) => [folder, disk.realPath(path)]);
  return [...mountPoints, "--", ...readOnlyMounts];
}

/** The command that runs boot.sh and then start-systemd.pl, as PID 1 of a new namespace. */
function bootCommand(options: BootOptions, mounts: readonly string[]): readonly string[] {
  const { confinementFolder, diskFolder, isPrivileged = false, local, name, prefix = [], programs, runId } = options;
  const unshare = ["unshare", "--cgroup", "--mount-proc", "--pid", "--propagation=private", "--fork", "--kill-child"];

  // Pass --norc, because with a socket as stdin bash assumes an ssh session and reads ~/.bashrc.
  const mount = ["bash", "--norc", "-c", programText(new URL("boot.sh", import.meta.url)), "boot"];
  const usrLayers = options.usrLayers?.map((layer) => `${layer}/usr`).join(":") ?? "";
  const mountArgs = [diskFolder, programs, local, String(isPrivileged), usrLayers, ...mounts];

  const hideHost = isPrivileged ? hideHostPrefix() : [];
  const start = ["perl", "-e", programText(new URL("start-systemd.pl", import.meta.url))];
  const startArgs = [process.arch, name, `${RUN_LABEL_VARIABLE}=${runId}`, String(isPrivileged)];

  const enter = [...confinePrefix(confinementFolder), ...prefix, ...unshare];
  return [...enter, ...mount, ...mountArgs, "--", ...hideHost, ...start, ...startArgs];
}

/** Boots a machine. @throws DrillError `environment` if a mount or namespace cannot be created. */
export async function bootMachine(options: BootOptions): Promise<BootedMachine> {
  const { attach, group, name, runId } = options;
  const mounts = await prepareMountPoints(options);

  const child = await spawnProgram(["bash", ...joinCgroupArguments(group), ...bootCommand(options, mounts)], {
    env: { PATH: SYSTEM_PATH, [RUN_LABEL_VARIABLE]: runId },
    hasNormalPriority: true,
  });
  const errorOutput = text(child.stderr);
  const ended = Promise.all([child.exited, errorOutput]).then(() => {});
  const bootError = async (): Promise<DrillError> => {
    const stderr = await errorOutput;
    return new DrillError("environment", "provision", `the machine ${name} could not be booted: ${stderr.trim()}`);
  };

  const isUp = await Promise.race([once(child.stdout, "data").then(() => true), ended.then(() => false)]);
  const [initPid] = childrenOf(child.pid);
  if (!isUp || initPid === undefined) throw await bootError();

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
  while (!tryOr(() => runningDisk.exists("/run/systemd/private"), false)) {
    if (identityOf(initPid) === null) throw await bootError();
    await delay(POLL_INTERVAL_MS);
  }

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
