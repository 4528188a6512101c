/** The states of a member's process. */
import {
  changesOn,
  dataDirectoryOf,
  differencesOf,
  isBelow,
  isWrite,
  stepsOf,
  type Difference,
  type FileChange,
} from "../../changes/index.ts";
import { listOf } from "../../../core/index.ts";
import { listHosts } from "../../../ledger/index.ts";
import { nodesWithNewCa } from "../../measure/index.ts";
import type { FailedRun } from "../diagnosis.ts";
import { hasRunItsCourse, listedMembers } from "../facts/cluster.ts";
import { dataChangesIn, failingMembers, manifestOf, membersOf, type MemberFacts } from "../facts/members.ts";
import { editsOf } from "../facts/settings.ts";
import {
  describeCondition,
  describeFailureState,
  failsAtRestart,
  groupByFailureState,
  hasExited,
  quoteOf,
  quoteSourceOf,
  loggedProblemsOf,
} from "../facts/member-problems.ts";
import type { State } from "./state.ts";

export function outsideUnit(run: FailedRun): readonly State[] {
  const { program } = run;
  const isMemberProcess = ({ kind, path }: Difference): boolean =>
    kind === "process-left" && path?.split("/").at(-1) === program;
  const strays = differencesOf(run).filter(isMemberProcess);
  const members = membersOf(run).filter(({ node }) => strays.some(({ host }) => host === node));
  if (members.length === 0) return [];

  const summary = `${program} runs outside systemd on ${listHosts(run.ledger, members)}, so nothing will start it again.`;
  const sideEffects = run.sideEffects.filter(isMemberProcess);
  const cause = { steps: stepsOf(strays), action: `started ${program}, and left it running.`, sideEffects };

  // The plan may allow such a process.
  const hasCausedFailure = sideEffects.length > 0 || members.some(({ isServing }) => !isServing);
  return [{ id: "outside-unit", members, summary, cause: hasCausedFailure ? cause : undefined }];
}

export function staleProcess(run: FailedRun): readonly State[] {
  // After any other failure, a later step might have restarted it.
  if (!run.hasFailed("converged", "damage-repaired") || !hasRunItsCourse(run)) return [];

  const members = membersOf(run).filter((member) => unreadChangeOf(run, member) !== undefined);
  const changes = members.map((member) => unreadChangeOf(run, member));
  const path = changes[0]?.path;
  if (path === undefined) return [];

  const summary = `${run.program} on ${listHosts(run.ledger, members)} was never restarted, so it has not loaded the change to ${path}.`;
  const cause = { steps: stepsOf(changes), action: `changed ${path}, which ${run.program} reads only when it starts.` };
  return [{ id: "stale-process", members, summary, cause }];
}

/**
 * Finds a change to a member's data, settings or certificates that the member has not loaded, as it was not restarted.
 */
function unreadChangeOf(
  run: FailedRun,
  { before, isRunning, isServing, node, start }: MemberFacts,
): FileChange | undefined {
  if (before === undefined || start !== undefined || !isRunning) return undefined;

  const folder = before.data?.path ?? "";
  const data = dataChangesIn(run, node, folder).at(-1);
  const isNewData = data?.after?.type === "data" && data.removedFiles === undefined;
  if (isNewData && dataDirectoryOf(data.path) === folder) return data;

  // The kubelet restarts a static pod when its manifest changes. And if another member fails, this one may just lack a
  // quorum.
  if (isServing || manifestOf(before) !== undefined || failingMembers(run).length > 0) return undefined;

  // etcd reads its own certificate again for each connection, but not its CA. dqlite has one certificate, beside its data.
  const isReadOnce = ({ path }: FileChange): boolean =>
    before.tlsFiles.some((file) => file.path === path && file.holds === "authority") ||
    (before.data !== null && isBelow(path, folder) && path.endsWith(".crt"));
  return [...editsOf(run, before), ...changesOn(run, node).filter(isReadOnce)].find(isWrite);
}

export function exits(run: FailedRun): readonly State[] {
  const exitsAtRestart = (member: MemberFacts): boolean =>
    failsAtRestart(run, member) && loggedProblemsOf(run, member)[0]?.level === "fatal";

  const members = membersOf(run).filter((member) => hasExited(run, member) || exitsAtRestart(member));
  return inOwnWords(run, "exits", members);
}

/** The running members that accept no writes, and that no other failure state covers. */
export function noWrites(run: FailedRun, others: readonly MemberFacts[]): readonly State[] {
  // A member that refuses Drillbook's credentials may take the writes of others.
  if (run.hasFailed("credentials-accepted") || nodesWithNewCa(run.ledger).length > 0) return [];

  const members = others.filter((member) => (member.isRunning && !member.isServing) || failsAtRestart(run, member));
  const refusal = `${run.program} accepts no writes on`;

  const alarmed = members.filter(({ status }) => (status?.alarms ?? []).length > 0);
  if (alarmed.length > 0) {
    const alarms = listOf(alarmed.flatMap(({ status }) => status?.alarms ?? []));
    return [
      {
        id: "no-writes",
        members,
        summary: `${refusal} ${listHosts(run.ledger, members)}, and reports the alarm ${alarms}.`,
      },
    ];
  }

  const learnerIds = new Set(listedMembers(run).flatMap(({ isLearner, memberId }) => (isLearner ? [memberId] : [])));
  const learners = members.filter(({ status }) => learnerIds.has(status?.memberId ?? ""));
  if (learners.length > 0 && learners.length === members.length) {
    const role = run.program === "etcd" ? "as a learner, without a vote" : "without a vote";
    return [
      {
        id: "no-writes",
        members,
        summary: `${refusal} ${listHosts(run.ledger, members)}, which the cluster lists ${role}.`,
      },
    ];
  }

  return inOwnWords(run, "no-writes", members);
}

/** Groups the members by their logged error, and returns one failure state for each group. */
export function inOwnWords(run: FailedRun, id: State["id"], members: readonly MemberFacts[]): readonly State[] {
  return groupByFailureState(run, members).map((alike) => {
    const state = { id, members: alike, summary: describeFailureState(run, alike) };
    const [first] = alike;
    const quote = first && quoteOf(run, first);
    if (first === undefined || quote === undefined) return state;

    const condition = `${describeCondition(run, first, alike)}.`;
    return { ...state, condition, quote, quoteSource: quoteSourceOf(run, first) };
  });
}
