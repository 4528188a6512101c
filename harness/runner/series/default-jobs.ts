/** How many runs `rto` starts at once if `--jobs` is not given. */
import { readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { tryOr } from "../../core/index.ts";
import { DOCKER_ONLY } from "../../sandbox/machine/index.ts";
import type { DrillSummary } from "../load/read-scenarios.ts";
import type { RunOptions } from "../options.ts";

/** What limits the number of drills on a host. */
export interface HostCapacity {
  readonly cores: number;
  /** The limit for one user, which all of that user's test machines share. */
  readonly inotifyInstances: number;
}

/** With fewer cores, drills slow down each other's recoveries. */
const CORES_PER_RUN = 2;
/** Each machine's systemd opens about four. This is enough for six machines, and leaves some for the host. */
const INOTIFY_INSTANCES_PER_RUN = 32;

/** One run for every two cores, unless the runs would compete for more than the CPU. */
export function defaultJobs(
  { needs = [] }: Pick<DrillSummary, "needs">,
  options: Pick<RunOptions, "data" | "size" | "with">,
  { cores, inotifyInstances }: HostCapacity = capacityOfHost(),
): number {
  // One Kubernetes cluster fills a small host, and runs with `allowOutside` would share the servers outside.
  const needsWholeHost = needs.some((need) => need in DOCKER_ONLY) || options.with?.["snap"] !== undefined;
  // The disk decides how long a large restore takes, and more cores do not make it faster.
  const hasOwnData = options.data !== undefined || options.size !== undefined;
  if (needsWholeHost || hasOwnData) return 1;

  const jobs = Math.min(cores / CORES_PER_RUN, inotifyInstances / INOTIFY_INSTANCES_PER_RUN);
  return Math.max(1, Math.floor(jobs));
}

function capacityOfHost(): HostCapacity {
  const readLimit = (): number => Number(readFileSync("/proc/sys/fs/inotify/max_user_instances", "utf8"));
  return { cores: availableParallelism(), inotifyInstances: tryOr(readLimit, Infinity) };
}
