import type { CheckId, CheckSpec, StoreFeature, UnsupportedFeatures } from "../../../ledger/index.ts";
import { broken, skipped, type Check, type Checks, type DrillFacts, type RunKind, type CheckResult } from "../check.ts";
import { withoutPrematureFailure } from "../cut-off.ts";
import { applyExcuses } from "../outcome.ts";
import type { Evidence } from "../evidence.ts";
import { whySkippedForIntervention } from "../manual-intervention.ts";
import { AFTER_RECOVERY_CHECKS } from "./after-recovery.ts";
import { APPLICATION_CHECKS } from "./application.ts";
import { BACKUP_CHECKS } from "./backup.ts";
import { SECOND_CLUSTER_CHECKS } from "./second-cluster.ts";
import { CONSISTENCY_CHECKS } from "./consistency.ts";
import { CONTROL_CHECKS } from "./controls.ts";
import { DATA_CHECKS } from "./data.ts";
import { WORKLOAD_CHECKS } from "./deployed.ts";
import { PRECONDITION_CHECKS } from "./preconditions.ts";
import { KUBERNETES_CHECKS } from "./kubernetes.ts";
import { MEMBER_CHECKS } from "./members.ts";
import { NEW_MEMBER_CHECKS } from "./new-member.ts";
import { RESTART_CHECKS } from "./restart.ts";
import { RUNBOOK_CHECKS } from "./runbook.ts";
import { SERVICE_CHECKS } from "./service.ts";
import { TIME_CHECKS } from "./time.ts";
import { VOLUME_CHECKS } from "./volumes.ts";
import { WATCH_CHECKS } from "./watches.ts";

/**
 * All checks by id. To add one, put it in the file for its topic and add a bug for it to fixtures/suites/mutants. Then run
 * `npx vitest run invariants -u`, `npx vitest run judge/result -u` and `npm run generate-docs`: they regenerate
 * the list of ids and the documents.
 */
export const CHECKS: Checks = {
  ...PRECONDITION_CHECKS,
  ...BACKUP_CHECKS,
  ...RUNBOOK_CHECKS,
  ...CONTROL_CHECKS,
  ...SERVICE_CHECKS,
  ...KUBERNETES_CHECKS,
  ...WORKLOAD_CHECKS,
  ...VOLUME_CHECKS,
  ...APPLICATION_CHECKS,
  ...TIME_CHECKS,
  ...DATA_CHECKS,
  ...CONSISTENCY_CHECKS,
  ...MEMBER_CHECKS,
  ...RESTART_CHECKS,
  ...WATCH_CHECKS,
  ...AFTER_RECOVERY_CHECKS,
  ...NEW_MEMBER_CHECKS,
  ...SECOND_CLUSTER_CHECKS,
};

/** Lists the checks for a drill. A drill cannot opt out of a check that applies to it. */
export function checksOf(settings: DrillFacts): readonly CheckSpec[] {
  const checksFor = (runKind: RunKind): readonly CheckSpec[] =>
    Object.entries<Check>(CHECKS).flatMap(([id, check]) => {
      if (!(check.appliesTo ?? ["none"]).includes(runKind)) return [];
      const parameters = check.parameters === undefined ? {} : check.parameters(settings, checksFor);
      return parameters === null ? [] : [{ id, ...parameters } as CheckSpec];
    });
  return checksFor(settings.control);
}

/** Runs one check. Returns `skipped` if the store lacks a required feature, and `broken` for an unknown id. */
export function applyCheck(spec: CheckSpec, evidence: Evidence): CheckResult {
  if (!Object.hasOwn(CHECKS, spec.id)) return broken(`There is no check "${spec.id}" in this version.`);

  const check: Check = CHECKS[spec.id];
  if (check.needsOldCluster && evidence.spec.replacesCluster) {
    return skipped("This check applies only to the old cluster, which the fault deleted.");
  }

  const skipReason = whySkippedForIntervention(spec.id, evidence);
  if (skipReason !== undefined) return skipped(skipReason);

  const missingFeature = missingFeatureOfCheck(spec.id, evidence.unsupported);
  if (missingFeature !== null) {
    const { feature, reason } = missingFeature;
    return skipped(`Not evaluated, because the store does not support ${feature}: ${reason}`);
  }

  const result = check.judge(evidence, spec, { apply: applyCheck, checks: CHECKS });
  return applyExcuses(evidence, spec.id, withoutPrematureFailure(evidence, spec.id, result));
}

export function missingFeatureOfCheck(
  id: CheckId,
  unsupported: UnsupportedFeatures,
): { readonly feature: StoreFeature; readonly reason: string } | null {
  const feature = CHECKS[id].needs;
  const reason = feature && unsupported[feature];
  return feature === undefined || reason === undefined ? null : { feature, reason };
}
