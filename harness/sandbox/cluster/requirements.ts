/** What this computer must provide before a platform can start. */
import { fileURLToPath } from "node:url";
import { badInput } from "../../core/index.ts";
import type { Capability } from "../machine/index.ts";
import { storeOf } from "../store/index.ts";
import {
  DEFAULT_KUBERNETES,
  etcdOfKubeadm,
  isMissingInVersion,
  kindNodeImage,
  KUBERNETES,
  LOAD_BALANCER_IMAGE,
  programGroupOf,
  refuseOldVersion,
  type OwnProgram,
} from "../programs/index.ts";
import { hasFeature, hasLoadBalancer } from "./features.ts";
import type { Platform } from "./platform.ts";

/** The programs that the platform names, but its version of etcd lacks. */
export function programsMissingInVersion(platform: Platform): readonly string[] {
  const versions = pinnedVersions(platform);
  const builtIn = Object.keys(platform.programs).filter((name) => platform.programs[name] === "built-in");
  return builtIn.filter((name) => isMissingInVersion(name, versions));
}

/** The platform's programs that its machines get. */
export function providedPrograms(platform: Platform): readonly string[] {
  const missing = programsMissingInVersion(platform);
  return Object.keys(platform.programs).filter((name) => !missing.includes(name));
}

/** The programs that every drill on this platform needs. */
export function requiredPrograms(platform: Platform): readonly string[] {
  const { member } = platform;
  const names = [...providedPrograms(platform)];

  if (hasFeature(platform, "pods")) names.push("kind", "kubectl");
  if ("staticPod" in member.runsAs && !names.includes("crictl")) names.push("crictl");
  if (hasCharts(platform) && !names.includes("helm")) names.push("helm");
  return names;
}

/** The next minor version of the store, which only the check `can-be-upgraded` needs. */
export function nextStoreProgram(platform: Platform): string {
  return `${storeOf(platform).program}@next`;
}

/** Whether Drillbook installs a Helm chart on this platform. */
export function hasCharts({ kind }: Platform): boolean {
  return (kind?.charts ?? []).length > 0;
}

/** Programs that every machine has if the drill names them. They are too large to fetch for every drill. */
export function onDemandPrograms(platform: Platform): readonly string[] {
  if (!hasFeature(platform, "kubeadm")) return [];

  const stubs = platform.site?.stubs.map(({ name }) => name) ?? [];
  return ["helm", "velero"].filter((name) => !stubs.includes(name));
}

/**
 * Applies the versions of `--with` to a platform. On kind, the servers come from images.
 * @throws DrillError `usage` for a version that its servers would not have.
 */
export function withVersions(platform: Platform, versions: Readonly<Record<string, string>> = {}): Platform {
  const { program } = storeOf(platform);
  if (!hasFeature(platform, "pods")) return withStoreVersion(platform, versions[program]);

  const isStaticPod = "staticPod" in platform.member.runsAs;
  const comesWithImage = isStaticPod || !(program in platform.programs);
  if (program in versions && comesWithImage) {
    const problem = `${platform.name} cannot run with ${program} ${versions[program]}: its ${program} comes with an image`;
    throw badInput(`${problem}. ${isStaticPod ? "Choose kubernetes=VERSION instead" : "Leave the option out"}.`);
  }

  const version = versions["kubernetes"] ?? platform.kind?.version ?? DEFAULT_KUBERNETES;
  refuseOldVersion(KUBERNETES, version);
  return withStoreVersion({ ...platform, kind: { ...platform.kind, version } }, versions[program]);
}

function withStoreVersion(platform: Platform, version: string | undefined): Platform {
  const { program } = storeOf(platform);
  if (version === undefined || !(program in platform.programs)) return platform;

  const pinned = { ...platform, programs: { ...platform.programs, [program]: { version } } };
  refuseOldStore(pinned);
  return pinned;
}

/**
 * Applies the files of `--with`, whose paths are absolute, to a platform.
 * @throws DrillError `usage` if one of the two is missing, or the platform runs no snap.
 */
