/** Runs commands and shells in a machine's namespaces. */
import { readlinkSync } from "node:fs";
import { RUN_LABEL_VARIABLE, spawnProgram } from "../../../core/index.ts";
import { confinePrefix } from "../confinement/confinement.ts";
import { sendSignal } from "../process/labelled-processes.ts";
import { SYSTEM_PATH } from "../process/paths.ts";
import { shellDriver } from "../shell-driver.ts";
import type { ShellConnection } from "../shell-session.ts";
import type { SessionOptions } from "../substrate.ts";
import { joinCgroupArguments } from "./group.ts";

/** The nsenter prefix that runs a command as root in the machine's namespaces. */
export function enterMachinePrefix(initPid: number): readonly [string, ...string[]] {
  return [...nsenterPrefix(initPid), "-m", "-u", "-i", "-n", "-p", "-w", "--"];
}

/** The nsenter prefix that runs a host program in the machine's network namespace. */
export function enterNetnsPrefix(initPid: number): readonly [string, ...string[]] {
  return [...nsenterPrefix(initPid), "-n", "--"];
}

function nsenterPrefix(initPid: number): readonly [string, ...string[]] {
  // nsenter fails if asked to enter the user namespace that it is already in, as happens with Docker.
  const isSameUserNamespace = readlinkSync("/proc/self/ns/user") === readlinkSync(`/proc/${initPid}/ns/user`);
  const userFlags = isSameUserNamespace ? [] : ["-U"];
  return ["nsenter", "--preserve-credentials", `--target=${initPid}`, ...userFlags];
}

export interface ShellTarget {
  readonly initPid: number;
  readonly confinementFolder: string;
  /** The cgroup for shell sessions. Default: the harness's own. */
  readonly group?: string;
}

/** The prefix that runs a program among the machine's sessions. */
function enterSessionsPrefix({ confinementFolder, group, initPid }: ShellTarget): readonly [string, ...string[]] {
  return ["bash", ...joinCgroupArguments(group), ...confinePrefix(confinementFolder), ...enterMachinePrefix(initPid)];
}

/** The prefix that runs a program as a shell of the machine would, with only the given environment. */
export function sessionPrefix(target: ShellTarget, environment: Readonly<Record<string, string>>): readonly string[] {
  const assignments = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  return [...enterSessionsPrefix(target), "env", "-i", ...assignments];
}

/**
 * Carries variables past the host's bash and nsenter under other names, so that a BASH_ENV or LD_PRELOAD cannot act on
 * the host. As arguments, their values would show in the process list.
 */
function carryVariables(environment: Readonly<Record<string, string>>): {
  readonly hostEnvironment: NodeJS.ProcessEnv;
  /** Makes the machine's `env` restore the names. */
  readonly envFlag: string;
} {
  const hostEnvironment: NodeJS.ProcessEnv = {
    PATH: SYSTEM_PATH,
    [RUN_LABEL_VARIABLE]: environment[RUN_LABEL_VARIABLE],
  };
  const assignments: string[] = [];

  for (const [name, value] of Object.entries(environment)) {
    const carrier = `DRILLBOOK_CARRIED_${assignments.length}`;
    hostEnvironment[carrier] = `${name}=${value}`;
    assignments.push(`"\${${carrier}}"`);
  }

  return { hostEnvironment, envFlag: `--split-string=-i ${assignments.join(" ")}` };
}

interface RootShellOptions extends SessionOptions {
  /** A command on the machine that starts the shell. Default: none. */
  readonly prefix?: readonly string[] | undefined;
}

/** Starts a root shell in its own process group, with only the given environment. */
export async function startRootShell(
  target: ShellTarget,
  environment: Readonly<Record<string, string>>,
  { folder = "/root", onStderr, prefix = [] }: RootShellOptions = {},
): Promise<ShellConnection> {
  const { envFlag, hostEnvironment } = carryVariables(environment);
  const bashCommand = [
    "env",
    `--chdir=${folder}`,
    envFlag,
    ...prefix,
    "bash",
    "--noprofile",
    "--norc",
    "-c",
    shellDriver(),
    "bash",
  ];
  const shell = await spawnProgram([...enterSessionsPrefix(target), ...bashCommand], {
    env: hostEnvironment,
    mergesStderr: onStderr === undefined,
    hasOwnSession: true,
    hasNormalPriority: true,
  });
  if (onStderr !== undefined) shell.stderr.on("data", onStderr);

  return {
    requests: shell.stdin,
    output: shell.stdout,
    stderr: onStderr && shell.stderr,
    ended: shell.exited.then(() => {}),
    kill: () => sendSignal(-shell.pid, "SIGKILL"),
  };
}
