/** What a runbook may know about the drill's machines, in any of its forms. */
import type { Choices, RunbookPart, Variant } from "../ledger/index.ts";
import type { Inventory, Member } from "../sandbox/cluster/index.ts";
import type { Snippet } from "./commands/snippet.ts";

/** The name by which a step runs on the operator's own machine, which is not a node of the cluster. */
export const WORKSTATION_ROLE = "workstation";

/** Where a machine has the code's folder, or the tracked files around it. A backup and its runbook share it. */
export const DEFAULT_REPOSITORY_PATH = "/root/runbook";

/** A drill's inventory: its machines, their names, and the files and programs on them. */
export interface RunEnv {
  readonly nodes: readonly string[];
  readonly members: readonly string[];
  /** Those of `nodes` that are Kubernetes' workers. */
  readonly workers?: readonly string[] | undefined;
  readonly roles: Readonly<Record<RunbookPart, readonly string[]>>;
  /** Whether the Kubernetes API is behind a load balancer. Default: false. */
  readonly hasLoadBalancer?: boolean | undefined;
  /** Whether the members use TLS. Default: they do. */
  readonly member?: Pick<Member, "tls"> | undefined;
  /** The names of the variables that the site gives to all shells. */
  readonly siteVariables?: readonly string[] | undefined;
  /** Whether the runbook may call addresses that no machine has. */
  readonly allowOutside?: boolean | undefined;
  /** The machines' addresses by name, if the platform chooses them. */
  readonly addresses?: Readonly<Record<string, string>> | undefined;
  /** The site's addresses that the machines do not have, each with the name of its machine. */
  readonly replacedAddresses?: Readonly<Record<string, string>> | undefined;
  /** The choices that the drill leaves to the operator. */
  readonly choices?: Choices | undefined;
  readonly variant?: Variant | undefined;
  /** The paths of the cluster's files on a plain machine. If omitted, etcdctl's variables are not checked. */
  readonly files?: readonly string[] | undefined;
  /** The nodes that the fault hits, if the drill names them. */
  readonly faultTargets?: readonly string[] | undefined;
  /** Whether the fault leaves no member with usable data. */
  readonly isAllDataDestroyed?: boolean;
  /** Whether the drill takes a backup by itself, and not through the runbook's plan. */
  readonly hasBackup?: boolean;
  /** The commands of that backup. They may provide what the runbook needs. */
  readonly backupSnippets?: readonly Snippet[] | undefined;
  /** The files of the user's repository that the workstation has, relative to its working directory. */
  readonly trackedPaths?: readonly string[] | undefined;
  /** Where the workstation has those files. */
  readonly repositoryPath?: string | undefined;
  /** What the platform and its site say about the machines. */
  readonly inventory?: Inventory | undefined;
}

/** Expands `survivor`, `n1, n2` or `each replacement` to roles and nodes. Unknown names pass through. */
export function expandMachineNames(target: string, { members, roles, workers = [] }: RunEnv): readonly string[] {
  return target.split(/,\s*/).flatMap((word) => {
    const group = /^each (.+)/.exec(word)?.[1];
    if (group === "member" || group === "server") return members;
    if (group === "node") return [...members, ...workers];
    if (group === "worker" && workers.length > 0) return workers;
    const groupRoles = roles.recovery.filter((role) => role.replace(/-\d+$/, "") === group);
    return groupRoles.length > 0 ? groupRoles : [word];
  });
}

/** Lists the machine names that a step can run on. */
export function machineNames({ nodes, roles, workers = [] }: RunEnv, part: RunbookPart): readonly string[] {
  const groups = roles[part].flatMap((role) => (role.endsWith("-1") ? [`each ${role.slice(0, -2)}`] : []));
  return [
    ...new Set([
      WORKSTATION_ROLE,
      ...roles[part],
      ...groups,
      "each member",
      ...(workers.length > 0 ? ["each worker", "each node"] : []),
      ...nodes,
    ]),
  ];
}
