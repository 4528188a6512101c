/** How a control changes a drill: its fault, roles and waiting time. */
import { DrillError, formatMs, millisecondsOf } from "../core/index.ts";
import { noFault, type Fault } from "../fault/index.ts";
import type { ControlPlan } from "../ledger/index.ts";
import type { RoleBinder } from "../system/index.ts";
import { drillName, type Drill, type DrillSettings } from "./drill.ts";

/** A recovery of the same drill that was observed. */
export interface ObservedRecovery {
  readonly runId: string;
  /** Upper bound of the recovery time. */
  readonly highMs: number;
}

/**
 * Plans a control. To show that the cluster does not recover, it waits for the longest observed recovery time, or else the RTO.
 * @throws DrillError `usage` if the control does not apply.
 */
export function controlPlan(drill: Drill, kind: ControlPlan["kind"], observed: ObservedRecovery | null): ControlPlan {
  const because = whyNotRun(drill, kind);
  if (because !== null) {
    throw new DrillError(
      "usage",
      "control",
      `The control ${kind} is not applicable to ${drillName(drill)}: ${because}.`,
    );
  }
  if (kind !== "no-recovery" && kind !== "restart-only") return { kind };
  const rtoMs = millisecondsOf(drill.objectives.rto);
  return observed === null
    ? {
        kind,
        waitMs: rtoMs,
        waitBecause: `no recovery of this drill was found, and the objective allows ${formatMs(rtoMs)}`,
      }
    : {
        kind,
        waitMs: observed.highMs,
        waitBecause: `in ${observed.runId} the recovery took up to ${formatMs(observed.highMs, "up")}`,
      };
}

/** Why a control does not apply to this drill, or null. */
export function whyNotRun(drill: Drill, kind: ControlPlan["kind"]): string | null {
  const { recoveryOnly, selfHealing } = drill.controls;
  if (drill.runbook === null && kind === "no-recovery")
    return "nobody acts in the drill itself, so that it is this control";
  if (kind === "recovery-only" && recoveryOnly.kind === "not-applicable") return recoveryOnly.because;
  if (kind === "restart-only" && drill.fault.nothingToStart !== undefined)
    return `${drill.fault.nothingToStart}, so that it is the control no-recovery`;
  if (kind === "restart-only" && selfHealing !== null) return `the fault heals by itself: ${selfHealing}`;
  return null;
}

/** The fault that is injected. */
export function faultOf(drill: Drill, control: ControlPlan): Fault {
  return control.kind === "no-fault" || control.kind === "recovery-only" ? noFault : drill.fault;
}

/** How the runbook's roles are bound. */
export function rolesOf(drill: Drill, control: ControlPlan): RoleBinder {
  const { recoveryOnly } = drill.controls;
  if (control.kind !== "recovery-only" || recoveryOnly.kind === "not-applicable") return drill.roles;
  return recoveryOnly.roles ?? drill.roles;
}

/** The convergence timeout. A control that must not recover waits for the observed recovery time plus one hold. */
export function convergeWithinMs(settings: DrillSettings, control: ControlPlan): number {
  if (!("waitMs" in control)) return settings.convergeWithinMs;
  return Math.max(settings.convergeWithinMs, control.waitMs + settings.holdForMs);
}
