/** What nodes in containers cannot do here. */
import { readFileSync } from "node:fs";
import { release } from "node:os";
import { gunzipSync } from "node:zlib";
import { PROGRAM } from "../../core/index.ts";
import { isOnSystemPath } from "../process/system-path.ts";
import type { AbsentCapability, Capability } from "../substrate.ts";

/** What is here. Tests replace it. */
export interface HasHere {
  readonly command: (command: string) => boolean;
  /** The kernel's configuration; null: nobody tells it. */
  readonly kernel: string | null;
}

/** Each with its reason. */
export function absentInContainers({ command: hasCommand, kernel }: HasHere = here()): readonly AbsentCapability[] {
  const missing = ["ip", "nsenter"].filter((command) => !hasCommand(command));
  return [
    ...(missing.length === 0
      ? []
      : [
          {
            capability: "network-faults" as const,
            reason: `there is no command ${missing.join(" and no ")} here; install iproute2 and util-linux`,
          },
        ]),
    {
      capability: "packet-delay",
      reason: "it would take the kernel's sch_netem, which is not everywhere, and nothing here uses it",
    },
    ...withoutKernel("packet-loss", "NETFILTER_XT_MATCH_STATISTIC", kernel),
    ...withoutKernel("bandwidth", "NET_SCH_TBF", kernel),
    {
      capability: "clock-faults",
      reason: "containers have the clock of this computer",
    },
    { capability: "same-addresses", reason: "each run has a network of its own, so that runs at once do not meet" },
    {
      capability: "ends-with-worker",
      reason: `containers outlive a worker that is killed; \`${PROGRAM} clean\` removes them`,
    },
    ...(hasCommand("perl") && hasCommand("nsenter")
      ? []
      : [
          {
            capability: "own-disks" as const,
            reason:
              "a disk could not be shown to a container and to the harness alike: there is no command perl or no nsenter here",
          },
        ]),
  ];
}

/** What is done with the commands of the node's image takes the kernel alone. */
function withoutKernel(capability: Capability, option: string, kernel: string | null): readonly AbsentCapability[] {
  if (kernel === null) return [{ capability, reason: `nobody tells here whether the kernel has ${option}` }];
  return isInKernel(option, kernel) ? [] : [{ capability, reason: `the kernel was built without ${option}` }];
}

function here(): HasHere {
  return { command: isOnSystemPath, kernel: kernelConfiguration() };
}

// What this computer's kernel was built with, as far as it tells (proc(5), /proc/config.gz) or as its package does.

/** The text of the kernel's configuration, `CONFIG_X=y` a line; null: nobody tells it here. */
function kernelConfiguration(): string | null {
  const places = [
    () => gunzipSync(readFileSync("/proc/config.gz")).toString(),
    () => readFileSync(`/boot/config-${release()}`, "utf8"),
  ];
  for (const read of places) {
    try {
      return read();
    } catch {
      // It is not there, or is not told.
    }
  }
  return null;
}

/** Whether an option is in it, built in or as a module. */
export function isInKernel(option: string, configuration: string): boolean {
  return new RegExp(`^CONFIG_${option}=[ym]$`, "m").test(configuration);
}
