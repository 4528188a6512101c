/** `drillbook/extend`: what you need, besides `drillbook`, to write your own platform or fault. */

// Your own platform
export {
  commandFromFile,
  definePlatform,
  findService,
  isLoopbackUrl,
  manifestImages,
  kubeconfig,
  loadSite,
  makeAuthority,
  minorOf,
  parseKubeconfig,
  parseOptions,
  readDataFile,
} from "./platform-api.ts";
export type {
  Access,
  Authority,
  CertificateSubject,
  Credentials,
  JoinToken,
  KeyPair,
  Member,
  SecondCluster,
  SetupContext,
  Site,
  SiteHost,
  SiteService,
  SnapFiles,
} from "./platform-api.ts";

// Your own fault
export { defineFault } from "./drill/fault/define-fault.ts";
export type { ChosenTargets, FaultContext, Probe } from "./drill/fault/fault.ts";
export {
  eventually,
  onEveryNode,
  othersAcknowledgeNoWrite,
  probeDockerEmpty,
  processesGone,
  refusesConnections,
} from "./drill/fault/probes.ts";
export {
  injectionError,
  killAll,
  memberIdOf,
  readLog,
  removeMember,
  signalAll,
  waitForExit,
} from "./drill/fault/steps.ts";
export { chooseTarget, chooseTargets } from "./drill/fault/targets.ts";
