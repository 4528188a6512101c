/** The interface between a drill's phases and its observers. drill/phases/observers.ts lists the observers. */
import type { ReadBackPass } from "../../ledger/index.ts";
import type { SettableWait } from "./deadline/deadline.ts";

/**
 * Records one aspect of a run, and repairs nothing. The moments come in this order, and the drill waits for each call.
 * A run may end after any of them, and then disposes the observer. An error breaks the run.
 */
export interface Observer extends Partial<AsyncDisposable> {
  /** The clients have started. The steps before the fault follow, or else the warm-up. */
  beforeBackup?(): Promise<void> | void;
  /** The steps before the fault have succeeded. Not called if there are none. */
  afterBackup?(): Promise<void> | void;
  /** The place for slow work: the drill waits for a steady cluster meanwhile. */
  duringWarmUp?(): Promise<void> | void;
  beforeFault?(): Promise<void> | void;
  /** The recovery time runs from here on, so return at once. */
  afterFault?(): void;
  /** Also called if a step has failed, or no runbook ran. */
  afterRunbook?(): void;
  /** The cluster is steady, or the wait for that is over. The clients still write. */
  afterRecovery?(): Promise<void> | void;
  /** The clients have stopped, and every key has been read. */
  afterReadBack?(recovery: RecoveryState): Promise<void> | void;
  /** One machine is back from its restart, and the next is due. The cluster is steady. */
  betweenRestarts?(): Promise<void> | void;
  /** Only if the cluster has survived the restart of every member. */
  afterRestart?(): Promise<void> | void;

  readonly service?: ObservedService;
}

export interface RecoveryState {
  readonly isSteady: boolean;
  /** Whether the drill goes on to the rolling restart. */
  readonly mayRestart: boolean;
  /** Set if a failed step has decided the verdict, so that the drill only records the state. */
  readonly endsAtStop?: true;
  /** With `--debug`: whether the wait has ended early, because the application answers with rows missing. */
  readonly lacksRows?: boolean;
}

/** What must work besides the store, such as Kubernetes' pods. The drill waits for it after the runbook and the restart. */
export interface ObservedService {
  /** The cluster gets at least as long as the service, which may work before every member is back. */
  readonly limit: Pick<SettableWait, "minMs" | "setting">;
  /** @param isCutShort asked before each try. If true, that try is the last. */
  awaitWorking(pass: ReadBackPass, isCutShort?: () => boolean): Promise<ServiceState>;
}

export interface ServiceState {
  /** Null if it could not be observed. */
  readonly holds: boolean | null;
  readonly problems: readonly string[];
}
