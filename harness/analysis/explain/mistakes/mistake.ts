import type { Diagnostic } from "../../../core/index.ts";
import type { RunbookPart } from "../../../ledger/index.ts";
import type { Diagnosis, FailedRun } from "../diagnosis.ts";
import type { StateId } from "../failure-states/state.ts";

/** A mistake that people make in a recovery. docs/contributing/add-a-mistake.md shows how to write one. */
export interface Mistake {
  /** Its name in result.json and in the notes of `read`. */
  readonly id: string;
  /** Where the fix is documented. */
  readonly source: string;
  /** Mistakes that leave the same evidence as this one. If one of them is found, this one is not reported. */
  readonly followsFrom?: readonly Mistake[];
  /** Failure states that leave the same evidence. If a step caused one of them, this mistake is not reported. */
  readonly followsFromStates?: readonly StateId[];
  /**
   * Set if the mistake can neither keep a member down nor stop the runbook, so that it cannot explain such a failure.
   */
  readonly isSideEffect?: true;
  /** Set if it can be found on any store, but its fix needs etcd's tools. Other stores get the cause without a fix. */
  readonly isFixForEtcd?: true;
  /**
   * Looks for the mistake in one command's text, for `drillbook read`. The note is an error if the command is wrong on
   * every cluster. It never affects a verdict.
   */
  note?(command: WrittenCommand): Pick<Diagnostic, "fix" | "message" | "severity"> | undefined;
  /** Looks for the mistake in what a run has recorded. It never reads a step's command or name. */
  find?(run: FailedRun): Diagnosis | undefined;
}

/** What a drill's platform and fault determine. A note is left out if these rule it out. */
export interface DrillFacts {
  readonly memberCount: number;
  /** Whether the store holds the state of a Kubernetes cluster. */
  readonly hasApiServers: boolean;
  /** What the fault deletes on every member. A machine's data is deleted with it. */
  readonly deletesAll: "data" | "machines" | undefined;
  /** Whether the members that the fault does not hit are a majority. */
  readonly sparesQuorum: boolean;
  /** The version that the drill asks for. Null if an installer decides it, and undefined for Drillbook's default. */
  readonly etcdVersion?: string | null | undefined;
}

/** A command of a runbook, with the text around it. */
export interface WrittenCommand {
  readonly text: string;
  /** Undefined if the runbook is read without a drill. */
  readonly drill: DrillFacts | undefined;
  /** The headings above the command, the outermost first. */
  readonly headings: readonly string[];
  /** The part of the runbook in which the plan runs the command. Undefined if no plan runs it. */
  readonly part: RunbookPart | undefined;
  readonly savesSnapshot: boolean;
  readonly restoresSnapshot: boolean;
  /** Whether it runs a program such as kubeadm or a script, which may do what no command's text shows. */
  readonly hasUnknownEffects: boolean;
  readonly earlier: readonly OtherCommand[];
  readonly later: readonly OtherCommand[];
  /** The text of the commands before and after it. */
  readonly before: string;
  readonly after: string;
  /** The prose, comments and headings that introduce it. */
  readonly leadIn: string;
  /** The machines of its block, separated by commas. Empty if no plan names them. */
  readonly machines: string;
  /** All prose and code below its block. */
  readonly laterText: string;
}

type OtherCommand = Pick<
  WrittenCommand,
  "hasUnknownEffects" | "headings" | "part" | "restoresSnapshot" | "savesSnapshot"
>;
