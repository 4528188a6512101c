import {
  changesOn,
  dataDirectoryOf,
  historyOf,
  isBelow,
  isWrite,
  removalOf,
  stepsOf,
  type FileChange,
} from "../../../changes/index.ts";
import { listHosts } from "../../../../ledger/index.ts";
import type { Diagnosis, FailedRun } from "../../diagnosis.ts";
import { manifestOf, membersStillServing, restoreOf, startedMembers, type StartedMember } from "../../facts/members.ts";
import { editsOf, fileOfSetting } from "../../facts/settings.ts";
import { restoreFolderIn } from "../commands.ts";
import type { Mistake } from "../mistake.ts";
import { notReloaded } from "../services/not-reloaded.ts";
import { settingIgnored } from "../settings/setting-ignored.ts";
import { RECOVERY } from "../sources.ts";

export const restoreNotUsed: Mistake = {
  id: "restore-not-used",
  source: RECOVERY,
  followsFrom: [notReloaded, settingIgnored],

  note(command) {
    const { after } = command;
    const folder = restoreFolderIn(command);
    if (folder === undefined || !/\b(?:cp|mv) .*\bdefault\.etcd/.test(after)) return undefined;

    return {
      message: `The restore writes to ${folder}, but a later command uses default.etcd, which no command creates.`,
      fix: "Restore into the directory that etcd uses, or change its data-dir.",
      severity: "error",
    };
  },

  find(run) {
    if (!run.hasFailed("converged", "acknowledged-writes-kept", "objects-intact", "damage-repaired")) return undefined;

    const found = startedMembers(run).flatMap((member) => {
      const data = unusedRestoreOn(run, member);
      return data === undefined ? [] : [{ member, ...blame(run, member, data) }];
    });
    const [first] = found;
    if (first === undefined) return undefined;

    const members = found.map(({ member }) => member);
    return {
      summary: `etcd on ${listHosts(run.ledger, members)} does not use the restored data.`,
      steps: stepsOf(found),
      action: first.action,
      // A member that did use the restored data could not join those that still serve.
      fix: membersStillServing(run).length === 0 ? first.fix : undefined,
    };
  },
};

/** The change that put restored data where the member does not look for it. */
function unusedRestoreOn(run: FailedRun, { dataWrite, node, start }: StartedMember): FileChange | undefined {
  if (dataWrite !== undefined || start.data === null) return undefined;

  return changesOn(run, node).findLast((change) => {
    if (change.after?.type !== "data" || change.change === "access" || change.atMs > start.startedAtMs) return false;

    // The backup steps may test their snapshot with a restore.
    if (change.steps.some(({ part }) => part === "preparation")) return false;

    const write = historyOf(run, change).findLast(isWrite);
    const isGone = removalOf(run, { node, path: change.path, atMs: start.startedAtMs }) !== undefined;
    return write !== undefined && restoreOf(run, write) !== undefined && !isGone;
  });
}

function blame(run: FailedRun, member: StartedMember, data: FileChange): Omit<Diagnosis, "summary"> {
  const { before, start } = member;
  const folder = dataDirectoryOf(data.path);
  const used = start.data?.path ?? "";
  const file = fileOfSetting(start, "data-dir");
  const pointAtIt = manifestOf(start)
    ? `in ${file}, set the hostPath of the data volume to ${folder}, and keep --data-dir at its mountPath`
    : `set data-dir to ${folder} in ${file} before the start`;

  const edits = editsOf(run, start, start.startedAtMs);
  if (before !== undefined && before.data?.path !== used) {
    const place = start.data?.isInContainer ? `${used} inside its container` : used;
    return {
      steps: stepsOf(edits.filter(isWrite)),
      action: `pointed etcd at ${place}, but the data is in ${folder}.`,
      fix: `${pointAtIt}.`,
    };
  }

  const misses = edits.filter(({ change }) => change === "unchanged");
  if (misses.length > 0 && !isBelow(folder, used)) {
    return {
      steps: stepsOf(misses),
      action: `changed nothing in ${file}, so etcd still uses ${used}, and not ${folder}.`,
      fix: `${pointAtIt}.`,
    };
  }

  if (data.change === "moved" || data.sameAs !== undefined) {
    return {
      steps: data.steps,
      action: `put the restored data at ${data.path}, but etcd looks for ${used}/member.`,
      fix: `move the old ${used} away first, and then put the restored data at ${used}/member. If the target directory already exists, mv and cp put the source inside it.`,
    };
  }

  const action = `restored into ${folder}, but etcd uses ${used}.`;
  const restoreThere = `restore into ${used}, which you must empty first, and use that directory in the later steps.`;
  return {
    steps: data.steps,
    action,
    fix: mayUse(run, member, data) ? `${pointAtIt}. Or ${restoreThere}` : restoreThere,
  };
}

function mayUse(run: FailedRun, { node, start }: StartedMember, { path }: FileChange): boolean {
  return start.user === "root" || start.user === historyOf(run, { node, path }).at(-1)?.after?.owner;
}
