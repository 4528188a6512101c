/** Decides from member status which node plays each runbook role (e.g. `survivor`). */
import { DrillError, hostNameOf } from "../../core/index.ts";
import type { MemberStatus } from "../../ledger/index.ts";
import { statusesOf } from "../observe/context.ts";
import { variablesOf, type Target } from "../../runbook/index.ts";
import { variablePrefix, type ClusterNode, type RoleBinder, type RoleBinding } from "../../sandbox/store/index.ts";
import { roleBinderOf } from "./spec.ts";
import { findRecoveryPoint } from "./recovery-point.ts";
import type { PhaseContext } from "./stage.ts";

type Roles = readonly RoleBinding[];
type Statuses = readonly MemberStatus[];

/** Picks a node for each role (machine name in the runbook) of the steps that run before the fault, e.g. a backup. */
export async function bindPreparationRoles(ctx: PhaseContext): Promise<Roles> {
  const { drill, ledger, run } = ctx;
  const statuses = await statusesOf(ctx, { includeStoredLog: true });
  ledger.record({ kind: "diagnosis", atMs: run.clock.nowMs(), part: "preparation", statuses });

  const bindings = drill.preparation === null ? [] : bindRoles(drill.preparation, statuses);
  for (const binding of bindings) {
    ledger.record({ kind: "role", atMs: run.clock.nowMs(), part: "preparation", ...binding });
  }
  return bindings;
}

/**
 * From node status alone, picks a node for each runbook role (e.g. `survivor`) and records which writes must be kept.
 * @param prepared the roles already assigned before the fault.
 * @param runbookSelectsCluster true if a step selects the cluster. The roles are then assigned after that step.
 */
export async function bindRecoveryRoles(
  ctx: PhaseContext,
  prepared: Roles,
  runbookSelectsCluster: boolean,
): Promise<Target> {
  const { cluster, drill, ledger, run } = ctx;
  const statuses = await recordStatuses(ctx);

  const name = drill.suspectedCluster ?? cluster.name;
  let target: Target | null;
  if (runbookSelectsCluster) target = { cluster, bindings: prepared };
  else if (name === cluster.name) target = recordRoles(ctx, prepared, statuses, "");
  else target = await selectCluster(ctx, prepared, name, "the operator believes it is the broken one");
  if (target === null) throw new DrillError("harness", "diagnosis", `suspectedCluster: there is no cluster ${name}`);

  const recoveryPoint = await findRecoveryPoint(ctx, statuses, target.bindings);
  ledger.record({ kind: "recovery-point", atMs: run.clock.nowMs(), revision: null, values: null, ...recoveryPoint });
  return target;
}

/** Queries the cluster `name` and picks its node for each runbook role (e.g. `survivor`). Null for an unknown name. */
export async function selectCluster(
  ctx: PhaseContext,
  prepared: Roles,
  name: string,
  why: string,
): Promise<Target | null> {
  const cluster = [ctx.cluster, ctx.cluster.secondCluster].find((item) => item?.name === name);
  if (!cluster) return null;
  const clusterCtx = { ...ctx, cluster };
  return recordRoles(clusterCtx, prepared, await recordStatuses(clusterCtx), `, of the cluster ${name}: ${why}`);
}

/** Records each member's status, with its data hash at the lowest reported revision to detect divergence. */
async function recordStatuses(ctx: PhaseContext): Promise<Statuses> {
  const { cluster, ledger, run, settings } = ctx;
  let statuses = await statusesOf(ctx, { includeStoredLog: true });

  const [minRev] = statuses.flatMap(({ revision }) => revision ?? []).sort((a, b) => Number(BigInt(a) - BigInt(b)));
  if (minRev !== undefined) {
    const options = { timeoutMs: settings.clusterProbeTimeoutMs, hashAtRevision: minRev };
    statuses = await Promise.all(
      statuses.map(async (status) => (status.answered ? cluster.status(status.node, options) : status)),
    );
  }

  ledger.record({ kind: "diagnosis", atMs: run.clock.nowMs(), part: "recovery", statuses });
  return statuses;
}

