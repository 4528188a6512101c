/** Pauses or kills members, or their whole machines. */
import { z } from "zod";
import { defineFault } from "../../define-fault.ts";
import { outageDefaults } from "../../drill-defaults.ts";
import { FAULT_TYPES, faultType, TEMPORARY_SCHEMA, type Temporary } from "../../fault-type.ts";
import type { Fault, FaultPlatform, Targets } from "../../fault.ts";
import { outageSymptoms, processesGone, processesPaused } from "../../probes.ts";
import { killAll, setPower, signalAll, startAll } from "../../steps.ts";
import { effectOf, TARGETS_SCHEMA } from "../../targets.ts";
import { hitsWorkers } from "../../workers.ts";

export interface ProcessFaultOptions extends Temporary {
  readonly targets: Targets;
  /** Affects every process on the machine, instead of only the member. Default: false. */
  readonly machine?: boolean;
}

const OPTIONS = { targets: TARGETS_SCHEMA, temporary: TEMPORARY_SCHEMA, machine: z.boolean().optional() };

/** The checks of Kubernetes need every worker, and a runbook cannot switch one on. */
function canHitWorkers({ machine, temporary }: ProcessFaultOptions): boolean {
  return machine === true && Boolean(temporary);
}

/**
 * Pauses the members in `targets` (SIGSTOP) to simulate a hang. They resume when the fault ends.
 * @example
 * pause({ targets: "leader", temporary: { forMs: 10_000 } });
 */
export const pause = faultType(
  "pause",
  {
    requires: [],
    canHitWorkers,
    options: OPTIONS,
    disasters: [{ name: "member-hangs", title: "One member hangs", scope: "one-member", options: { targets: "one" } }],
  },
  (options: ProcessFaultOptions, platform) => {
    const { machine, targets, temporary = null } = options;
    if (machine === true) return freezeMachines(options, platform);

    return defineFault({
      id: "pause",
      effect: effectOf(targets, "processes paused (SIGSTOP)", temporary),
      targets,
      drillDefaults: outageDefaults(targets, platform),
      blastRadius: ({ nodes }) =>
        nodes.map(({ name, process }) => ({ node: name, effect: `pauses ${process} (SIGSTOP)` })),
      inject: async ({ nodes }) => signalAll(nodes, "SIGSTOP"),
      temporary,
      lift: async ({ nodes }) => signalAll(nodes, "SIGCONT"),
      symptoms: { "target-processes-are-paused": processesPaused, ...outageSymptoms(targets, platform) },
    });
  },
);

/**
 * Kills the members in `targets` and restarts them when the fault ends. SIGKILL leaves the page cache intact.
 * @example
 * kill({ targets: "leader" });
 */
export const kill = faultType(
  "kill",
  {
    requires: ["services"],
    canHitWorkers,
    options: OPTIONS,
    disasters: [
      {
        name: "member-killed",
        title: "One member is killed, and keeps its data",
        scope: "one-member",
        options: { targets: "one" },
      },
      {
        name: "member-off",
        title: "One machine is switched off, and stays off",
        scope: "one-member",
        options: { targets: "one", machine: true },
      },
      {
        name: "all-killed",
        title: "All members are killed, and keep their data",
        scope: "all-members",
        options: { targets: "all" },
      },
    ],
  },
  (options: ProcessFaultOptions, platform) => {
    const { machine, targets, temporary = null } = options;
    if (machine === true) return switchOffMachines(options, platform);

    return defineFault({
      id: "kill",
      effect: effectOf(targets, "processes killed (SIGKILL)", temporary),
      targets,
      drillDefaults: outageDefaults(targets, platform),
      blastRadius: ({ nodes }) => nodes.map(({ name, process }) => ({ node: name, effect: `kills ${process}` })),
      inject: async ({ nodes }) => killAll(nodes),
      temporary,
      lift: async ({ nodes }) => startAll(nodes),
      symptoms: { "target-processes-are-gone": processesGone, ...outageSymptoms(targets, platform) },
    });
  },
);

// The kubelet restarts a killed member at once, so on kind only the machine can be killed.
FAULT_TYPES.set("kill({ machine: true })", { requires: ["power"], disasters: () => [] });

function switchOffMachines({ targets, temporary = null }: ProcessFaultOptions, platform: FaultPlatform): Fault {
  const memberSymptoms = hitsWorkers(targets, platform) ? {} : { "target-processes-are-gone": processesGone };

  return defineFault({
    id: "machine-kill",
    effect: effectOf(targets, "machines switched off", temporary),
    requires: ["power"],
    noRestartReason: "the machines are off",
    targets,
    drillDefaults: outageDefaults(targets, platform),
    blastRadius: ({ nodes }) => nodes.map(({ name }) => ({ node: name, effect: "kills all its processes" })),
    inject: async ({ nodes }) => setPower(nodes, "off"),
    temporary,
    lift: async ({ nodes }) => setPower(nodes, "on"),
    symptoms: { ...memberSymptoms, ...outageSymptoms(targets, platform) },
  });
}

function freezeMachines({ targets, temporary = null }: ProcessFaultOptions, platform: FaultPlatform): Fault {
  return defineFault({
    id: "machine-pause",
    effect: effectOf(targets, "machines frozen", temporary),
    requires: ["power"],
    targets,
    drillDefaults: outageDefaults(targets, platform),
    blastRadius: ({ nodes }) => nodes.map(({ name }) => ({ node: name, effect: "freezes all its processes" })),
    inject: async ({ nodes }) => setPower(nodes, "paused"),
    temporary,
    lift: async ({ nodes }) => setPower(nodes, "on"),
    symptoms: outageSymptoms(targets, platform),
  });
}
