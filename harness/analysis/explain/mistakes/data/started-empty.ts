import { stepsThatSet } from "../../../changes/index.ts";
import { hostName, listHosts } from "../../../../ledger/index.ts";
import { backupsOf } from "../../../measure/index.ts";
import { describeChange } from "../../facts/clues.ts";
import { emptyFounders } from "../../facts/cluster.ts";
import { dataChangesIn, stepsThatStarted, verbOfStart } from "../../facts/members.ts";
import { blameSetting, isOn } from "../../facts/settings.ts";
import { ignoredFailures, lastWordsOf } from "../../facts/steps.ts";
import { backupOnLostDisk } from "../backup/backup-on-lost-disk.ts";
import { noUsableBackup } from "../backup/no-usable-backup.ts";
import type { Mistake } from "../mistake.ts";
import { restoreIntoLiveFolder } from "../restore/restore-into-live-folder.ts";
import { restoreNotUsed } from "../restore/restore-not-used.ts";
import { RECOVERY } from "../sources.ts";

export const startedEmpty: Mistake = {
  id: "started-empty",
  source: RECOVERY,
  followsFrom: [noUsableBackup, backupOnLostDisk, restoreIntoLiveFolder, restoreNotUsed],
  followsFromStates: ["data-missing"],

  find(run) {
    const members = emptyFounders(run);
    const [first] = members.toSorted((left, right) => left.firstStart.startedAtMs - right.firstStart.startedAtMs);
    if (first === undefined) return undefined;

    const { before, firstStart, node } = first;
    const host = hostName(run.ledger, node);
    const folder = firstStart.data?.path ?? "";
    const summary = `${run.program} started empty on ${listHosts(run.ledger, members)}.`;

    const lateData = dataChangesIn(run, node, folder).find(({ after, atMs }) => after && atMs > firstStart.startedAtMs);
    if (before?.data && before.data.path !== folder && lateData === undefined) {
      return { summary, ...blameSetting(run, first, "data-dir") };
    }

    const removal = dataChangesIn(run, node, folder).findLast(({ atMs }) => atMs <= firstStart.startedAtMs);
    const wasRestored = dataChangesIn(run, node, folder).some(
      (change) => change !== removal && change.change === "created",
    );
    if (removal !== undefined && (wasRestored || isOn(firstStart, "force-new-cluster"))) {
      return {
        summary,
        steps: removal.steps,
        action: `${describeChange(removal)}, the data that ${host} needed to start.`,
        fix: `keep the data in ${folder}. If you need a backup of it, copy it instead of moving it.`,
      };
    }

    const failure = ignoredFailures(run).find(
      (step) => step.atMs < firstStart.startedAtMs && /snapshot/.test(step.outputTail),
    );
    if (failure !== undefined) {
      return { summary, steps: [failure], action: `failed, but the runbook continued: "${lastWordsOf(failure)}".` };
    }

    const steps = stepsThatStarted(run, firstStart);
    if (isOn(firstStart, "force-new-cluster")) {
      return {
        summary,
        steps: stepsThatSet(run, firstStart, "force-new-cluster"),
        action: `forced a new cluster on ${host}, which has no data.`,
      };
    }

    const hasBackup = backupsOf(run.ledger).usable.length > 0;
    return {
      summary,
      steps,
      action: `${verbOfStart(run, firstStart)} ${run.program} without data in ${folder}.`,
      fix:
        hasBackup && steps.length > 0
          ? `before {line}, restore a backup into ${folder} on ${listHosts(run.ledger, members)}.`
          : undefined,
    };
  },
};
