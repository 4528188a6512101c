/** The states in which the members do not form one working cluster. */
import { recoveryEndMs, stepsOf } from "../../changes/index.ts";
import { listOf, plural } from "../../../core/index.ts";
import { entriesOf, hostName, listHosts, type ListedMember } from "../../../ledger/index.ts";
import type { Blame, FailedRun } from "../diagnosis.ts";
import {
  advertisedPeerUrl,
  fitInOnePoll,
  hasRunItsCourse,
  listedMembers,
  membersWithData,
  resolveUrl,
  stepsThatAdded,
} from "../facts/cluster.ts";
import { membersOf, oddOnesOut, type MemberFacts } from "../facts/members.ts";
import { isOn } from "../facts/settings.ts";
import { staysDownAtBoot } from "../facts/member-problems.ts";
import { inOwnWords } from "./processes.ts";
import type { State } from "./state.ts";

export function split(run: FailedRun): readonly State[] {
  const running = membersOf(run).filter(({ isRunning }) => isRunning);
  const state = differentIds(run, running) ?? severalLeaders(run, running) ?? refusedByPeers(run, running);
  if (state === undefined) return [];

  const written = state.members.filter(({ dataWrite }) => dataWrite !== undefined);
  const steps = stepsOf(written.map(({ dataWrite, restore }) => restore ?? dataWrite));
  const origin = { steps, action: `wrote the data that ${listHosts(run.ledger, written)} started with.` };

  // If the runbook has stopped halfway, a later step might have given the others the same data.
  const isFinal = hasRunItsCourse(run) || written.length === running.length;
  return [{ id: "split", ...state, origin: isFinal ? origin : undefined }];
}

type Split = Pick<State, "members" | "summary">;

function differentIds(run: FailedRun, running: readonly MemberFacts[]): Split | undefined {
  const known = running.filter((member) => clusterIdOf(member) !== undefined);
  const clusters = [...Map.groupBy(known, clusterIdOf).values()];
  if (clusters.length < 2) return undefined;

  const groups = clusters.map((cluster) => `one with ${listHosts(run.ledger, cluster)}`);
  return {
    members: oddOnesOut(known, clusterIdOf),
    summary: `${run.program}'s members are in ${clusters.length} different clusters: ${groups.slice(0, -1).join(", ")}, and ${groups.at(-1)}.`,
  };
}

/**
 * The member's cluster id. A member that waits for its peers answers no request, so fall back to the id in its data.
 */
function clusterIdOf({ start, status }: MemberFacts): string | undefined {
  return status?.clusterId ?? start?.data?.clusterId ?? undefined;
}

/**
 * Detects a split cluster by its leaders. Cluster ids are not enough: dqlite has none, and etcd members keep theirs
 * after --force-new-cluster or a copy of their data.
 */
function severalLeaders(run: FailedRun, running: readonly MemberFacts[]): Split | undefined {
  const members = running.filter(
    ({ isServing, status }) => isServing && status?.leaderId && status.leaderId === status.memberId,
  );
  if (members.length < 2) return undefined;

  return { members, summary: `${listHosts(run.ledger, members)} each lead a separate ${run.program} cluster.` };
}

/**
 * Finds members that their peers reject for a cluster id mismatch. Both sides log the mismatch, so the side that serves
 * counts as the real cluster.
 */
function refusedByPeers(run: FailedRun, running: readonly MemberFacts[]): Split | undefined {
  const serving = running.filter(({ isServing }) => isServing);
  const mismatches = entriesOf(run.ledger, "cluster-id-mismatch").filter(({ atMs }) => atMs <= recoveryEndMs(run));
  const members = running.filter(
    ({ isServing, node, start }) =>
      !isServing && mismatches.some((mismatch) => mismatch.node === node && mismatch.atMs >= (start?.startedAtMs ?? 0)),
  );
  if (members.length === 0 || serving.length === 0) return undefined;

  return {
    members,
    summary: `${run.program}'s members are in different clusters, with ${listHosts(run.ledger, members)} outside the cluster of ${listHosts(run.ledger, serving)}.`,
  };
}

