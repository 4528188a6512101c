/** Queries each member, then binds the runbook's roles and records the recovery point from the answers alone (law 8). */
import { DrillError } from "../core/index.ts";
import type { MemberView } from "../ledger/index.ts";
import type { Subject } from "../runbook/index.ts";
import type { Cluster, RoleBinding } from "../system/index.ts";
import { bindRoles } from "./bind-roles.ts";
import { rolesOf } from "./course.ts";
import { recordRecoveryPoint } from "./recovery-point.ts";
import type { Stage } from "./stage.ts";
import { closeViewsOf, withHashes } from "./views.ts";

/** Binds the preparation's roles on the healthy cluster. */
export async function diagnoseForPreparation(stage: Stage): Promise<readonly RoleBinding[]> {
  const { drill, ledger, run } = stage;
  const views = await closeViewsOf(stage);
  ledger.record({ kind: "diagnosis", atMs: run.clock.nowMs(), part: "preparation", views });
  const bindings = drill.preparation === null ? [] : bindRoles(drill.preparation, views);
  for (const binding of bindings) {
    ledger.record({ kind: "role", atMs: run.clock.nowMs(), part: "preparation", ...binding });
  }
  return bindings;
}

/**
 * Queries every node, binds the roles and records the recovery point, without knowing the fault's targets.
 * @param prepared the roles that the preparation has bound; they stay.
 * @param options `findsOutItself`: a step of the runbook names the cluster, and no other role is bound before it has.
 */
export async function diagnose(
  stage: Stage,
  prepared: readonly RoleBinding[],
  { findsOutItself }: { readonly findsOutItself: boolean },
): Promise<Subject> {
  const { cluster, drill } = stage;
  const views = await look(stage, cluster);
  const name = drill.takenForIll ?? cluster.name;
  const subject = findsOutItself
    ? { cluster, bindings: prepared }
    : name === cluster.name
      ? bindThere(stage, prepared, { cluster, views, because: null })
      : await pointAt(stage, prepared, { name, because: "the operator takes it for the ill one" });
  if (subject === null)
    throw new DrillError("harness", "diagnosis", `there is no cluster ${name} to take for the ill one`);
  await recordRecoveryPoint(stage, views, subject.bindings);
  return subject;
}

/** Looks at the cluster of this name and binds the runbook's roles there; null when there is none. */
export async function pointAt(
  stage: Stage,
  prepared: readonly RoleBinding[],
  { name, because }: { readonly name: string; readonly because: string },
): Promise<Subject | null> {
  const cluster = [stage.cluster, stage.cluster.secondCluster].find((one) => one?.name === name) ?? null;
  if (cluster === null) return null;
  return bindThere(stage, prepared, { cluster, views: await look(stage, cluster), because });
}

/** Records each member's status and data hash. */
async function look({ ledger, run, settings }: Stage, cluster: Cluster): Promise<readonly MemberView[]> {
  const asked = { cluster, settings };
  const views = await withHashes(asked, await closeViewsOf(asked));
  ledger.record({ kind: "diagnosis", atMs: run.clock.nowMs(), part: "recovery", views });
  return views;
}

interface Seen {
  readonly cluster: Cluster;
  readonly views: readonly MemberView[];
  /** Why the runbook is about this cluster; null where there is no choice. */
  readonly because: string | null;
}

function bindThere(
  { drill, ledger, plan, run }: Stage,
  prepared: readonly RoleBinding[],
  { cluster, views, because }: Seen,
): Subject {
  const now = bindRoles(rolesOf(drill, plan.control), views, prepared);
  const moved = prepared.find(({ node, role }) => now.some((one) => one.role === role && (one.node ?? node) !== node));
  if (moved !== undefined) {
    const message = `the backup took ${moved.node} for ${moved.role}, but the leader has changed since. Run the drill again`;
    throw new DrillError("environment", "diagnosis", message);
  }
  const found = now.filter(({ role }) => prepared.every((one) => one.role !== role));
  const why = because === null ? "" : `, of the cluster ${cluster.name}: ${because}`;
  for (const one of found) {
    const binding = { ...one, because: one.because + why };
    ledger.record({ kind: "role", atMs: run.clock.nowMs(), part: "recovery", ...binding });
  }
  return { cluster, bindings: [...prepared, ...found] };
}
