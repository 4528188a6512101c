import { removalOf, type FileChange } from "../../changes/index.ts";
import { entriesOf, hostName, type StepEntry } from "../../../ledger/index.ts";
import type { Diagnosis, FailedRun } from "../diagnosis.ts";
import { describeChange } from "../facts/clues.ts";

/** Blames the step that removed a file which the failed step needed, instead of the failed step itself. */
export function fileTakenAway(run: FailedRun): Diagnosis | undefined {
  const step = run.failedStep;
  const removal = step && removalNamedBy(run, step);
  if (step === undefined || removal === undefined) return undefined;

  return {
    summary: `${removal.from ?? removal.path} no longer exists on ${hostName(run.ledger, removal.node)}.`,
    steps: removal.steps,
    action: `${describeChange(removal)}, which line ${step.line} needs.`,
  };
}

function removalNamedBy(run: FailedRun, step: StepEntry): FileChange | undefined {
  const complaint = step.outputTail.split("\n").findLast((line) => /no such file/i.test(line));
  const paths = complaint?.match(/\/[\w./-]+\w/g) ?? [];

  // A step on the workstation may reach any machine.
  const nodes = entriesOf(run.ledger, "node").map(({ node }) => node);
  const machines = step.node === "workstation" ? [step.node, ...nodes] : [step.node ?? ""];
  const removals = machines.flatMap((node) => paths.map((path) => removalOf(run, { node, path })));

  // Count only removals by earlier lines. In a loop over machines, a later line may have cleaned up on the previous
  // machine.
  return removals.find((removal) => removal?.steps.every(({ file, line }) => file !== step.file || line < step.line));
}
