/** `drillbook/extend`: what you need, besides `drillbook`, to write your own platform or fault. */

// Your own platform
export {
  commandFromFile,
  definePlatform,
  findService,
  kubeconfig,
  loadSite,
  makeAuthority,
  parseKubeconfig,
  parseOptions,
} from "./api.ts";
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
} from "./api.ts";

// Your own fault
export { defineFault } from "./fault/define-fault.ts";
export type { ChosenTargets, FaultContext, Probe } from "./fault/fault.ts";
export {
  eventually,
  onEveryNode,
  othersAcknowledgeNoWrite,
  probeDockerEmpty,
  processesGone,
  refusesConnections,
} from "./fault/probes.ts";
export { injectionError, killAll, memberIdOf, readLog, removeMember, signalAll, waitForExit } from "./fault/steps.ts";
export { chooseTarget, chooseTargets } from "./fault/targets.ts";
