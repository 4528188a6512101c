/** Default rates and timeouts, and their overrides. */
import { clusterSettingsOf, electionTimeoutMsOf } from "../../sandbox/cluster/index.ts";
import type { DrillSpec } from "../../ledger/index.ts";
import type { Drill, DrillSettings } from "./drill.ts";

/** The default rates and timeouts. A drill can override each one in its `settings`. */
export const DEFAULT_SETTINGS: DrillSettings = {
  // At this rate, losing 20 ms of writes is detected, and two drills fit on two cores.
  writesPerSecond: 50,
  readsPerSecond: 12.5,
  // Two clients per member, so that a member still gets traffic if one connection fails.
  clients: 6,
  // This timeout is longer than healthy latency and shorter than an election, so that an outage causes timeouts.
  operationTimeoutMs: 1000,
  // The probe period sets the resolution of the recovery time. On three members, the probes add 38 writes/s.
  serviceProbePeriodMs: 80,
  // Far above healthy latency (up to 40 ms) and below the length of an election (1 to 2 s), so that an outage causes
  // timeouts.
  serviceProbeTimeoutMs: 1000,
  // Cluster probes are less frequent, because each costs every member four calls and a hash of its data.
  clusterProbePeriodMs: 250,
  clusterProbeTimeoutMs: 1000,
  steadyWithinMs: 30_000,
  // The workload makes a hundred writes in this time, so that a backup is not empty.
  beforePreparationMs: 2000,
  // On a quiet host, the clients make enough writes in this time for a conclusive run.
  warmUpMs: 5500,
  injectionJitterMs: 1000,
  // The outage that starts the runbook must outlast an election (1 to 2 s), so that a leader change does not count.
  unavailableForMs: 3000,
  detectWithinMs: 20_000,
  holdForMs: 5000,
  // There is no default, because the reaction time depends on the user's team.
  assumedReactionMs: null,
  convergeWithinMs: 30_000,
  restartWithinMs: 20_000,
  // After an outage, a client such as kube-proxy waits up to 60 s to watch again and, if its revision has expired, up to
  // 60 s more to list (client-go, tools/cache/reflector.go). A new pod then gets 30 s to serve.
  kubernetesWithinMs: 150_000,
  // About twice a failover with Patroni's defaults, which waits for a lease of 30 s and a loop of 10 s.
  applicationWithinMs: 90_000,
};

/** These settings scale with the election timeout. Their defaults assume an election timeout of 1 s, as in etcd. */
const SETTINGS_SCALED_BY_ELECTION_TIMEOUT = [
  "steadyWithinMs",
  "unavailableForMs",
  "detectWithinMs",
  "convergeWithinMs",
  "restartWithinMs",
] as const;

/** Merges settings in rising precedence: defaults, the type of cluster, the drill, the command line. */
export function settingsOf(drill: Drill, overrides: Partial<DrillSettings> = {}): DrillSettings {
  const electionTimeoutMs = electionTimeoutMsOf(drill.platform);
  const settings = clusterSettingsOf(drill.platform);
  const scaledTimeouts = SETTINGS_SCALED_BY_ELECTION_TIMEOUT.map(
    (name) => [name, (DEFAULT_SETTINGS[name] * electionTimeoutMs) / 1000] as const,
  );

  const baseSettings = { ...DEFAULT_SETTINGS, ...Object.fromEntries(scaledTimeouts), ...settings, ...drill.settings };
  return { ...scaleToWriteRate(baseSettings, overrides.writesPerSecond), ...overrides };
}

/** Scales reads and probes down with the write rate. The probe period grows to 100 ms at most, to keep timings precise. */
function scaleToWriteRate(
  settings: DrillSettings,
  requestedWriteRate: number = settings.writesPerSecond,
): DrillSettings {
  const { readsPerSecond, serviceProbePeriodMs, writesPerSecond } = settings;
  if (requestedWriteRate <= 0 || requestedWriteRate >= writesPerSecond) return settings;

  const scale = requestedWriteRate / writesPerSecond;
  const maxPeriodMs = Math.max(100, serviceProbePeriodMs);
  return {
    ...settings,
    writesPerSecond: requestedWriteRate,
    readsPerSecond: readsPerSecond * scale,
    serviceProbePeriodMs: Math.min(maxPeriodMs, serviceProbePeriodMs / scale),
  };
}

/** Returns the minimum workload that must run before the fault for the drill to be conclusive. */
export function minimumWorkload(writesPerSecond: number): DrillSpec["workload"]["minimum"] {
  // The last write before the fault may be up to ten write intervals old. That limit is clamped to 50 to 250 ms.
  const lastWriteWithinMs = Math.min(250, Math.max(50, 10_000 / writesPerSecond));

  // The writes of 4.5 s, clamped to 20 to 135. On a slow host, the fault waits for them.
  const acknowledgedWrites = Math.min(135, Math.max(20, Math.ceil(4.5 * writesPerSecond)));
  return { acknowledgedWrites, lastWriteWithinMs };
}
