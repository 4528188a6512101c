import { entriesOf, hostName, type Ledger, type StepEntry } from "../../../../ledger/index.ts";
import { arrivalOf, backupsOf, backupWrites, preparationChanges, takesAway } from "../../../measure/index.ts";
import type { Mistake } from "../mistake.ts";

/** The backup steps succeed, but save nothing that can be restored. */
export const noUsableBackup: Mistake = {
  id: "no-usable-backup",
  source: "https://etcd.io/docs/v3.6/op-guide/recovery/",
  isFixForEtcd: true,

  find({ hasFailed, ledger, program }) {
    const { files } = backupsOf(ledger);
    if (!hasFailed("backup-usable") || files.some(({ kind }) => kind !== "damaged")) return undefined;

    const summary = `The backup steps left no usable backup of ${program}.`;
    const damaged = files.filter((file) => file.kind === "damaged");
    const [first] = damaged.toSorted((a, b) => (arrivalOf(ledger, a)?.atMs ?? 0) - (arrivalOf(ledger, b)?.atMs ?? 0));
    if (first !== undefined) {
      return {
        summary,
        steps: arrivalOf(ledger, first)?.steps ?? [],
        action: `left ${first.path} on ${hostName(ledger, first.node)}, which cannot be restored: ${first.problem}.`,
        fix: "store the file from `etcdctl snapshot save` unchanged.",
      };
    }

    const lastWrite = backupWrites(ledger).at(-1);
    if (lastWrite === undefined) {
      return { summary, steps: failedAttempts(ledger), action: "saved no snapshot." };
    }

    const removal = preparationChanges(ledger).findLast((change) => takesAway(change, lastWrite));
    if (removal === undefined) return { summary, steps: [], action: "kept no snapshot." };

    const failedCopies = toleratedFailures(ledger).filter(({ startMs }) => (startMs ?? 0) > lastWrite.atMs);
    if (failedCopies.length > 0) {
      return { summary, steps: failedCopies, action: `failed, and ${lastWrite.path} was removed anyway.` };
    }

    return {
      summary,
      steps: removal.steps,
      action: `removed ${lastWrite.path} on ${hostName(ledger, lastWrite.node)}, which was the last copy.`,
    };
  },
};

function toleratedFailures(ledger: Ledger): readonly StepEntry[] {
  return entriesOf(ledger, "step").filter(({ exitCode, part }) => part === "preparation" && (exitCode ?? 0) !== 0);
}

/**
 * Finds the step that most likely should have saved the snapshot. Later steps fail only because the snapshot is
 * missing.
 */
function failedAttempts(ledger: Ledger): readonly StepEntry[] {
  const failures = toleratedFailures(ledger);
  const emptyFiles = preparationChanges(ledger).filter(
    ({ after, change }) => change === "created" && after?.sizeBytes === 0,
  );
  const leftEmptyFile = emptyFiles.flatMap(({ steps }) => steps);
  const declared = entriesOf(ledger, "step").filter(({ backup }) => backup);

  const candidates = [
    leftEmptyFile.filter((step) => failures.includes(step)).slice(0, 1),
    // A false shell condition also exits with 1, but prints nothing, so require some output.
    failures.filter(({ exitCode, outputBytes }) => outputBytes > 0 || exitCode !== 1).slice(0, 1),
    leftEmptyFile,
    failures,
  ];
  return candidates.find(({ length }) => length > 0) ?? declared;
}
