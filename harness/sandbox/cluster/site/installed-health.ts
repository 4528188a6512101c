/** Connects to freshly installed members, and says why if they form no healthy cluster. */
import { waitUntil, type RunContext } from "../../../core/index.ts";
import type { MemberStatus } from "../../../ledger/index.ts";
import { storeOf, type Credentials, type StoreConnection } from "../../store/index.ts";
import { NO_CREDENTIALS } from "../connect.ts";
import type { Platform } from "../platform.ts";
import type { ClientCandidate } from "./installed-certificates.ts";
import { describeUnit, HEALTHY_WITHIN_MS, installationError, type InstalledUnit } from "./installed-units.ts";

const CALL_TIMEOUT_MS = 5000;
const POLL_EVERY_MS = 500;
const MAX_LISTED_CERTIFICATES = 5;

/** The members that an installer has started, with the platform that their settings give. */
export interface InstalledCluster {
  readonly platform: Platform;
  readonly units: readonly InstalledUnit[];
  readonly run: RunContext;
}

/**
 * Returns the first certificate with which a member lets a client read a key of the drill.
 * @throws DrillError `environment` with the reason for each certificate, if there is none.
 */
export async function chooseClient(
  cluster: InstalledCluster,
  candidates: readonly ClientCandidate[],
): Promise<Credentials> {
  const problem = "Drillbook's clients need a certificate that the installer has left on a machine";
  if (candidates.length === 0) {
    throw installationError([
      `${problem}, but no machine has a client certificate with its key that etcd's trusted-ca-file accepts.`,
      "Add a script to `install` that issues one, as you do for your other clients.",
    ]);
  }

  let refusals: string[] = [];
  let accepted: Credentials | undefined;
  const tryAll = async (): Promise<boolean> => {
    refusals = [];
    for (const { place, ...credentials } of candidates) {
      const reason = await whyReadFails(cluster, credentials);
      if (reason === undefined) {
        accepted = credentials;
        return true;
      }
      refusals.push(`  ${place}: ${reason}`);
    }
    return false;
  };
  await waitUntil(cluster.run, HEALTHY_WITHIN_MS, tryAll, POLL_EVERY_MS);
  if (accepted !== undefined) return accepted;

  throw installationError([`${problem}, but none of them works.`, ...refusals.slice(0, MAX_LISTED_CERTIFICATES)]);
}

/** @throws DrillError `environment` unless the members, and no others, form one cluster with a leader in time. */
export async function awaitHealthyCluster(cluster: InstalledCluster, credentials = NO_CREDENTIALS): Promise<void> {
  const { run, units } = cluster;
  await using connection = await connectTo(cluster, credentials);

  let problems: readonly (string | undefined)[] = [];
  const isHealthy = async (): Promise<boolean> => {
    const ask = async ({ node }: InstalledUnit) => connection.status(node.name, { timeoutMs: CALL_TIMEOUT_MS });
    const statuses = await Promise.all(units.map(ask));

    problems = statuses.map((status) => healthProblemOf(status, statuses));
    return problems.every((problem) => problem === undefined);
  };
  if (!(await waitUntil(run, HEALTHY_WITHIN_MS, isHealthy, POLL_EVERY_MS))) {
    const details = units.flatMap((unit, index) => (problems[index] ? describeUnit(unit, problems[index]) : []));
    throw installationError(["the installer has left no healthy cluster.", ...(await Promise.all(details))]);
  }

  const reason = await whyReadFails(cluster, credentials);
  if (reason === undefined) return;

  const limit = "They can log in only with a certificate, and not with a password";
  throw installationError([`Drillbook's clients cannot read from the installed cluster: ${reason}. ${limit}.`]);
}

/** What is wrong with one member. Undefined if nothing is. @param statuses those of all installed members. */
export function healthProblemOf(status: MemberStatus, statuses: readonly MemberStatus[]): string | undefined {
  const { alarms, answered, clusterId, leaderId, memberId, members, reason } = status;
  if (!answered) return `does not answer (${reason})`;
  if (leaderId === null) return "has no leader";
  if (alarms !== null && alarms.length > 0) return `reports ${alarms.join(", ")}`;

  const first = statuses.find((other) => other.clusterId !== null);
  if (clusterId !== first?.clusterId) {
    return `is in another cluster than ${first?.node}. If that is intended, mark the host with \`spare: true\``;
  }
  if (members?.some((member) => member.memberId === memberId && member.isLearner)) return "is still a learner";

  // A member that does not answer has a line of its own.
  if (statuses.some((other) => !other.answered)) return undefined;

  const stranger = members?.find((member) => statuses.every((other) => other.memberId !== member.memberId));
  if (stranger === undefined) return undefined;

  return `lists a member at ${stranger.peerUrls.join(", ")}, but its host runs no etcd, is not in the site, or is a spare`;
}

/** Undefined if any member answers the read. */
async function whyReadFails(cluster: InstalledCluster, credentials: Credentials): Promise<string | undefined> {
  await using connection = await connectTo(cluster, credentials);

  const results = await Promise.all(
    cluster.units.map(async ({ node }) => {
      await using client = connection.openClient(node.name, { timeoutMs: CALL_TIMEOUT_MS });
      return await client.getLocal("drillbook/");
    }),
  );
  const isAnswered = results.some(({ outcome }) => outcome === "acknowledged");
  return isAnswered ? undefined : (results[0]?.reason ?? "no answer");
}

async function connectTo(
  { platform, run, units }: InstalledCluster,
  credentials: Credentials,
): Promise<StoreConnection> {
  const store = storeOf(platform);
  const { ports, tls } = platform.member;

  const urlOf = (name: string): string => {
    const address = platform.addresses?.[name] ?? name;
    return store.urlsOf(address, { ...store.defaults.ports, api: 0, ...ports }, tls).clientUrl;
  };
  const nodes = units.map(({ node }) => node);
  return store.connect({ nodes, run, mayHash: false, reach: async () => ({ credentials, urlOf }) });
}
