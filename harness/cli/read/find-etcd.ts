/** Finds the etcd against whose `--help` a runbook's subcommands and flags are checked. */
import { DrillError, messageOf } from "../../core/index.ts";
import { ownProgramsOf, pinnedVersions, type Platform } from "../../sandbox/cluster/index.ts";
import {
  defaultVersionOf,
  installedPrograms,
  refuseUnavailableVersion,
  resolvePrograms,
  type ResolvedProgram,
} from "../../sandbox/programs/index.ts";
import type { ReadContext } from "./command.ts";

/** Returns etcd and its tools for a drill's platform, or nothing if they are not installed. */
export type EtcdFinder = (platform: Platform | undefined) => Promise<readonly ResolvedProgram[]>;

/** With `--fail-on`, mistakes decide the exit code, which must not depend on what happens to be installed. */
export function etcdFinderFor({ command, terminal }: ReadContext): EtcdFinder {
  if (command.failOn === undefined) return findInstalledEtcd;

  // The progress goes to stderr, because stdout may be JSON or SARIF.
  return async (platform) => installEtcd(platform, (line) => void terminal.stderr.write(`${line}\n`));
}

/** Downloads and builds nothing. */
export async function findInstalledEtcd(platform: Platform | undefined): Promise<readonly ResolvedProgram[]> {
  return installedPrograms("etcd", pinnedEtcdVersion(platform));
}

/** Undefined if the platform takes the default version. */
export function pinnedEtcdVersion(platform: Platform | undefined): string | undefined {
  return platform && pinnedVersions(platform)["etcd"];
}

/** @throws DrillError `environment` if the platform asks for a version of etcd that its drill could not get. */
export async function refuseUnavailableEtcd(platform: Platform | undefined): Promise<void> {
  const version = pinnedEtcdVersion(platform);
  if (version !== undefined) await refuseUnavailableVersion("etcd", version);
}

/** Gets the same programs as the drill would. @throws DrillError `environment` if no source has them. */
async function installEtcd(
  platform: Platform | undefined,
  progress: (line: string) => void,
): Promise<readonly ResolvedProgram[]> {
  const ownEtcd = platform && ownProgramsOf(platform)["etcd"];
  // Without a version, any etcd on the PATH or from Debian would do, and those have other flags.
  const version = pinnedEtcdVersion(platform) ?? (ownEtcd ? undefined : defaultVersionOf("etcd"));

  try {
    return await resolvePrograms(["etcd", "etcdctl", "etcdutl"], {
      progress,
      versions: version === undefined ? {} : { etcd: version },
      own: ownEtcd && { etcd: ownEtcd },
    });
  } catch (cause) {
    if (!(cause instanceof DrillError) || cause.code !== "environment") throw cause;

    const message = `--fail-on cannot check the runbook's subcommands and flags without etcd.\n${messageOf(cause)}`;
    throw new DrillError("environment", "programs", message, { cause });
  }
}
