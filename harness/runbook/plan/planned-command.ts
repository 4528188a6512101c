import type { RunbookPart } from "../../ledger/index.ts";
import type { Entry, PlanFile, PlanPath } from "./plan-file.ts";

/** The part of the runbook that a planned command stands for. */
export interface WrittenText {
  readonly text: string;
  /** The line of each command in it. There are several if the plan replaces a whole block, and none in sample output. */
  readonly lines: readonly number[];
}

/** One command of the plan. */
export interface PlannedCommand {
  readonly line: number;
  /** The first line of the code block or paragraph that holds the command. */
  readonly block: number;
  /** The path of that block's or paragraph's entry in the plan. */
  readonly path: PlanPath;
  /** The path of the command's own entry, if it has one below its block's. */
  readonly commandPath?: PlanPath;
  readonly name: string;
  readonly part: RunbookPart;
  /** The drill's machines, separated by commas. Null if they are not known or the command is skipped. */
  readonly on: string | null;
  /** The shells in which the command runs, outermost first, each given by the command that opens it, e.g. `ssh n2`. */
  readonly shells: readonly string[];
  /** For a skipped command, the reason. */
  readonly command: string;
  readonly how: "as written" | "replaced" | "skipped";
  /** Unset for a command that the plan adds. */
  readonly written?: WrittenText;
  /** Its positions in the list of `writtenCommandsOf`. Set when the plan becomes steps. */
  readonly commandIndexes?: readonly number[];
  /** Whether the command is taken from its block, so that it follows the block's changes. */
  readonly isOwnText: boolean;
  /** The words that are replaced or skipped. */
  readonly quote?: string;
  /** Set if the command is the plan's own, so that its failure is not the runbook's. */
  readonly planLine?: number;
  /** The variables that the command takes from its shell only because the plan lists them. */
  readonly listed?: readonly string[];
  /** The fields of the entries that apply to the command. On the workstation, also the plan's `workingDirectory`. */
  readonly entry: Entry & Pick<PlanFile, "workingDirectory">;
}