/** Picks and records a node for each runbook role (e.g. `survivor`). `why` is appended to each recorded reason. */
function recordRoles(
  { cluster, drill, ledger, spec, run }: PhaseContext,
  prepared: Roles,
  statuses: Statuses,
  why: string,
): Target {
  const spares = cluster.nodes.filter(({ initialRole }) => initialRole === "spare").map(({ name }) => name);
  const candidates = withoutIdleSpares(statuses, spares, prepared);
  const assignedRoles = bindRoles(roleBinderOf(drill, spec.control), candidates, prepared);
  const reassignedRole = prepared.find(({ node, role }) =>
    assignedRoles.some((binding) => binding.role === role && (binding.node ?? node) !== node),
  );
  if (reassignedRole !== undefined) {
    const host = hostNameOf(run, reassignedRole.node ?? "");
    const message = `the backup steps used ${host} as ${reassignedRole.role}, but the leader has changed since. Run the drill again`;
    throw new DrillError("environment", "diagnosis", message);
  }

  const newRoles = assignedRoles.filter(({ role }) => prepared.every((binding) => binding.role !== role));
  for (const binding of newRoles) {
    ledger.record({
      kind: "role",
      atMs: run.clock.nowMs(),
      part: "recovery",
      ...binding,
      reason: binding.reason + why,
    });
  }

  const bindings = [...prepared, ...newRoles];
  // Taken once, so that all shells agree, also if a step moves a machine.
  const variables = variablesOf({ cluster, bindings, variables: memberIdVariables(bindings, statuses, cluster.nodes) });
  return { cluster, bindings, statuses, variables };
}

/**
 * A spare that has no role from before the fault would look like a lost member. An operator knows that it never was
 * one.
 */
export function withoutIdleSpares(statuses: Statuses, spares: readonly string[], prepared: Roles): Statuses {
  const isIdleSpare = ({ answered, node }: MemberStatus): boolean =>
    !answered && spares.includes(node) && prepared.every((binding) => binding.node !== node);

  return statuses.filter((status) => !isIdleSpare(status));
}

/** Builds variables such as `FAILED_MEMBER_ID`, as `etcdctl member list` prints them. */
function memberIdVariables(
  roles: Roles,
  statuses: Statuses,
  nodes: readonly ClusterNode[],
): Readonly<Record<string, string>> {
  const members = statuses.flatMap((status) => status.members ?? []);
  const names = [...statuses.map(({ node }) => ({ role: node, node })), ...roles];

  const variables: Record<string, string> = {};
  for (const { node, role } of names) {
    // A site's member need not have its host's name.
    const peerUrl = nodes.find(({ name }) => name === node)?.peerUrl ?? "";
    const listed = members.find(({ name, peerUrls }) => name === node || peerUrls.includes(peerUrl));
    // A single member may list itself on loopback.
    const id = listed?.memberId ?? statuses.find((status) => status.node === node)?.memberId ?? "";
    if (/^\d+$/.test(id)) variables[`${variablePrefix(role)}_MEMBER_ID`] = BigInt(id).toString(16);
  }
  return variables;
}

/**
 * Assigns the runbook's roles (e.g. `survivor`) to nodes, then repeats the assignment with renamed and reordered nodes,
 * to verify that the result depends only on member status.
 * @throws DrillError `harness` if the results differ.
 */
export function bindRoles(bind: RoleBinder, statuses: Statuses, prepared: Roles = []): Roles {
  const bindings = bind(statuses, prepared);

  const names = statuses.map(({ node }) => node).sort();
  // Use aliases that differ from the real node names but sort in the same order.
  const aliases = new Map(names.map((name, index) => [name, `alias-${String(index).padStart(6, "0")}`]));
  const applyAliases = <T extends MemberStatus | RoleBinding>(items: readonly T[]): T[] =>
    items.map((item) => ({ ...item, node: aliases.get(item.node ?? "") ?? item.node }));

  assertSameRoles("renamed", bind(applyAliases(statuses), applyAliases(prepared)), applyAliases(bindings));
  assertSameRoles("reordered", bind(statuses.toReversed(), prepared), bindings);
  return bindings;
}

function assertSameRoles(nodeChange: string, actualRoles: Roles, expectedRoles: Roles): void {
  const format = (roles: Roles): string => roles.map(({ role, node }) => `${role}=${node ?? "none"}`).join(", ");
  const actual = format(actualRoles);
  const expected = format(expectedRoles);

  const message = `roles must follow from member status alone, but ${nodeChange} nodes give ${actual} instead of ${expected}`;
  if (actual !== expected) throw new DrillError("harness", "diagnosis", message);
}
