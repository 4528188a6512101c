/** Queries each member, then binds the runbook's roles and records the recovery point from the answers alone (law 8). */
import { DrillError } from "../core/index.ts";
import type { MemberView, RecoveryPointEntry } from "../ledger/index.ts";
import type { Subject } from "../runbook/index.ts";
import type { Cluster, RoleBinder, RoleBinding } from "../system/index.ts";
import { WORKLOAD_PREFIX } from "../workload/index.ts";
import { rolesOf } from "./control-plan.ts";
import type { Stage } from "./stage.ts";
import { viewsWithStoredData, withHashes } from "./views.ts";

/** Binds the preparation's roles on the healthy cluster. */
export async function diagnoseForPreparation(stage: Stage): Promise<readonly RoleBinding[]> {
  const { drill, ledger, run } = stage;
  const views = await viewsWithStoredData(stage);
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
  const views = await withHashes(asked, await viewsWithStoredData(asked));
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

/**
 * Binds the roles that the preparation has not bound. Roles must follow from member state alone (law 8), so this binds twice
 * more: with renamed nodes, and in reverse order.
 * @throws DrillError `harness` if the results differ.
 */
export function bindRoles(
  bind: RoleBinder,
  views: readonly MemberView[],
  prepared: readonly RoleBinding[] = [],
): readonly RoleBinding[] {
  const bindings = bind(views, prepared);
  const pseudonyms = new Map(
    views
      .map(({ node }) => node)
      .sort()
      .map((node, index) => [node, pseudonym(index)]),
  );
  const underPseudonym = (one: RoleBinding): RoleBinding => ({
    ...one,
    node: one.node === null ? null : (pseudonyms.get(one.node) ?? one.node),
  });
  const renamed = bind(
    views.map((view) => ({ ...view, node: pseudonyms.get(view.node) ?? view.node })),
    prepared.map(underPseudonym),
  );
  const expected = bindings.map(underPseudonym);
  const reversed = bind(views.toReversed(), prepared);
  for (const [how, found, wanted] of [
    ["other names", renamed, expected],
    ["another order", reversed, bindings],
  ] as const) {
    if (sameRoles(found, wanted)) continue;
    throw new DrillError(
      "harness",
      "diagnosis",
      `the scenario's binder of roles knows more than what the members say: with ${how} of the nodes it finds ${words(found)}, and not ${words(wanted)}. Roles must follow from the views alone.`,
    );
  }
  return bindings;
}

/** Keeps the sort order and matches no real node. */
function pseudonym(index: number): string {
  return `node-under-another-name-${String(index).padStart(6, "0")}`;
}

function sameRoles(found: readonly RoleBinding[], wanted: readonly RoleBinding[]): boolean {
  return words(found) === words(wanted);
}

function words(bindings: readonly RoleBinding[]): string {
  return bindings.map(({ role, node }) => `${role}=${node ?? "nobody"}`).join(", ");
}

type PointSeen = Pick<RecoveryPointEntry, "revision" | "because"> & Partial<Pick<RecoveryPointEntry, "values">>;

/** The survivor is otherwise idle. */
const READ_SURVIVOR_TIMEOUT_MS = 5000;

/** Records the recovery point before the runbook starts. If it is unknown, no loss is accepted. */
async function recordRecoveryPoint(
  stage: Stage,
  views: readonly MemberView[],
  bindings: readonly RoleBinding[],
): Promise<void> {
  const seen = await seek(stage, { views, bindings });
  stage.ledger.record({ kind: "recovery-point", atMs: stage.run.clock.nowMs(), values: null, ...seen });
}

async function seek(
  stage: Stage,
  { views, bindings }: { readonly views: readonly MemberView[]; readonly bindings: readonly RoleBinding[] },
): Promise<PointSeen> {
  const { recoveryPoint, store } = stage.plan;
  switch (recoveryPoint.kind) {
    case "everything":
      // Without a revision nothing lies beyond it.
      return { revision: null, because: "no acknowledged write may be lost" };
    case "nothing":
      return { revision: "0", because: "the runbook promises to keep nothing of before" };
    case "backup":
      return { revision: null, because: "a backup must hold all that was acknowledged before it began" };
    case "survivor-commit":
      return store.unsupported.revisions === undefined
        ? survivorCommit(views, bindings)
        : survivorHolds(stage, bindings);
  }
}

/** The revision that the survivor serves from what it has committed and applied. */
function survivorCommit(views: readonly MemberView[], bindings: readonly RoleBinding[]): PointSeen {
  const survivor = bindings.find((binding) => binding.role === "survivor")?.node ?? null;
  const revision = views.find((view) => view.node === survivor)?.revision ?? null;
  const because =
    revision === null
      ? "no survivor told its revision"
      : `${survivor} had committed and applied up to this revision when it was diagnosed`;
  return { revision, because };
}

/** A write is within the recovery point if the survivor has it or a later value of its key. */
async function survivorHolds({ cluster, ledger, run }: Stage, bindings: readonly RoleBinding[]): Promise<PointSeen> {
  const node = bindings.find((binding) => binding.role === "survivor")?.node ?? null;
  if (node === null) return { revision: null, because: "no survivor was found" };
  const parts = cluster.held(node, { prefix: WORKLOAD_PREFIX, marker: null, timeoutMs: READ_SURVIVOR_TIMEOUT_MS });
  let keys = 0;
  for (;;) {
    const part = await parts.next();
    if (part.done !== true) {
      keys += part.value.length;
      ledger.record({ kind: "recovery-point-held", atMs: run.clock.nowMs(), node, items: part.value });
    } else if (part.value.complete) {
      return { revision: null, values: { node, keys }, because: `${node} itself held this when it was diagnosed` };
    } else return { revision: null, because: `what ${node} holds could not be read: ${part.value.reason}` };
  }
}
