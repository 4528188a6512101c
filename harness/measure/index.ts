/** Derives durations from a ledger. Pure: no clock or network. */
export { alertRule, steadyTracker, type SteadyPlan, type SteadyStatus } from "./steady.ts";
export {
  longestUnwatched,
  loopLag,
  memberNodes,
  memberNodesAfter,
  nodePlaces,
  processorWaitMs,
  startingNodes,
  type NodePlace,
  type Span,
} from "./cluster.ts";
export { secondClusterLedger, secondClusterPlan } from "./second-cluster.ts";
export { knownCommands, type CommandRemark, type KnownCommands } from "./known-commands.ts";
export { LOAD_PHASES, loadMeasured, loadPhases, readThreshold, type LoadPhase, type LoadPhaseName } from "./load.ts";
export {
  endsTheWait,
  measureRecovery,
  nodeNames,
  steadyAfterRestart,
  steadyBeforeFault,
  steadyWhileWaiting,
  timeSpent,
  type Recovery,
  type RecoveryPart,
  type RecoveryTime,
  type Timeline,
  type TimeSpent,
} from "./recovery.ts";
