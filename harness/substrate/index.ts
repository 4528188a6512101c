/** Substrates: where nodes live. */
export type * from "./substrate.ts";
export { engineEnvironment, tellEngine, type EngineAddress } from "./docker/engine.ts";
export { RUN_LABEL } from "./docker/labelled.ts";
export { makeRunNetwork } from "./docker/run-network.ts";
export { cleanLogs } from "./process/clean-logs.ts";
export { SUBSTRATES, type Footing, type OpenOptions, type Prepared } from "./kinds.ts";
export { absentInNamespaces, isolationCommand, type WorkerIsolation } from "./process/isolation.ts";
export { tryMachine } from "./process/try-machine.ts";
export { controlGroup } from "./machine/group.ts";
export { openProcessSubstrate } from "./process/open.ts";
export { spawnInOwnSession } from "./process/own-session.ts";
export { atNormalPriority, raiseHarnessPriority } from "./process/priority.ts";
export {
  cleanRun,
  howToEnter,
  leftovers,
  markKept,
  registerRun,
  unregisterRun,
  type Leftover,
} from "./process/registry.ts";
export { readLogFrom } from "./process/process-log.ts";
export { auditResidue } from "./process/residue.ts";
export { stateFolder, workDirOf } from "./process/state-folder.ts";
export { UNSET_VARIABLE } from "./shell-driver.ts";
