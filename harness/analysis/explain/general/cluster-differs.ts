/** Explains why a running cluster lacks something, such as keys, by finding the steps that changed that part of it. */
import { clusterChanges, lateKeyWrites, removalOf, stepsOf, stepsThatSet } from "../../changes/index.ts";
import { listOf, plural, unique } from "../../../core/index.ts";
import { entriesOf, hostName, listHosts } from "../../../ledger/index.ts";
import { nodeInfosOf } from "../../measure/index.ts";
import type { Diagnosis, FailedRun } from "../diagnosis.ts";
import { describeChange } from "../facts/clues.ts";
import { hasStartedEmpty, narrowByOutput } from "../facts/cluster.ts";
import { startedMembers } from "../facts/members.ts";
import { isOn } from "../facts/settings.ts";

export function clusterDiffers(run: FailedRun): Diagnosis | undefined {
  if (run.failedStep !== undefined) return undefined;

  return memberMissing(run) ?? goneAtRestart(run) ?? contentsChanged(run) ?? dataReplaced(run);
}

function memberMissing(run: FailedRun): Diagnosis | undefined {
  const finding = run.summaryOf("membership-as-promised");
  const changes = clusterChanges(run, "member");
  const missing = nodeInfosOf(run.ledger).filter(({ node }) => !run.nodes.includes(node));
  const removals = changes.filter(
    ({ change, name }) => change === "removed" && missing.some(({ peerUrl }) => peerUrl === name),
  );
  if (finding === undefined || removals.length === 0) return undefined;

  // A restore or --force-new-cluster also drops members, but no leader is running then to show when it happened.
  const founders = startedMembers(run).flatMap((member) => {
    const forced = member.starts.find((start) => isOn(start, "force-new-cluster"));
    return forced ? stepsThatSet(run, forced, "force-new-cluster") : stepsOf([member.restore]);
  });
  const removed = missing.filter(({ peerUrl }) => removals.some(({ name }) => name === peerUrl));
  return {
    summary: `${run.program} no longer has a member on ${listHosts(run.ledger, removed)}.`,
    background: finding,
    steps: founders.length > 0 ? founders : narrowByOutput(run, stepsOf(removals), "member-removed"),
    action: `permanently removed ${listHosts(run.ledger, removed)} from the cluster.`,
    checkId: "membership-as-promised",
  };
}

function goneAtRestart(run: FailedRun): Diagnosis | undefined {
  const member = startedMembers(run).find(({ restart }) => restart?.data && restart.data.found !== "data");
  if (member?.restart === undefined) return undefined;

  const { node, restart, start } = member;
  const hasMoved = restart.data?.path !== start.data?.path;
  return {
    summary: `${run.program} on ${hostName(run.ledger, node)} found no data in ${restart.data?.path} after a reboot.`,
    steps: hasMoved
      ? stepsThatSet(run, start, "data-dir")
      : stepsOf([removalOf(run, { node, path: start.data?.path ?? "" })]),
    action: "did not keep the data in place for the next start.",
  };
}

function contentsChanged(run: FailedRun): Diagnosis | undefined {
  const finding = run.summaryOf("acknowledged-writes-kept");
  const losses = entriesOf(run.ledger, "start-data-compared")
    .flatMap(({ differences }) => differences)
    // No watch records when a generated object changes.
    .filter(({ kind }) => kind !== "object")
    .filter(({ change }) => change === "gone" || change === "changed");
  if (finding === undefined) return undefined;

  // Writes that came with replaced data are not missing because of a deletion.
  const hasLostWrites = run.lostWrites.length > 0;
  const hasNewData = startedMembers(run).some((member) => member.dataWrite !== undefined || hasStartedEmpty(member));
  if (hasLostWrites && hasNewData) return undefined;

  const lostSubjects = losses.map(({ kind }) => (kind === "key" || kind === "lease" ? "keys" : "authentication"));
  const subjects = unique([...lostSubjects, ...(hasLostWrites ? (["keys"] as const) : [])]);

  // A client that still writes after the runbook may also have made the writes during its steps.
  const hasOtherWriter = lateKeyWrites(run.ledger).length > 0;
  const isAnyGone = hasLostWrites || losses.some(({ change }) => change === "gone");
  const changes = subjects
    .flatMap((subject) => clusterChanges(run, subject))
    .filter(({ change }) => change !== "added")
    .filter(({ change, subject }) => !hasOtherWriter || subject !== "keys" || (change === "removed" && isAnyGone));
  if (changes.length === 0) return undefined;

  const actions = changes.map(({ change, count, subject }) =>
    subject === "keys" && change === "removed" ? `deleted ${plural(count, "key")}` : `changed the ${subject}`,
  );
  return {
    summary: `The runbook deleted or changed data in ${run.program}.`,
    background: finding,
    steps: narrowByOutput(run, stepsOf(changes), "keys-deleted", "auth-changed"),
    action: `${listOf(actions)}.`,
  };
}

function dataReplaced(run: FailedRun): Diagnosis | undefined {
  const finding = run.summaryOf(
    "acknowledged-writes-kept",
    "members-agree",
    "read-back-complete",
    "revision-monotonic",
  );
  const members = startedMembers(run).filter(({ dataWrite }) => dataWrite !== undefined);
  const write = members[0]?.dataWrite;
  if (finding === undefined || write === undefined) return undefined;

  // Restored data is only as good as its snapshot, so the step that saved or chose the snapshot is as likely to be
  // wrong as the restore.
  const hasLostWrites = run.lostWrites.length > 0;
  const isCopy = members.some(({ restore }) => restore === undefined);
  const hasOnlyGoneBack = run.hasFailed("revision-monotonic") && !run.hasFailed("acknowledged-writes-kept");
  const isDataWrong =
    (hasLostWrites && isCopy) || hasOnlyGoneBack || run.hasFailed("members-agree", "read-back-complete");
  if (!isDataWrong) return undefined;

  const steps = stepsOf(members.map(({ dataWrite, restore }) => restore ?? dataWrite));
  const action = write.removedFiles
    ? describeChange(write)
    : `wrote the data that ${listHosts(run.ledger, members)} started with`;
  const data = hasOnlyGoneBack ? "data from an earlier revision" : "data that the runbook had replaced";
  return {
    summary: `${run.program} started on ${listHosts(run.ledger, members)} with ${data}.`,
    background: finding,
    steps,
    action: `${action}.`,
    ...(hasOnlyGoneBack && { checkId: "revision-monotonic" }),
  };
}
