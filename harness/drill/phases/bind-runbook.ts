/** Validates a user's runbook against a drill's machines, and applies the objectives from its plan. */
import {
  hasLoadBalancer,
  nodeNamesOf,
  inventoryOf,
  replacedAddressesOf,
  workerNamesOf,
} from "../../sandbox/cluster/index.ts";
import { millisecondsOf } from "../../core/index.ts";
import type { MemberStatus } from "../../ledger/index.ts";
import {
  ask,
  isInVariant,
  locationIn,
  resolvePlan,
  runbookFromPlan,
  stepsOf,
  takesBackup,
  workstationFolderOf,
  type Plan,
  restoresPreparedData,
  type PlannedCommand,
  type Runbook,
  type RunEnv,
  type RunbookSource,
} from "../../runbook/index.ts";
import { EMPTY_STATUS, variablePrefix, type RoleBinder } from "../../sandbox/store/index.ts";
import { withoutIdleSpares } from "./bind-roles.ts";
import type { Drill } from "./drill.ts";

/** Lists the machines and role names (e.g. `survivor`) that a runbook can use. */
export function runEnvOf({
  allowOutside,
  backup,
  choices,
  fault,
  preparation,
  variant,
  roles,
  platform,
  trackedFiles,
}: Drill): RunEnv {
  const { addresses, files, members } = platform;
  const nodes = nodeNamesOf(platform);
  const workers = workerNamesOf(platform);

  // Only the names of roles, such as `survivor`, are needed. They do not depend on real member status, so fake it.
  const statuses = nodes.map((node) => placeholderStatus(node, members.includes(node)));
  const preparedRoles = preparation?.(statuses) ?? [];
  const rolesKnownInAdvance = preparation === null ? (fault.predictedRoles?.(statuses) ?? []) : preparedRoles;

  const candidates = withoutIdleSpares(statuses, platform.spares ?? [], preparedRoles);
  const recoveryRoleNames = [...preparedRoles, ...roles(candidates, preparedRoles)].map(({ role }) => role);
  return {
    nodes: [...nodes, ...workers],
    workers,
    members,
    addresses,
    hasLoadBalancer: hasLoadBalancer(platform),
    replacedAddresses: replacedAddressesOf(platform),
    allowOutside,
    member: platform.member,
    siteVariables: Object.keys(platform.site?.variables ?? {}),
    files,
    faultTargets: fault.nodes,
    isAllDataDestroyed: fault.destroysAllData === true,
    trackedPaths: trackedFiles?.paths,
    repositoryPath: trackedFiles?.destination,
    hasBackup: backup !== undefined,
    inventory: inventoryOf(platform),
    choices,
    variant,
    roles: { preparation: rolesKnownInAdvance.map(({ role }) => role), recovery: recoveryRoleNames },
  };
}

function placeholderStatus(node: string, answered: boolean): MemberStatus {
  return { ...EMPTY_STATUS, node, answered, memberId: answered ? node : null, reason: null };
}

/** Builds the runbook's plan for this drill, with the open questions that prevent the runbook from running. */
export function drillPlan(drill: Drill, source: RunbookSource, env: RunEnv): Plan {
  const plan = resolvePlan(source, env);
  const plannedCommands = commandsThatRun(plan, env);
  const hasOwnBackup = drill.backup !== undefined;
  const questions = [...plan.questions];

  const expectsBackup = drill.recoveryPoint.kind === "backup" || drill.earlierBackup === true;
  const needsBackup = (expectsBackup || restoresPreparedData(plannedCommands)) && !hasOwnBackup;
  const hasPreparation = plannedCommands.some(({ part }) => part === "preparation");
  const marksBackup = plannedCommands.some(takesBackup);
  const rpo = source.plan.promises?.rpo ?? drill.objectives.rpo;
  const allowsNoLoss = rpo !== null && millisecondsOf(rpo) === 0;

  if (hasOwnBackup && hasPreparation) questions.push(ask("two-backups", locationIn(source, ["before"])));
  if (needsBackup && !hasPreparation) questions.push(ask("no-backup", locationIn(source, ["steps"])));
  if (needsBackup && hasPreparation && !marksBackup) {
    questions.push(ask("unmarked-backup", locationIn(source, ["before"])));
  }
  if ((marksBackup || drill.recoveryPoint.kind === "backup") && allowsNoLoss) {
    questions.push(ask("no-loss-allowed", locationIn(source, ["before"])));
  }

  return { ...plan, questions };
}

/** Turns a plan without open questions into a runnable runbook, and gives the drill the plan's objectives. */
export function bindRunbook(
  drill: Drill,
  source: RunbookSource,
  plan: Plan,
  env: RunEnv,
): { readonly drill: Drill; readonly runbook: Runbook } & Pick<Plan, "snippets"> {
  const { promises = {} } = source.plan;
  const { rpo = drill.objectives.rpo, rto = drill.objectives.rto, members = drill.membership.voters, quota } = promises;
  // Use the RTO as the step timeout, since a slower step fails the drill anyway.
  const runbook = runbookFromPlan(source, plan, env, Math.max(60_000, millisecondsOf(rto)));

  const backupSteps = stepsOf(runbook, "preparation");
  const usesRole = (steps: typeof backupSteps, role: string): boolean =>
    steps.some((step) => step.role === role || step.text.includes(`${variablePrefix(role)}_`));
  // Ignore a role (e.g. `replacement-2`) that got no node, if no step of the runbook uses it.
  const bindUsedRoles: RoleBinder = (statuses, preparedRoles) =>
    drill.roles(statuses, preparedRoles).filter(({ node, role }) => node !== null || usesRole(stepsOf(runbook), role));
  const predictedRoles = env.roles.preparation.some((role) => usesRole(backupSteps, role))
    ? drill.fault.predictedRoles
    : null;

  return {
    runbook: { ...runbook, workstationFolder: workstationFolderOf(source, env) },
    snippets: plan.snippets,
    drill: {
      ...drill,
      roles: bindUsedRoles,
      preparation: drill.preparation ?? predictedRoles ?? null,
      objectives: { rto, rpo },
      ...(promises.deletes && { mayDelete: promises.deletes }),
      recoveryPoint: recoveryPointOf(drill, commandsThatRun(plan, env)),
      membership: {
        ...drill.membership,
        voters: members,
        ...(quota && { quota }),
        ...(promises["cluster-id"] && { clusterId: promises["cluster-id"] === "new" ? "changed" : "kept" }),
        ...(promises.revisions && { revisionMayGoBack: true }),
      },
    },
  };
}

function commandsThatRun({ plannedCommands }: Plan, env: RunEnv): readonly PlannedCommand[] {
  return plannedCommands.filter((planned) => planned.how !== "skipped" && isInVariant(planned, env));
}

/** A plan that takes a backup moves the recovery point there. */
function recoveryPointOf({ recoveryPoint }: Drill, plannedCommands: readonly PlannedCommand[]): Drill["recoveryPoint"] {
  if (recoveryPoint.kind === "backup" || !plannedCommands.some(takesBackup)) {
    return recoveryPoint;
  }

  return { kind: "backup", description: "the start of the runbook's backup" };
}