export function withSnapFiles(platform: Platform, { base, snap }: Readonly<Record<string, string>> = {}): Platform {
  if (snap === undefined && base === undefined) return platform;

  if (platform.withSnap === undefined) {
    throw badInput(`${platform.name} cannot run a snap. --with snap= needs a drill on microk8s() with Kubernetes.`);
  }
  if (snap === undefined || base === undefined) {
    throw badInput("Pass both --with snap=FILE and --with base=FILE. The base is a snap such as core22.");
  }
  return platform.withSnap(platform, { snap, base });
}

/** On kind, kubectl and etcd's tools must fit the servers. */
function versionsOnKind({ kind, member, programs }: Platform): Record<string, string> {
  const kubernetes = kind?.version ?? DEFAULT_KUBERNETES;
  const hasEtcdTools = programs["etcdctl"] === "built-in" || programs["etcdutl"] === "built-in";

  return "staticPod" in member.runsAs && hasEtcdTools
    ? { kubernetes, etcd: etcdOfKubeadm(kubernetes) }
    : { kubernetes };
}

/** The versions that the platform pins, by program. */
export function pinnedVersions(platform: Platform): Readonly<Record<string, string>> {
  const { programs } = platform;
  const versions = hasFeature(platform, "pods") ? versionsOnKind(platform) : {};

  for (const [name, source] of Object.entries(programs)) {
    // The programs of a group, such as etcd and its tools, have one version.
    if (source !== "built-in" && "version" in source) versions[programGroupOf(name).name] = source.version;
  }
  return versions;
}

/** @throws DrillError `usage` if the platform pins a version of Kubernetes or of its store that no drill can run. */
export function refuseOldVersions(platform: Platform): void {
  const { kubernetes } = pinnedVersions(platform);
  if (kubernetes !== undefined) refuseOldVersion(KUBERNETES, kubernetes);

  refuseOldStore(platform);
}

/** @throws DrillError `usage` if the platform pins a version of its store that it cannot run. */
export function refuseOldStore(platform: Platform): void {
  const { program } = storeOf(platform);
  const version = pinnedVersions(platform)[program];
  if (version === undefined) return;

  const { site } = platform;
  const isFromSite = site?.versions.etcd === version && site.installation === undefined;
  refuseOldVersion(programGroupOf(program), version, isFromSite ? site.file : undefined);

  // A platform whose members run in containers builds their image from all of its programs.
  const [missing] = programsMissingInVersion(platform);
  const buildsImage =
    program in platform.programs && (hasFeature(platform, "pods") || hasFeature(platform, "containers"));
  if (missing !== undefined && buildsImage) {
    throw badInput(
      `${platform.name} cannot run with ${program} ${version}, which has no ${missing}. Use a later version.`,
    );
  }
}

/** The programs that the platform brings itself, by name. */
export function ownProgramsOf({ programs }: Platform): Readonly<Record<string, OwnProgram>> {
  const ownPrograms: Record<string, OwnProgram> = {};

  for (const [name, source] of Object.entries(programs)) {
    if (source === "built-in" || "version" in source) continue;

    // Convert a URL, since the source is sent to another process as JSON.
    ownPrograms[name] = "file" in source && source.file instanceof URL ? { file: fileURLToPath(source.file) } : source;
  }
  return ownPrograms;
}

export function requiredCapabilities(platform: Platform): readonly Capability[] {
  const capabilities: Capability[] = [];

  if (hasFeature(platform, "pods")) capabilities.push("containers");
  if (hasFeature(platform, "containers")) capabilities.push("own-engines");
  if (platform.member.disk?.bytes !== undefined) capabilities.push("own-disks");
  if (platform.addresses !== undefined) capabilities.push("own-addresses");

  // An image's files and services belong to several users.
  const hasUsers = Object.keys(platform.site?.users ?? {}).some((name) => name !== "root");
  if (hasUsers || platform.site?.baseImage !== undefined) capabilities.push("several-users");
  return capabilities;
}

/** The container images to pull if they are missing. */
export function requiredImages(platform: Platform): readonly string[] {
  if (!hasFeature(platform, "pods")) return [];

  const { kind } = platform;
  const images = [kindNodeImage(kind?.version)];
  if (hasLoadBalancer(platform)) images.push(LOAD_BALANCER_IMAGE);
  return [...images, ...(kind?.images ?? []), ...(kind?.podImages ?? [])];
}
