/** Which file a restore has read, and where that file came from. */
import { digestAfter, fileChanges, type FileChange } from "../../changes/index.ts";
import { restoredPathOf, type Ledger, type StepEntry } from "../../../ledger/index.ts";

/** The last change of the file that the step restored, or tried to. Undefined if its output does not name one. */
export function restoredFileOf(ledger: Ledger, step: StepEntry): FileChange | undefined {
  const path = restoredPathOf(step);
  const changes = fileChanges(ledger).filter(
    (change) => change.path === path && change.atMs <= step.atMs && digestAfter(change) !== undefined,
  );

  // Over ssh, the step's machine is not that of the file.
  return changes.findLast(({ node }) => node === step.node) ?? changes.at(-1);
}

/** The first file that had these contents. */
export function firstCopyOf(ledger: Ledger, file: FileChange): FileChange {
  return fileChanges(ledger).find((change) => digestAfter(change) === digestAfter(file)) ?? file;
}

/** Where the file of these restores first appeared. Undefined if none of them names its file. */
export function restoredOriginOf(ledger: Ledger, restores: readonly StepEntry[]): FileChange | undefined {
  const [restored] = restores.flatMap((step) => restoredFileOf(ledger, step) ?? []);
  return restored && firstCopyOf(ledger, restored);
}
