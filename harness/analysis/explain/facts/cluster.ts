/** What the cluster looked like, and which steps changed it. */
import { lineOf, recoveryEndMs, stepsAt } from "../../changes/index.ts";
import {
  entriesOf,
  type Confirmation,
  type EntryOf,
  type ListedMember,
  type StepEntry,
} from "../../../ledger/index.ts";
import type { FailedRun } from "../diagnosis.ts";
import {
  failingMembers,
  hasAnsweredSince,
  membersOf,
  startedMembers,
  type MemberFacts,
  type StartedMember,
} from "./members.ts";
import { stepsThatConfirmed } from "./steps.ts";

/** Several quick steps fit between two polls. If etcdctl has confirmed the change in some, it was those. */
export function narrowByOutput(
  run: FailedRun,
  steps: readonly StepEntry[],
  ...confirmations: readonly Confirmation[]
): readonly StepEntry[] {
  const locations = new Set(stepsThatConfirmed(run, ...confirmations).map(lineOf));

  const confirmed = steps.filter((step) => locations.has(lineOf(step)));
  return confirmed.length > 0 ? confirmed : steps;
}

const MAX_LINES_IN_POLL = 2;

/**
 * Whether the steps span few enough lines to be blamed for a membership change. Without a leader, the member list is
 * seen late or not at all, so any step of the outage may have changed it.
 */
export function fitInOnePoll(steps: readonly StepEntry[]): boolean {
  return new Set(steps.map(lineOf)).size <= MAX_LINES_IN_POLL;
}

/**
 * Finds the steps that added a member. Uses every member's list and not just the leader's, because a single-member
 * cluster loses its leader when a second member is added.
 */
export function stepsThatAdded(run: FailedRun, { memberId }: ListedMember): readonly StepEntry[] {
  const probes = probesInRecovery(run).filter(({ statuses }) => statuses.some(({ members }) => members !== null));
  const index = probes.findIndex(({ statuses }) =>
    statuses.some(({ members }) => members?.some((member) => member.memberId === memberId)),
  );
  const lastWithout = probes[index - 1];
  const firstWith = probes[index];
  if (lastWithout === undefined || firstWith === undefined) return [];

  const steps = stepsAt(run.ledger, { sinceMs: lastWithout.sentAtMs, atMs: firstWith.atMs });
  return narrowByOutput(run, steps, "member-added");
}

export function probesInRecovery(run: FailedRun): readonly EntryOf<"cluster-probe">[] {
  const sinceMs = run.timeline.injectedAtMs ?? Infinity;
  const untilMs = recoveryEndMs(run);
  return entriesOf(run.ledger, "cluster-probe").filter(({ atMs }) => sinceMs <= atMs && atMs <= untilMs);
}

/** The members that run on data of the cluster, or on a restore of it. */
export function membersWithData(run: FailedRun): readonly MemberFacts[] {
  return membersOf(run).filter(
    ({ firstStart, isRunning }) => isRunning && (firstStart?.data?.found ?? "data") === "data",
  );
}

/** The member list at the end of the recovery, as reported by a serving member, or else by any member with data. */
export function listedMembers(run: FailedRun): readonly ListedMember[] {
  const reporters = membersWithData(run).filter(({ status }) => status?.members);
  const reporter = reporters.find(({ isServing }) => isServing) ?? reporters[0];
  return reporter?.status?.members ?? [];
}

/** The entry of the member list that has the peer URL of this member's machine, or the one that it advertises. */
export function listedEntryOf(run: FailedRun, member: MemberFacts): ListedMember | undefined {
  const ownUrls = new Set([member.peerUrl, resolveUrl(run, advertisedPeerUrl(member))]);
  return listedMembers(run).find(({ peerUrls }) => peerUrls.some((url) => ownUrls.has(resolveUrl(run, url))));
}

/** Whether a member takes writes. Only then can a runbook change the member list. */
export function hasServingMember(run: FailedRun): boolean {
  return membersOf(run).some(({ isServing }) => isServing);
}

export function hasStartedEmpty({ firstStart }: MemberFacts): boolean {
  return firstStart?.data?.found === "empty" || firstStart?.data?.found === "missing";
}

/** The members that started without data while no other member had any, if that caused a failure. */
export function emptyFounders(run: FailedRun): readonly StartedMember[] {
  const started = startedMembers(run);
  // `microk8s dbctl restore` fills a store that has started empty. Reads may miss a key until then.
  const hasCausedFailure = run.hasFailed("converged") || run.lostWrites.length > 0;
  if (!hasCausedFailure || !started.every(hasStartedEmpty) || membersWithData(run).length > 0) return [];

  // Leave out a member that exited right after its start: it founded no cluster, whatever its data directory held.
  return started.filter(({ firstStart, isRunning }) => isRunning || hasAnsweredSince(run, firstStart));
}

/** The members of etcd that started without data beside a running cluster, and did not get into it. */
export function failedJoiners(run: FailedRun): readonly StartedMember[] {
  if (run.program !== "etcd" || listedMembers(run).length === 0) return [];

  const listedIds = new Set(listedMembers(run).map(({ memberId }) => memberId));
  return failingMembers(run).filter(
    (member) => hasStartedEmpty(member) && !listedIds.has(member.status?.memberId ?? ""),
  );
}

export function advertisedPeerUrl({ peerUrl, start }: MemberFacts): string {
  return start?.settings["initial-advertise-peer-urls"] ?? peerUrl;
}

/** Replaces a node's name in a URL with its IP address, as etcd does before it compares URLs. */
export function resolveUrl({ ledger }: FailedRun, url: string): string {
  const host = URL.parse(url)?.hostname;
  const named = entriesOf(ledger, "node").find(({ node }) => node === host);
  return named === undefined ? url : url.replace(`//${host}`, `//${named.address}`);
}

/** What clients say when the cluster does not serve. */
const UNREACHABLE = /deadline exceeded|connection.* refused|is unhealthy/;

/** Whether the step at which the runbook stopped failed only because the cluster was down. */
export function stoppedAtOutage({ failedStep }: FailedRun): boolean {
  return UNREACHABLE.test(failedStep?.outputTail ?? "");
}

/**
 * Whether the runbook finished, or stopped only because the cluster did not come up. After any other failure, the steps
 * that never ran might have done what seems to be missing.
 */
export function hasRunItsCourse(run: FailedRun): boolean {
  const { failedStep } = run;
  if (failedStep === undefined) return true;

  return failedStep.status === "timed-out" || failedStep.hopelessBecause !== undefined || stoppedAtOutage(run);
}
