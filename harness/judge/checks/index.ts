import type { CheckId, CheckPlan, StoreFeature, UnsupportedFeatures } from "../../ledger/index.ts";
import { broken, skipped, type Check, type Checks, type DrillSpec, type RunKind, type CheckResult } from "../check.ts";
import { applyBlameRules } from "../blame.ts";
import type { Evidence } from "../evidence.ts";
import { AFTER_RECOVERY } from "./after-recovery.ts";
import { SECOND_CLUSTER } from "./second-cluster.ts";
import { CONSISTENCY } from "./consistency.ts";
import { CONTROL_CHECKS } from "./controls.ts";
import { DATA } from "./data.ts";
import { PRECONDITIONS } from "./preconditions.ts";
import { MEMBERS } from "./members.ts";
import { RESTART } from "./restart.ts";
import { RUNBOOK } from "./runbook.ts";
import { SERVICE } from "./service.ts";
import { TIME } from "./time.ts";
import { WATCHES } from "./watches.ts";

/**
 * Add a new check to the file of its subject, and its planted bug to fixtures/mutants. Then run
 * `npx vitest run invariants -u`, `npx vitest run judge/result -u` and `node scripts/record.ts`: they regenerate
 * the list of ids and the documents.
 */
export const CHECKS: Checks = {
  ...PRECONDITIONS,
  ...RUNBOOK,
  ...CONTROL_CHECKS,
  ...SERVICE,
  ...TIME,
  ...DATA,
  ...CONSISTENCY,
  ...MEMBERS,
  ...RESTART,
  ...WATCHES,
  ...AFTER_RECOVERY,
  ...SECOND_CLUSTER,
};

/** Lists the checks for a drill. A drill cannot opt out of a check that applies to it. */
export function checksOf(settings: DrillSpec): readonly CheckPlan[] {
  const planChecks = (runKind: RunKind): readonly CheckPlan[] =>
    Object.entries<Check>(CHECKS).flatMap(([id, check]) => {
      if (!(check.appliesTo ?? ["none"]).includes(runKind)) return [];
      const parameters = check.parameters === undefined ? {} : check.parameters(settings, planChecks);
      return parameters === null ? [] : [{ id, ...parameters } as CheckPlan];
    });
  return planChecks(settings.control);
}

/** Runs one check. Returns `skipped` if the store lacks a required feature, and `broken` for an unknown id. */
export function applyCheck(plan: CheckPlan, evidence: Evidence): CheckResult {
  if (!Object.hasOwn(CHECKS, plan.id)) return broken(`There is no check "${plan.id}" in this version.`);
  const check: Check = CHECKS[plan.id];
  const missingFeature = unsupportedFor(plan.id, evidence.unsupported);
  return missingFeature === null
    ? applyBlameRules(evidence, check.judge(evidence, plan, { apply: applyCheck, checks: CHECKS }))
    : skipped(`Not judged, since the store does not support ${missingFeature.feature}: ${missingFeature.reason}`);
}

export function unsupportedFor(
  id: CheckId,
  unsupported: UnsupportedFeatures,
): { readonly feature: StoreFeature; readonly reason: string } | null {
  const feature = CHECKS[id].needs;
  const reason = feature && unsupported[feature];
  return feature === undefined || reason === undefined ? null : { feature, reason };
}
