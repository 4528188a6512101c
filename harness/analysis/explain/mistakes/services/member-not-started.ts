import {
  dataDirectoryOf,
  hasCompleteChangeLog,
  isAutomaticStart,
  stepsOf,
  unrestoredNodes,
  type FileChange,
} from "../../../changes/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import type { FailedRun } from "../../diagnosis.ts";
import { stoppedAtOutage } from "../../facts/cluster.ts";
import {
  dataChangesIn,
  isFaultTarget,
  manifestOf,
  membersOf,
  startedMembers,
  stepsThatStarted,
  stepsThatStopped,
  type MemberFacts,
} from "../../facts/members.ts";
import { editsOf } from "../../facts/settings.ts";
import { loggedProblemsOf } from "../../facts/member-problems.ts";
import type { Mistake } from "../mistake.ts";
import { RECOVERY } from "../sources.ts";

export const memberNotStarted: Mistake = {
  id: "member-not-started",
  source: RECOVERY,
  followsFromStates: ["outside-unit"],

  find(run) {
    if (!run.hasFailed("converged") || !hasCompleteChangeLog(run.ledger)) return undefined;
    if (run.failedStep !== undefined && !stoppedAtOutage(run)) return undefined;

    const members = membersOf(run).filter((member) => isLeftDown(run, member));
    if (members.length === 0) return undefined;

    const summary = `${run.program} was never started on ${listHosts(run.ledger, members)}.`;
    // A start alone does not help while members of an empty cluster are left.
    const isStartEnough = unrestoredNodes(run.ledger).length === 0 && members.every((member) => hasData(run, member));
    const fix = isStartEnough ? `start it on ${listHosts(run.ledger, members)}.` : undefined;

    // If these members were prepared before the others were started, blame the step that started only the others.
    const preparations = members.map((member) => lastPreparationOf(run, member));
    const preparedAtMs = Math.max(...preparations.map((change) => change?.atMs ?? 0));
    const others = startedMembers(run)
      .filter(({ start }) => start.startedAtMs > preparedAtMs)
      .filter(({ start }) => !isAutomaticStart(run.ledger, start) || stepsThatStarted(run, start).length > 0);
    if (others.length > 0) {
      const steps = others.flatMap(({ start }) => stepsThatStarted(run, start));
      return { summary, steps, action: `started ${run.program} only on ${listHosts(run.ledger, others)}.`, fix };
    }

    const stops = members.flatMap((member) => stepsThatStopped(run, member));
    if (stops.length > 0) {
      return { summary, steps: stops, action: "stopped the member, and no step started it again.", fix };
    }
    return { summary, steps: stepsOf(preparations), action: "prepared the member, and no step started it.", fix };
  },
};

function isLeftDown(run: FailedRun, member: MemberFacts): boolean {
  if (member.isRunning || member.start !== undefined || manifestOf(member.before) !== undefined) return false;

  const preparation = lastPreparationOf(run, member);
  const wasTried = loggedProblemsOf(run, member).some(
    ({ lastAtMs }) => preparation && lastAtMs > preparation.atMs + LOG_DELAY_MS,
  );
  if (wasTried) return false;

  // After a failed step, a later one might have started a member that still lacks its data.
  if (run.failedStep !== undefined) return preparation?.after?.type === "data";
  return preparation !== undefined || stepsThatStopped(run, member).length > 0;
}

/** A member whose data is gone needs more than a start. */
function hasData(run: FailedRun, member: MemberFacts): boolean {
  const folder = member.before?.data?.path ?? "";
  const change = dataChangesIn(run, member.node, folder).at(-1);
  // The fault may have destroyed the data of its targets.
  if (change === undefined) return !isFaultTarget(run, member);

  const isInFolder = change.after?.type === "data" && dataDirectoryOf(change.path) === folder;
  return isInFolder && change.removedFiles === undefined;
}

/** A log is read once a second. */
const LOG_DELAY_MS = 1000;

function lastPreparationOf(run: FailedRun, { before, node }: MemberFacts): FileChange | undefined {
  if (before === undefined) return undefined;

  const changes = [...dataChangesIn(run, node, before.data?.path ?? ""), ...editsOf(run, before)];
  return changes.toSorted((first, second) => first.atMs - second.atMs).at(-1);
}
