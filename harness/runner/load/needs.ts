/** What a drill needs from the host. */
import { requiredCapabilities } from "../../sandbox/cluster/index.ts";
import { DrillError, unique } from "../../core/index.ts";
import type { Drill } from "../../drill/phases/index.ts";
import { DOCKER_ONLY, type AbsentCapability, type Capability } from "../../sandbox/machine/index.ts";
import { NeedsContainersError } from "./needs-containers-error.ts";

type NeedyDrill = Pick<Drill, "allowOutside" | "fault" | "needs" | "platform">;

/** Lists the capabilities that a drill, its fault and its cluster need. */
export function needsOf({ allowOutside, fault, needs, platform }: NeedyDrill): readonly Capability[] {
  const networkNeeds: readonly Capability[] = allowOutside ? ["outside-network"] : [];
  return unique([...(fault.needs ?? []), ...(needs ?? []), ...requiredCapabilities(platform), ...networkNeeds]);
}

export function needsDocker(needs: readonly string[]): boolean {
  return needs.some((need) => need in DOCKER_ONLY);
}

/** The packages that a drill needs in Drillbook's image. Machines in Docker or from a `baseImage` have an image of their own. */
export function runnerPackagesOf(drill: NeedyDrill): readonly string[] {
  const { baseImage, packages = [] } = drill.platform.site ?? {};
  return baseImage !== undefined || needsDocker(needsOf(drill)) ? [] : packages;
}

/**
 * Skips the drill if it needs a capability that is missing here (`unsupportedHere`).
 * @throws NeedsContainersError if Docker has the capability, i.e. it is not in `unsupportedInDocker`.
 * @throws DrillError `skipped` otherwise.
 */
export function skipUnlessCapable(
  drill: NeedyDrill,
  unsupportedHere: readonly AbsentCapability[],
  unsupportedInDocker: readonly AbsentCapability[] = unsupportedHere,
): void {
  const isNeeded = ({ capability }: AbsentCapability): boolean => needsOf(drill).includes(capability);
  const unmetNeeds = unsupportedHere.filter(isNeeded);
  if (unmetNeeds.length === 0) return;

  const reasons = unmetNeeds.map(({ capability, reason }) => `${capability} (${reason})`).join(", ");
  const SkipErrorClass = unsupportedInDocker.some(isNeeded) ? DrillError : NeedsContainersError;
  throw new SkipErrorClass("skipped", "prepare", `missing prerequisites: ${reasons}`);
}
