/** The features of a platform. They are derived from its declaration, so they are known before anything starts. */
import type { StoreSpec, UnsupportedFeatures } from "../../ledger/index.ts";
import { storeOf, STORES, type ClusterSettings, type StoreName } from "../store/index.ts";
import type { Member, Platform } from "./platform.ts";
import { mayHash, timeoutsForData } from "./start-data.ts";

const STORE_FEATURES = Object.fromEntries(Object.keys(STORES).map((name) => [name, name])) as Record<StoreName, string>;

/** What a platform may provide and a fault may require, each with its description. */
export const PLATFORM_FEATURES = {
  ...STORE_FEATURES,
  keys: 'a workload of keys (workloadKind: "keys")',
  machines: "a machine for each member",
  power: "machines that can be switched off",
  services: "members that run as services or containers",
  containers: "members that run as Docker containers",
  pods: "members that run as pods",
  kubeadm: "a kubeadm control plane",
  shop: "the namespace shop, as on kind() and on microk8s() with API servers",
  "small-disk": "a small data disk at the same path on all members",
  pki: 'the key of the CA on its members (authorityKey: "with-members"), or on any machine of a site with install',
} as const;

/** Something that a fault needs from its platform. It follows from the platform's `store` and `member`. */
export type PlatformFeature = keyof typeof PLATFORM_FEATURES;

export function featuresOf({ member, site, store, workloadKind = "keys" }: Platform): readonly PlatformFeature[] {
  const features = [store, ...featuresOfMember(member)];

  if (workloadKind === "keys") features.push("keys");
  if (workloadKind === "objects" && "staticPod" in member.runsAs) features.push("kubeadm", "shop");
  if (workloadKind === "objects" && "service" in member.runsAs && member.apiServer) features.push("shop");
  if (member.disk !== undefined) features.push("small-disk");
  if (member.pki?.authorities.length || mayHaveInstalledAuthority(site)) features.push("pki");
  return features;
}

/** Before the install, nobody knows whether the installer leaves the key of its CA on a machine. */
function mayHaveInstalledAuthority(site: Platform["site"]): boolean {
  return site?.install !== undefined && site.installation?.authorities.length !== 0;
}

function featuresOfMember({ runsAs }: Member): readonly PlatformFeature[] {
  if ("staticPod" in runsAs) return ["pods", "machines", "power"];
  if ("container" in runsAs) return ["containers", "services", "machines"];
  if ("statefulSet" in runsAs) return ["pods"];
  return ["services", "machines", "power"];
}

export function hasFeature(platform: Platform, feature: PlatformFeature): boolean {
  return featuresOf(platform).includes(feature);
}

/** The variable that holds the load balancer's IP address in a runbook's shells. */
export const LOAD_BALANCER_VARIABLE = "LOAD_BALANCER_ADDRESS";

/** kind puts a load balancer in front of several control planes. */
export function hasLoadBalancer({ member, members }: Platform): boolean {
  return "staticPod" in member.runsAs && members.length > 1;
}

/** etcd and a node of MicroK8s each need about 200 MB. */
const DEFAULT_DISK_BYTES = 256 * 1024 * 1024;

/** Mounts the platform's small disk, if it has a place for one. */
export function withSmallDisk(platform: Platform): Platform {
  const { member } = platform;
  if (member.disk === undefined) return platform;

  const { bytes = DEFAULT_DISK_BYTES, path } = member.disk;
  return { ...platform, member: { ...member, disk: { path, bytes } } };
}

/** Whether a drill ends with a reboot of the member's machine. Otherwise it restarts only the member. */
export function isRebooted(member: Member): boolean {
  return featuresOfMember(member).includes("power");
}

/** What cannot be done or observed on this platform, each with the reason. */
export function unsupportedOn(platform: Platform): UnsupportedFeatures {
  const unsupported = { ...storeOf(platform).unsupported };

  if (!mayHash(platform)) unsupported["state-hash"] = "hashing this much data would block the members' writes";
  return unsupported;
}

/** The same, as a ledger's header records it. */
export function storeSpecOf(platform: Platform): StoreSpec {
  const unsupported = unsupportedOn(platform);
  return mayHash(platform) ? { unsupported } : { unsupported, isTooLargeToHash: true };
}

/** The members and the spares. */
export function nodeNamesOf({ members, spares = [] }: Pick<Platform, "members" | "spares">): readonly string[] {
  return [...members, ...spares];
}

/** Kubernetes' worker nodes. */
export function workerNamesOf({ kind }: Platform): readonly string[] {
  const { workers = 0 } = kind ?? {};
  return typeof workers === "number" ? Array.from({ length: workers }, (_, index) => `worker-${index}`) : workers;
}

export function electionTimeoutMsOf(platform: Platform): number {
  return platform.electionTimeoutMs ?? storeOf(platform).defaults.electionTimeoutMs;
}

/** The rates and timeouts for which this platform needs other values than a drill's defaults. */
export function clusterSettingsOf(platform: Platform): Partial<ClusterSettings> {
  const settings = { ...storeOf(platform).defaults.settings };

  // Kubernetes' defaults may be longer than its data requires.
  for (const [name, timeoutMs] of Object.entries(timeoutsForData(platform)) as [keyof ClusterSettings, number][]) {
    settings[name] = Math.max(settings[name] ?? 0, timeoutMs);
  }
  return { ...settings, ...platform.settings };
}

/** Whether a CA has signed the certificate of the members' client port, so that a client needs credentials. */
export function needsClientCertificate({ tls }: Pick<Member, "tls">): boolean {
  return tls?.client !== false && tls?.selfSigned !== true;
}
