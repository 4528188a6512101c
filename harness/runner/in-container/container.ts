/** Starts a program of this package in the image, beside the user's engine. */
// Not execa: with `--keep`, this process must let go of a container that goes on.
import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { realpathSync } from "node:fs";
import { extname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { PROGRAM } from "../../core/index.ts";
import { engineEnvironment, runDocker } from "../../sandbox/machine/index.ts";
import { DEFAULT_SOCKET, type ImageEngine } from "./engine.ts";
import { bindFlag, mountsFor, requestedMounts } from "./mounts.ts";
import { passedVariables } from "./variables.ts";

const PACKAGE_DIR = resolve(fileURLToPath(new URL("../../..", import.meta.url)));

/** The harness reaches the engine's containers through /proc, nsenter and their addresses. */
const HOST_FLAGS = ["--privileged", "--pid=host", "--network=host", "--cgroupns=host"];

/** The engine must keep no log, because a shell's output passes here unfiltered. */
const STREAM_FLAGS = ["--interactive", "--sig-proxy=false", "--log-driver=none"];

/** /tmp may be the user's. This folder goes with the container, and so does any copy of a backup in it. */
const TEMP_DIR = "/drillbook-tmp";

export interface ReadyImage {
  readonly engine: ImageEngine;
  readonly name: string;
}

interface ContainerOptions {
  /** A file of this folder. It must end by itself once its stdin is closed. */
  readonly program: "task-worker" | "shell-worker";
  readonly args?: readonly string[];
  readonly cwd?: string;
  /** Absolute paths that the program needs. */
  readonly paths?: readonly string[];
}

/** Returns the process of `docker run`. It is out of reach of Ctrl-C. */
export async function startContainer(
  { engine, name }: ReadyImage,
  { args = [], cwd = "/", paths = [], program }: ContainerOptions,
): Promise<ChildProcessWithoutNullStreams> {
  const mounts = mountsFor([PACKAGE_DIR, cwd, ...paths, ...requestedMounts(process.cwd())]);
  const file = fileURLToPath(new URL(`${program}${extname(import.meta.url)}`, import.meta.url));
  const variables = passedVariables();

  const flags = [
    "--rm",
    "--init",
    "--pull=never",
    "--entrypoint=node",
    `--workdir=${cwd}`,
    ...HOST_FLAGS,
    ...STREAM_FLAGS,
    ...mounts.map((path) => bindFlag(realpathSync(path), path)),
    bindFlag(engine.socket, DEFAULT_SOCKET),
    // Without their values, which `ps` would show.
    ...Object.keys(variables).map((variable) => `--env=${variable}`),
    `--env=DRILLBOOK_COMMAND=${PROGRAM}`,
    // With the host's processes, init is not PID 1.
    "--env=TINI_SUBREAPER=1",
    ...(await storageFlags(engine)),
  ];

  const env = { ...process.env, ...variables, ...engineEnvironment(engine) };
  return spawn(engine.client, ["run", ...flags, name, file, ...args], { env, detached: true });
}

/** Each user's cache and state are in a volume. It is mounted where the engine has it, so that both mean the same paths. */
async function storageFlags(engine: ImageEngine): Promise<readonly string[]> {
  const volume = await runDocker(engine, ["volume", "create", `drillbook-${process.getuid?.()}`]);
  const folder = await runDocker(engine, ["volume", "inspect", "--format={{.Mountpoint}}", volume]);

  return [
    `--volume=${volume}:${folder}`,
    `--env=HOME=${folder}`,
    `--env=XDG_CACHE_HOME=${join(folder, "cache")}`,
    `--env=XDG_STATE_HOME=${join(folder, "state")}`,
    `--env=NODE_COMPILE_CACHE=${join(folder, "node")}`,
    `--env=GOCACHE=${join(folder, "go/build")}`,
    `--volume=${TEMP_DIR}`,
    `--env=TMPDIR=${TEMP_DIR}`,
  ];
}
