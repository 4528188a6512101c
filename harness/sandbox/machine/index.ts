/** Provides a drill's machines, using Linux namespaces or Docker. Such a backend is called a substrate. */
export type * from "./substrate.ts";
export type { Machine, Shell } from "./machine.ts";
export type { Disk, FileStats } from "./disk/disk.ts";
export { folderDisk } from "./disk/open-disk.ts";
export { engineEnvironment, RUN_LABEL, runDocker, type EngineAddress } from "./containers/engine.ts";
export {
  capabilitiesNotInNamespaces,
  capabilitiesOfCommands,
  CAPABILITIES,
  DOCKER_ONLY,
  type AbsentCapability,
  type Capability,
} from "./capabilities.ts";
export * from "./external-network/download-access.ts";
export { isDownloadUrl, isOfSite, mayBeListed, type DownloadRules } from "./external-network/download-rules.ts";
export { DOWNLOAD_AUTHORITY_NAME } from "./external-network/trust-download-proxy.ts";
export { readProc } from "./process/labelled-processes.ts";
export * from "./process/process-log.ts";
export { processState } from "./process/process-state.ts";
export {
  openProcessSubstrate,
  SUBSTRATES,
  SYSTEM_PROGRAMS,
  type HostSupport,
  type SubstrateOpenOptions,
  type HostSetup,
} from "./kinds.ts";
export { isolationCommand, type WorkerIsolation } from "./process/isolation.ts";
export { bootTestMachine } from "./process/try-machine.ts";
export { serviceCgroupSuffix } from "./namespaces/group.ts";
export { atNormalPriority, raiseHarnessPriority, inNewSession } from "./process/own-session.ts";
export * from "./process/private-folder.ts";
export * from "./process/registry.ts";
export { ownToolsVariables, RESET_ETCDCTL } from "./own-tools.ts";
export {
  isExecutable,
  privateEvidenceDirOf,
  removeTree,
  runsFolder,
  runStateFolder,
  stateFolder,
  stateFolderPath,
  SYSTEM_PATH,
  workDirOf,
} from "./process/paths.ts";
export { HAS_VARIABLES_MARK, UNSET_LIST_VARIABLE, VARIABLES_FILE } from "./shell-driver.ts";
export { HostError, NoCgroupError } from "./host-error.ts";
export { whyOneUser } from "./process/user-ids.ts";
export { inotifyProblem, kernelVersionProblem, trafficControlProblem, type KernelProblem } from "./kernel.ts";
export { BootError, ShutdownError } from "./reboot-errors.ts";
export { programText } from "./program-text.ts";
export { openRelay } from "./relay.ts";
export { runOn } from "./run-on.ts";
export { installSessionsUnit, SHUTDOWN_MARKER } from "./shutdowns.ts";
export { installSystemBus } from "./system-bus.ts";
export { withMemberContainers } from "./containers/member-containers.ts";
export { controlPlane, ETCD_CONTAINER, type ControlPlaneDriver, kindMachine } from "./kind/control-plane.ts";
export { localImageName } from "./kind/load-images.ts";
export { createKindCluster, type KindCluster } from "./kind/kind.ts";
export { podNode } from "./kind/pod-node.ts";
export { watchPodProcesses, type PodProcesses } from "./kind/pod-processes.ts";
export {
  configFileOf,
  hostCommandOf,
  pathOnDisk,
  startTimeOf,
  type ProcessStart,
  type StartListener,
} from "./process/process-start.ts";
export { isSystemService } from "./namespaces/disk.ts";
export { manifestsOf } from "./kind/static-pods.ts";
export { SYSTEM_NAMESPACES } from "./kind/stop-workloads.ts";
