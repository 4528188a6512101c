import { hostsOf, looksLikeHost } from "../markdown/hosts.ts";
import { LocationReader } from "../markdown/locations.ts";
import { UNANSWERED, type RunbookSource } from "../plan/plan-file.ts";
import type { RunEnv } from "../plan/values.ts";

/** Knows the hosts of the runbook, of its plan and of the drill. */
export function locationReaderFor(source: RunbookSource, env: RunEnv | null): LocationReader {
  const { nameByAddress, names } = hostsOf(source);
  const ofPlan = Object.keys(source.plan.machines ?? {}).filter(looksLikeHost);
  const ofSite = [...(env?.inventory?.hosts ?? [])]
    .filter(([, node]) => env?.nodes.includes(node))
    .map(([host]) => host);

  const hosts = [...names, ...nameByAddress.keys(), ...ofSite, ...(env?.nodes ?? []), ...ofPlan];
  const roles = [...(env?.roles.recovery ?? []), ...Object.keys(source.plan.machines ?? {}), ...plannedNamesOf(source)];
  return new LocationReader(
    hosts,
    roles.filter((role) => role !== UNANSWERED),
  );
}

/** The names in each `on` of the plan. */
function plannedNamesOf({ plan: { before = [], steps = [] } }: RunbookSource): readonly string[] {
  return [...before, ...steps].flatMap(({ on }) => on?.split(/,\s*/) ?? []);
}
