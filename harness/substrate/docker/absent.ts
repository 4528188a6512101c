import { readFileSync } from "node:fs";
import { release } from "node:os";
import { gunzipSync } from "node:zlib";
import { PROGRAM } from "../../core/index.ts";
import { isOnSystemPath } from "../process/paths.ts";
import type { AbsentCapability, Capability } from "../substrate.ts";

/** Tests replace this. */
export interface HostFeatures {
  readonly command: (command: string) => boolean;
  /** The kernel configuration, or null if unavailable. */
  readonly kernel: string | null;
}

export function absentInContainers(
  { command: hasCommand, kernel }: HostFeatures = hostFeatures(),
): readonly AbsentCapability[] {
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

/** The image has the commands, so only kernel support matters. */
function withoutKernel(capability: Capability, option: string, kernel: string | null): readonly AbsentCapability[] {
  if (kernel === null) return [{ capability, reason: `nobody tells here whether the kernel has ${option}` }];
  return isInKernel(option, kernel) ? [] : [{ capability, reason: `the kernel was built without ${option}` }];
}

function hostFeatures(): HostFeatures {
  return { command: isOnSystemPath, kernel: kernelConfiguration() };
}

function kernelConfiguration(): string | null {
  const places = [
    () => gunzipSync(readFileSync("/proc/config.gz")).toString(),
    () => readFileSync(`/boot/config-${release()}`, "utf8"),
  ];
  for (const read of places) {
    try {
      return read();
    } catch {
      // Try the next location.
    }
  }
  return null;
}

export function isInKernel(option: string, configuration: string): boolean {
  return new RegExp(`^CONFIG_${option}=[ym]$`, "m").test(configuration);
}