export function noQuorum(run: FailedRun): readonly State[] {
  const running = membersOf(run).filter(({ isRunning }) => isRunning);
  if (running.length === 0 || running.some(({ isServing }) => isServing)) return [];

  const voters = votersOf(run);
  if (running.length > voters.length / 2) return [];

  const names = voters.map((url) => hostAt(run, url) ?? url).toSorted();
  const listed = `it lists ${plural(voters.length, "voter")} (${listOf(names)})`;
  const summary = `${run.program} has no quorum: ${listed}, but only ${listHosts(run.ledger, running)} ${running.length === 1 ? "runs" : "run"}.`;
  const down = voters.flatMap((url) => memberAt(run, url) ?? []).filter(({ isRunning }) => !isRunning);

  return [{ id: "no-quorum", members: [...running, ...down], summary, origin: additionOfAbsent(run) }];
}

/** The voters' peer URLs. Empty if they are not known. */
function votersOf(run: FailedRun): readonly string[] {
  const listed = listedMembers(run);
  if (listed.length > 0) return listed.filter(({ isLearner }) => !isLearner).map(({ peerUrls }) => peerUrls.join());

  // etcd answers nobody until it has had a quorum. Its database lists the members, unless the start has dropped them.
  const start = membersWithData(run)[0]?.start;
  return start === undefined || isOn(start, "force-new-cluster") ? [] : (start.data?.peerUrls ?? []);
}

export function memberDown(run: FailedRun, others: readonly MemberFacts[]): readonly State[] {
  const down = others.filter(({ isRunning, isServing }) => !isRunning && !isServing);
  const voters = listedMembers(run).filter(({ isLearner }) => !isLearner);
  const listed = down.filter((member) => voters.some((voter) => memberListedAs(run, voter) === member));

  const states: State[] = [];
  if (listed.length > 0) {
    const role = listed.length === 1 ? "a voter" : "voters";
    const summary = `${run.program} still lists ${listHosts(run.ledger, listed)} as ${role}, but does not run there.`;
    states.push({ id: "member-down", members: listed, summary });
  }

  const stray = listedMembers(run).find((entry) => isNobody(run, entry));
  if (stray !== undefined) {
    const url = stray.peerUrls.join();
    const summary = `${run.program} lists a member at ${url}, but no node has that address.`;
    states.push({ id: "member-down", members: [], summary, origin: additionOf(run, stray) });
  }

  const offAtBoot = others.filter((member) => member.isServing && staysDownAtBoot(run, member));
  if (offAtBoot.length > 0) {
    const summary = `${run.program} on ${listHosts(run.ledger, offAtBoot)} did not start after a reboot.`;
    states.push({ id: "member-down", members: offAtBoot, summary });
  }

  const unlisted = down.filter((member) => !listed.includes(member));
  return [...states, ...inOwnWords(run, "member-down", unlisted)];
}

/** Whether a member list entry has never been started, and belongs to none of the machines. */
function isNobody(run: FailedRun, entry: ListedMember): boolean {
  const url = resolveUrl(run, entry.peerUrls.join());
  const isOfMachine = entriesOf(run.ledger, "node").some(({ peerUrl }) => peerUrl === url);
  return isUnstarted(run, entry) && !isOfMachine && memberListedAs(run, entry) === undefined;
}

/** Whether a listed member has never started. etcd learns a member's name only when it joins. dqlite has no names. */
function isUnstarted({ program }: FailedRun, { name }: ListedMember): boolean {
  return program === "etcd" && name === "";
}

/** The step that added a voter which no step has tried to start. */
function additionOfAbsent(run: FailedRun): Blame | undefined {
  const absent = listedMembers(run).find(
    (entry) => isUnstarted(run, entry) && !entry.isLearner && memberListedAs(run, entry)?.start === undefined,
  );
  return absent && additionOf(run, absent);
}

function additionOf(run: FailedRun, entry: ListedMember): Blame | undefined {
  const steps = stepsThatAdded(run, entry);
  return fitInOnePoll(steps) ? { steps, action: `added the member at ${entry.peerUrls.join()}.` } : undefined;
}

function memberListedAs(run: FailedRun, { peerUrls }: ListedMember): MemberFacts | undefined {
  return memberAt(run, peerUrls.join());
}

function hostAt(run: FailedRun, peerUrl: string): string | undefined {
  const member = memberAt(run, peerUrl);
  return member && hostName(run.ledger, member.node);
}

function memberAt(run: FailedRun, peerUrl: string): MemberFacts | undefined {
  const url = resolveUrl(run, peerUrl);
  return membersOf(run).find((member) => url === member.peerUrl || url === resolveUrl(run, advertisedPeerUrl(member)));
}
