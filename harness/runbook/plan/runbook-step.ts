/** A step of a Markdown runbook, as its plan makes it. */
import type { StepEntry, Variant } from "../../ledger/index.ts";
import type { SavedValue } from "./plan-file.ts";

/** One command on one machine. The ledger's `step` entry documents the fields that both have. */
export interface RunbookStep extends Pick<
  StepEntry,
  | "backup"
  | "commandIndexes"
  | "expect"
  | "id"
  | "line"
  | "mayFailEdit"
  | "mutates"
  | "onlyIf"
  | "parallel"
  | "part"
  | "planLine"
  | "replaced"
  | "role"
  | "written"
> {
  /** The command as `read` prints it. */
  readonly command: string;
  /** The script that gives `command` to the machine's shell, or to a shell such as `ssh` that runs in it. */
  readonly text: string;
  /** Set if the step runs in such a nested shell. `probe` fails once that has ended, and `script` opens it again. */
  readonly logins?: { readonly probe: string; readonly script: string };
  readonly timeoutMs: number;
  /** For how long the step runs again after a failure. Default: it runs once. */
  readonly retryMs?: number;
  /** Set if the command does nothing but start this systemd unit, so that it fails if the start does. */
  readonly startedUnit?: string;
  /** Steps with the same number are a block that runs on one machine after another, unless a start waits for a quorum. */
  readonly inTurn?: number;
  /** The step's last line of output names the cluster that later steps run on. */
  readonly namesCluster: boolean;
  /** Set if the step saves values from its output. */
  readonly savedOutput?: {
    readonly values: readonly SavedValue[];
    /** Whether the command runs on several machines, each of which keeps its own values. */
    readonly isPerMachine: boolean;
    /** Fetches the output from the step's shell. */
    readonly printScript: string;
  };
  /** The names of the saved outputs that `text` has as `{{NAME}}`. */
  readonly usedOutputs?: readonly string[];
  /** The names of the plan's `secrets` that `text` has as `{{NAME}}`. */
  readonly usedSecrets?: readonly string[];
  /** Set for Drillbook's own snapshot, which has a shell of its own with all variables. */
  readonly isSnapshot: boolean;
  /** The line of the plan's `variables`, which is at fault if the step prints `UNSET_VARIABLE_MARKER`. */
  readonly variablesLine: number;
}

/** A step prints this line if its shell lacks a variable that the plan lists. */
export const UNSET_VARIABLE_MARKER = "drillbook-unset-variable";

/** Whether a step runs: it has no `if`, or `variant` selects that value. */
export function runsInVariant({ onlyIf }: Pick<RunbookStep, "onlyIf">, variant: Variant | null): boolean {
  return onlyIf === null || onlyIf.values.includes(variant?.[onlyIf.choice] ?? "");
}
