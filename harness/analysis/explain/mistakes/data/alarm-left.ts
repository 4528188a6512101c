import { clusterChanges, stepsAt, stepsOf, stepsThatSet } from "../../../changes/index.ts";
import { entriesOf, hostName, listHosts, type StepEntry } from "../../../../ledger/index.ts";
import { statusOf } from "../../../measure/index.ts";
import type { Diagnosis, FailedRun } from "../../diagnosis.ts";
import { hasStartedEmpty, narrowByOutput, probesInRecovery } from "../../facts/cluster.ts";
import { membersOf, startedMembers, stepsThatStarted, type MemberFacts } from "../../facts/members.ts";
import { FULL_SHARE, isFull, QUOTA_SETTING, quotaBytesOf } from "../../facts/quota.ts";
import { stepsThatConfirmed } from "../../facts/steps.ts";
import { summaryOfState } from "../../failure-states/index.ts";
import type { Mistake } from "../mistake.ts";
import { notReloaded } from "../services/not-reloaded.ts";
import { quotaLowered } from "../settings/quota-lowered.ts";
import { settingIgnored } from "../settings/setting-ignored.ts";
import { missingBumpOf } from "../restore/bump-support.ts";
import { QUOTA } from "../sources.ts";

const DISARM = "etcdctl alarm disarm";

/** etcd's alarms, and what a client prints if it fails because of one. */
const ALARMS = [
  { name: "NOSPACE", error: /NOSPACE|space exceeded/, blame: blameNoSpace },
  { name: "CORRUPT", error: /CORRUPT|corrupt cluster/, blame: blameCorruption },
];

export const alarmLeft: Mistake = {
  id: "alarm-left",
  source: QUOTA,
  followsFrom: [notReloaded, settingIgnored, quotaLowered],
  followsFromStates: ["data-missing", "stale-process"],

  find(run) {
    const members = membersOf(run);
    const alarm = ALARMS.find(({ name }) => members.some(({ status }) => status?.alarms?.includes(name)));
    if (alarm === undefined || members.some(({ isRunning }) => !isRunning)) return undefined;
    if (run.failedStep && !alarm.error.test(run.failedStep.outputTail)) return undefined;

    const summary = summaryOfState(run, "no-writes") ?? `etcd has the alarm ${alarm.name}.`;
    const blame = alarm.blame(run, members);
    return blame && { summary, ...blame };
  },
};

/** Undefined unless every damaged member has new data. Disarming the alarm before that would hide the corruption. */
function blameCorruption(run: FailedRun): Omit<Diagnosis, "summary"> | undefined {
  const damagedNodes = entriesOf(run.ledger, "fault").at(-1)?.targets ?? [];
  const rebuilt = startedMembers(run).filter((member) => hasStartedEmpty(member) || member.restore !== undefined);
  const isDamageLeft = membersOf(run).some(
    ({ node }) => damagedNodes.includes(node) && rebuilt.every((member) => member.node !== node),
  );

  const lastStart = rebuilt
    .map(({ start }) => start)
    .toSorted((first, second) => first.startedAtMs - second.startedAtMs)
    .at(-1);
  if (isDamageLeft || lastStart === undefined) return undefined;

  // An alarm that was raised after the repair is about new damage.
  if (hasAlarmAppearedSince(run, lastStart.startedAtMs)) return undefined;

  const host = hostName(run.ledger, lastStart.node);
  return {
    steps: stepsThatStarted(run, lastStart),
    action: `brought ${host} back with new data, but no later step disarmed the alarm.`,
    fix: `once etcd runs on ${host}, run ${DISARM}.`,
  };
}

function hasAlarmAppearedSince(run: FailedRun, sinceMs: number): boolean {
  return clusterChanges(run, "alarm").some(({ change, untilMs }) => change === "added" && untilMs >= sinceMs);
}

