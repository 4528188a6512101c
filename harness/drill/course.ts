import type { Fault } from "../fault/index.ts";
import { noFault } from "../fault/index.ts";
import type { ControlPlan } from "../ledger/index.ts";
import type { RoleBinder } from "../system/index.ts";
import type { Drill, DrillSettings } from "./drill.ts";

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
