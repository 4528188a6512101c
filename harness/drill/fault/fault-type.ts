/** Turns a fault's factory into a public function, which validates its options and knows where the fault fits. */
import { z } from "zod";
import {
  featuresOf,
  PLATFORM_FEATURES,
  workerNamesOf,
  type Platform,
  type PlatformFeature,
} from "../../sandbox/cluster/index.ts";
import { badInput, parseInput, type OptionSchemas } from "../../core/index.ts";
import type { Fault, FaultPlatform, Targets } from "./fault.ts";
import { extentOf, leavesQuorum, refersToLeader } from "./targets.ts";
import { checkWorkerTargets, hitsWorkers } from "./workers.ts";

/** A typical use of a fault, which `init` offers. */
interface Disaster {
  /** The value of `init --fault`. Faults that fit different platforms may share it. */
  readonly name: string;
  /** The title of its drill. */
  readonly title: string;
  /** The fault's argument. */
  readonly options?: unknown;
  /** What it hits. `init` groups its menu by this. */
  readonly scope: "one-member" | "majority" | "all-members" | "kubernetes";
  /** Names a fault whose disaster a user could not tell from this one. Where that fault fits, this one is not offered. */
  readonly resembles?: string;
  /** Set if it hits one member, and also works in a cluster that has no others. */
  readonly fitsSingleMember?: boolean;
  /** Set if no backup on a member's machine survives it. */
  readonly destroysBackups?: boolean;
  /** Set if etcd's default quota is too large for it. */
  readonly needsSmallQuota?: boolean;
  /** Set if the recovery signs certificates. */
  readonly needsAuthorityKey?: boolean;
  /** Offers it only if the site has a `baseImage` (true), or only if it has none (false). Default: on any site. */
  readonly onBaseImage?: boolean;
  /** Set if only an `application` can show what it has destroyed. */
  readonly needsApplication?: boolean;
}

/** A disaster with its fault. */
export interface OfferedDisaster extends Disaster {
  readonly fault: Fault;
}

interface FaultType {
  readonly requires: readonly PlatformFeature[];
  readonly disasters: () => readonly OfferedDisaster[];
}

/** The built-in faults, by the name under which each is suggested. */
export const FAULT_TYPES: Map<string, FaultType> = new Map();

/** The option `temporary` of a fault that can end by itself. */
export interface Temporary {
  /** Ends the fault after this many milliseconds. Default: it never ends. */
  readonly temporary?: { readonly forMs: number } | null;
}
export const TEMPORARY_SCHEMA = z.strictObject({ forMs: z.number().positive() }).nullish();

/** The platform that a fault assumes until a drill gives it one. */
const THREE_SERVICES: FaultPlatform = {
  features: ["services", "machines"],
  memberNames: ["n1", "n2", "n3"],
  workerNames: [],
};

interface FaultTypeSpec<Options> {
  readonly requires: readonly PlatformFeature[];
  readonly options: OptionSchemas<Options>;
  readonly disasters: readonly Disaster[];
  /** Whether `targets` may name workers, with these options. Default: no. */
  readonly canHitWorkers?: (options: Options) => boolean;
}

/** Registers a built-in fault. `create` runs again once a drill gives the fault its platform. */
export function faultType<Options extends object | void = void>(
  name: string,
  { canHitWorkers, disasters, requires, options: shape }: FaultTypeSpec<Options>,
  create: (options: Options, platform: FaultPlatform) => Fault,
): (options: Options) => Fault {
  const factory = (options: Options): Fault => {
    const parsed: Record<string, unknown> = parseInput(name, z.strictObject(shape), options ?? {});
    const targets = (parsed["targets"] ?? parsed["survivor"]) as Targets | undefined;
    const nodes = typeof targets === "object" ? targets.nodes : [];

    const on = (platform: FaultPlatform): Fault => {
      if (hitsWorkers(targets, platform)) {
        checkWorkerTargets({ name, nodes, canHitWorkers: canHitWorkers?.(options) ?? false }, platform);
      }

      const fault = {
        name,
        nodes,
        requires,
        dependsOnLeader: refersToLeader(targets),
        sparesQuorum: "targets" in parsed && targets !== undefined && leavesQuorum(targets, platform),
        ...("targets" in parsed && targets !== undefined && { extent: extentOf(targets, platform) }),
        ...create(options, platform),
        on,
      };
      return targets === "one" ? { ...fault, choosesAnyMember: true } : fault;
    };

    return on(THREE_SERVICES);
  };

  FAULT_TYPES.set(name, {
    requires,
    disasters: () => disasters.map((disaster) => ({ ...disaster, fault: factory(disaster.options as Options) })),
  });
  return factory;
}

/** The disasters of all loaded faults that fit the platform, by name. */
export function disastersOf(platform: Platform): readonly OfferedDisaster[] {
  const features = featuresOf(platform);
  const hasBaseImage = platform.site?.baseImage !== undefined;

  return [...FAULT_TYPES.values()]
    .flatMap((type) => type.disasters())
    .filter(({ onBaseImage = hasBaseImage }) => onBaseImage === hasBaseImage)
    .filter(({ fault: { requires = [] } }) => requires.every((feature) => features.includes(feature)))
    .toSorted((a, b) => a.name.localeCompare(b.name, "en"));
}

/** Adapts a fault to a platform. @throws DrillError `usage` if it does not fit, with the faults that do. */
export function fitFault(fault: Fault, platform: Platform): Fault {
  const features = featuresOf(platform);
  const lacks = (requires: readonly PlatformFeature[]): PlatformFeature[] =>
    requires.filter((feature) => !features.includes(feature));
  const missing = lacks(fault.requires ?? []).map((feature) => PLATFORM_FEATURES[feature]);
  if (missing.length === 0) {
    return fault.on?.({ features, memberNames: platform.members, workerNames: workerNamesOf(platform) }) ?? fault;
  }

  const fitting = [...FAULT_TYPES]
    .filter(([, { requires }]) => lacks(requires).length === 0)
    .map(([typeName]) => typeName)
    .sort();

  const name = fault.name ?? fault.id;
  const problem = `${name} needs ${missing.join(" and ")}, which this ${platform.name} platform lacks`;
  if (fault.restrictingOption !== undefined && fitting.includes(name)) {
    throw badInput(`defineDrill: fault: the option "${fault.restrictingOption}" of ${problem}. Remove that option.`);
  }

  throw badInput(`defineDrill: fault: ${problem}. The platform supports these faults: ${fitting.join(", ")}.`);
}