function blameNoSpace(run: FailedRun, members: readonly MemberFacts[]): Omit<Diagnosis, "summary"> {
  const restores = members.flatMap(({ restore }) => restore ?? []);
  if (restores[0] !== undefined && !hasAlarmAppearedSince(run, restores[0].atMs)) {
    // After a restore with --mark-compacted, etcdctl compact fails with "required revision has been compacted".
    const condition =
      missingBumpOf(run.ledger) === undefined ? "If you restore without --mark-compacted, first" : "First";
    const compactFirst = `${condition} run etcdctl compact with the current revision.`;
    return {
      steps: stepsOf(restores),
      action: "restored the alarm with the snapshot.",
      fix: `once etcd runs, run etcdctl defrag --cluster, and then ${DISARM}. ${compactFirst}`,
    };
  }

  const full = members.filter(isFull);
  const room = roomMadeOn(
    run,
    members.filter((member) => !isFull(member)),
  );

  if (full.length === 0) {
    if (room === undefined) return { steps: [], action: "left the alarm on.", fix: `at the end, run ${DISARM}.` };

    const action = `${room.action}, but no later step disarmed the alarm.`;
    return { steps: room.steps, action, fix: `at the end, run ${DISARM}.` };
  }
  if (room === undefined) return blameHalfDoneWork(run, full);

  const stillFull = `The database is still full on ${listHosts(run.ledger, full)}.`;
  return {
    steps: room.steps,
    action: `${room.action} only on ${listHosts(run.ledger, room.members)}. ${stillFull}`,
    fix: `${room.remedyForAll}, and then run ${DISARM}.`,
  };
}

interface Room {
  readonly members: readonly MemberFacts[];
  readonly steps: readonly StepEntry[];
  readonly action: string;
  /** How to do the same for every member. */
  readonly remedyForAll: string;
}

/** What the steps did to free space on these members. Undefined if the members always had enough space. */
function roomMadeOn(run: FailedRun, members: readonly MemberFacts[]): Room | undefined {
  const raised = members.filter(({ before, start }) => before && start && quotaBytesOf(start) > quotaBytesOf(before));
  if (raised.length > 0) {
    const steps = raised.flatMap(({ start }) => (start ? stepsThatSet(run, start, QUOTA_SETTING) : []));
    return { members: raised, steps, action: "raised the quota", remedyForAll: "raise it on every member" };
  }

  const shrunk = members.filter((member) => stepsThatShrank(run, member).length > 0);
  if (shrunk.length === 0) return undefined;

  const suspects = shrunk.flatMap((member) => stepsThatShrank(run, member));
  const steps = narrowByOutput(run, suspects, "defragmented");
  return { members: shrunk, steps, action: "freed space", remedyForAll: "run etcdctl defrag --cluster" };
}

/** A database shrinks only if a defragmentation follows a compaction. */
function blameHalfDoneWork(run: FailedRun, full: readonly MemberFacts[]): Omit<Diagnosis, "summary"> {
  const compaction = stepsThatConfirmed(run, "compacted").at(-1);
  const defragmentation = stepsThatConfirmed(run, "defragmented").at(-1);
  const stillFull = `the database still fills its quota on ${listHosts(run.ledger, full)}`;

  if (compaction === undefined) {
    const fix = `run etcdctl compact with the current revision, then etcdctl defrag --cluster, and then ${DISARM}.`;
    return defragmentation === undefined
      ? { steps: [], action: `ended while ${stillFull}.`, fix }
      : { steps: [defragmentation], action: `defragmented, but ${stillFull}.`, fix };
  }

  // If the database is still full after both, the live keys may need all that space, so don't suggest another
  // compaction.
  if (defragmentation !== undefined && defragmentation.atMs >= compaction.atMs) {
    return { steps: [compaction, defragmentation], action: `compacted and defragmented, but ${stillFull}.` };
  }

  return {
    steps: [compaction],
    action: "compacted, and no later step made the database smaller.",
    fix: `after {line}, run etcdctl defrag --cluster, and then ${DISARM}.`,
  };
}

function stepsThatShrank(run: FailedRun, { node }: MemberFacts): readonly StepEntry[] {
  const sizes = probesInRecovery(run).flatMap((probe) => {
    const bytes = statusOf(probe, node)?.dataBytes;
    return bytes === undefined ? [] : [{ ...probe, bytes }];
  });

  const index = sizes.findLastIndex(({ bytes }, position) => bytes < FULL_SHARE * (sizes[position - 1]?.bytes ?? 0));
  const shrunk = sizes[index];
  return shrunk === undefined ? [] : stepsAt(run.ledger, { sinceMs: sizes[index - 1]?.sentAtMs, atMs: shrunk.atMs });
}
