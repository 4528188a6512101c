/** Lists the user's host names for the ledger, so that the verdict can use them. */
import type { MappedHost } from "../../ledger/index.ts";
import { isAddress } from "../markdown/hosts.ts";
import { WORKSTATION_ROLE, type RunEnv } from "../run-env.ts";
import type { RunbookSource } from "./plan-file.ts";
import { machineMapOf } from "./plan.ts";
import { isHost } from "./values.ts";

/** The keys under `machines` that are host names, and not descriptions such as `first`. */
export function hostsOfPlan(source: RunbookSource, env: RunEnv): readonly MappedHost[] {
  const named = [...machineMapOf(source.plan)].filter(([words]) => isHost(words, source));
  return mappedHostsOf(named, env);
}

/** Keeps the names that stand for one machine. Leaves out addresses, and the drill's own roles. */
export function mappedHostsOf(
  machineByName: readonly (readonly [string, string])[],
  env: RunEnv,
): readonly MappedHost[] {
  // A site's machines have the user's own names already. What the runbook calls them may be a placeholder.
  if (env.inventory?.hasOwnHostNames) return [];

  const roles = [WORKSTATION_ROLE, ...env.roles.preparation, ...env.roles.recovery];
  const machines = new Set([...env.nodes, ...roles]);

  return machineByName
    .map(([name, machine]) => ({ name, machine }))
    .filter(({ machine, name }) => machines.has(machine) && !roles.includes(name) && !isAddress(name));
}
