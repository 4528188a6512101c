import { entriesOf, hostName } from "../../../../ledger/index.ts";
import { areEffectsKnown, restoreFolderIn } from "../commands.ts";
import type { Mistake } from "../mistake.ts";
import { RECOVERY } from "../sources.ts";
import { membersOf, membersStillServing } from "../../facts/members.ts";
import { lastWordsOf } from "../../facts/steps.ts";
import { restoresIntoLiveCluster } from "./restored-into-live-cluster.ts";

/** From etcdutl/snapshot/v3_snapshot.go. Ansible escapes the quotes. */
const REFUSAL = /data-dir \\?"([^"\\]+)\\?" (?:not empty|exists)/;

export const restoreIntoLiveFolder: Mistake = {
  id: "restore-into-live-folder",
  source: RECOVERY,

  note(command) {
    const folder = restoreFolderIn(command);
    if (folder !== "/var/lib/etcd" || command.drill?.deletesAll !== undefined) return undefined;
    if (restoresIntoLiveCluster(command) || !areEffectsKnown(command.earlier)) return undefined;

    // The same command may empty the directory before it restores, for example in a single call of ssh.
    const [ownStart] = command.text.split("snapshot restore");
    const before = `${command.before}\n${ownStart}`;
    if (/\b(?:rm|mv|find) .*(?:\/var\/lib\/etcd|\$|\{\{)/.test(before) || before.includes("state=absent")) {
      return undefined;
    }

    return {
      severity: "note",
      message: `No command before it empties ${folder}, and the restore refuses a directory that is not empty.`,
      fix: "Move the old data away first.",
    };
  },

  find(run) {
    const step = entriesOf(run.ledger, "step").findLast(
      ({ outputTail, part }) => part === "recovery" && REFUSAL.test(outputTail),
    );
    const folder = REFUSAL.exec(step?.outputTail ?? "")?.[1];
    if (step === undefined || membersOf(run).every(({ restore }) => restore !== undefined)) return undefined;

    // The verdict quotes the first machine on which the runbook has failed.
    const { failedStep } = run;
    const otherError =
      failedStep?.line === step.line && !REFUSAL.test(failedStep.outputTail) ? lastWordsOf(failedStep) : undefined;
    const otherHost = hostName(run.ledger, failedStep?.node ?? "workstation");
    const elsewhere =
      otherError === undefined ? "" : ` On ${otherHost}, it failed for another reason: "${otherError}".`;
    const where = step.node === null || step.node === "workstation" ? "" : ` on ${hostName(run.ledger, step.node)}`;

    // Any other directory may hold the backup. If other members still serve, no restore may be needed at all.
    const isDataDirectory = membersOf(run).some(({ before }) => before?.data?.path === folder);
    const canMove = isDataDirectory && membersStillServing(run).length === 0;

    return {
      summary: `etcd's restore${where} refuses the non-empty directory ${folder}.`,
      steps: [step],
      action: `tried to restore into a directory that is not empty.${elsewhere}`,
      fix: canMove ? `before {line}, stop etcd and run mv ${folder} ${folder}.old.` : undefined,
    };
  },
};
