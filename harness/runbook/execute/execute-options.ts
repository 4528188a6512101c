/** The execution options that Markdown runbooks and code runbooks share. */
import type { Cluster } from "../../sandbox/cluster/index.ts";
import type { RunContext } from "../../core/index.ts";
import type { EntryOf, MemberStatus, Recorder, RunbookPart, StepEntry, Variant } from "../../ledger/index.ts";
import type { MachineDriver } from "../../sandbox/machine/index.ts";
import type { RoleBinding } from "../../sandbox/store/index.ts";
import type { Reboots } from "./reboots.ts";
import type { ExecutedCommand } from "../dependencies/dependency.ts";

export interface NamedMachine {
  readonly name: string;
  readonly machine: MachineDriver;
}

/** A step that is running. */
export type StartedStep = Required<Pick<StepEntry, "file" | "id" | "line" | "node">>;

export interface StepListener {
  /** For the progress display. The ledger has a step only once it has ended. */
  readonly onStepStart?: ((step: StartedStep) => void) | undefined;
}

/** Keeps the changes of one step apart from those of the next. */
export interface ChangeObserver {
  /** What was recorded so far, with the real paths. */
  readonly changes: readonly EntryOf<"file-change">[];
  /**
   * Records what has changed up to a step's start or end. Default: now.
   * @returns the time from which a change belongs to the next step.
   */
  settle(boundaryMs?: number): Promise<number>;
  /** Like `settle`, for a step's start. If the step before has only just been settled, the two share that boundary. */
  settleBeforeStep(): Promise<number>;
  /** Leaves out what has changed since the last boundary, because the harness did it. No step may be running. */
  skip(): Promise<void>;
}

/**
 * Resolves with true once the machine's member, which the block has started, runs and waits for peers. A member whose
 * cluster had a quorum when the block began does not count as waiting. Resolves with false once the signal aborts.
 */
export type QuorumWatch = (machine: MachineDriver, signal: AbortSignal) => Promise<boolean>;

/** Tells whether a start waits for a quorum, so that the next machine can begin, and whether it waits in vain. */
export interface QuorumObserver {
  /** Call it when a block for several machines begins. */
  watchBlock(): QuorumWatch;
  /** Whether the unit runs the machine's member, was started after `sinceMs`, and can never become ready. Never throws. */
  isStartHopeless?(machine: MachineDriver, unit: string, sinceMs: number): Promise<boolean>;
}

/** The cluster that the steps operate on. */
export interface Target {
  /** The node for each role (a machine name in the runbook, e.g. `survivor`). A role without a node is "unbound". */
  readonly bindings: readonly RoleBinding[];
  /** What the diagnosis has found out for the shells, e.g. `FAILED_MEMBER_ID`. */
  readonly variables?: Readonly<Record<string, string>>;
  /** The cluster's machines. They are only used to run steps, since nothing but the runbook may change the cluster. */
  readonly cluster: Pick<Cluster, "nodes" | "workstation" | "roleEnvironment"> & Partial<Pick<Cluster, "probeAccess">>;
  /** What each member showed at the diagnosis. */
  readonly statuses?: readonly MemberStatus[];
}

/** The options for executing the preparation or the recovery, in any form. */
export interface PartOptions extends Target {
  readonly runbook: StepListener & { readonly file: string; readonly siteVariables?: readonly string[] | undefined };
  readonly part: RunbookPart;
  /** The value selected for each choice that steps test with `if`. Null if the runbook has no choices. */
  readonly variant: Variant | null;
  /** Looks up the cluster selected by a `namesCluster` step. Returns null for an unknown name. */
  readonly findCluster?: (name: string) => Promise<Target | null>;
  readonly recorder: Recorder;
  readonly run: RunContext;
  readonly changeLog?: ChangeObserver | undefined;
  /** Called just before a step of code is recorded, if its entry does not show all that it has run. */
  readonly onExecuted?: ((command: ExecutedCommand) => void) | undefined;
  /** Default: none. */
  readonly quorum?: QuorumObserver | undefined;
  /** Set by `executeRunbook`. */
  readonly reboots?: Reboots;
  /** Executes the whole part a second time, in new shells, after this pause. */
  readonly repeatAfter?: (() => Promise<void>) | undefined;
  /** With `--debug`: 2 or more, once the user has continued after a failure. */
  readonly attempt?: number;
  /** Whether each step leaves its shell's variables for the user (shell-state.ts). Default: false. */
  readonly savesShellState?: boolean;
}

/** The options of one start from the top. */
export interface StartOptions extends PartOptions {
  /** Set in the second run of `repeatAfter`. */
  readonly isRepetition?: true;
}

/** Keeps the files of a retried step's output apart. */
export function attemptSuffix({ attempt }: PartOptions): string {
  return attempt === undefined ? "" : `-attempt-${attempt}`;
}
