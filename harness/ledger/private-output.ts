/** What remains of a step in a run that gets secrets from outside the repository. No pattern finds them in every encoding. */
import { confirmationsOf, restoredPathOf } from "./confirmations.ts";
import { hasExitedWithError, hasSucceeded, type LedgerEntry, type StepEntry } from "./entries.ts";

/** Stands in the ledger for a text that may quote the user's backup or secrets. Recorded ledgers have it, so do not reword it. */
export const LEFT_OUT = "[left out; --show-data keeps it]";

/** Trims a step, and keeps only the server of a download, since a step can put a secret into a URL's path. */
export function withoutPrivateParts(entry: LedgerEntry, changedPaths: ReadonlySet<string>): LedgerEntry {
  if (entry.kind === "download") return { ...entry, url: URL.parse(entry.url)?.origin ?? LEFT_OUT };
  return entry.kind === "step" ? withoutPrivateOutput(entry, changedPaths) : entry;
}

/**
 * Keeps the stderr of a step that has failed, and the facts by which the verdict finds the line to blame.
 * @param changedPaths the paths that the ledger has already. Any other path in the output may be a secret.
 */
export function withoutPrivateOutput(entry: StepEntry, changedPaths: ReadonlySet<string>): StepEntry {
  const { hint, missing, stderrTail = "", ...step } = entry;
  const hasFailed = hasExitedWithError(step) || !hasSucceeded(step);
  const keptOutput = hasFailed ? stderrTail : "";
  const isAllLeftOut = keptOutput === "" && step.outputTail !== "";

  const confirmations = confirmationsOf(step);
  const restoredPath = restoredPathOf(step);

  return {
    ...step,
    outputTail: isAllLeftOut ? LEFT_OUT : keptOutput,
    outputFile: null,
    ...(confirmations.length > 0 && { confirmations }),
    ...(restoredPath !== undefined && changedPaths.has(restoredPath) && { restoredPath }),
    ...(hasFailed && hint !== undefined && { hint }),
    ...(missing !== undefined && { missing }),
  };
}
