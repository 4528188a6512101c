/** What this computer must provide before a platform can start. */
import { fileURLToPath } from "node:url";
import type { Capability } from "../machine/index.ts";
import { storeOf } from "../store/index.ts";
import { kindNodeImage, LOAD_BALANCER_IMAGE, type OwnProgram } from "../tools/index.ts";
import { hasFeature } from "./features.ts";
import type { Platform } from "./platform.ts";

/** The programs to install (see tools/). `NAME@next` is the next minor version, for `run --upgrade`. */
export function requiredPrograms(platform: Platform): readonly string[] {
  const { member, programs } = platform;
  const names = Object.keys(programs);

  if (hasFeature(platform, "pods")) names.push("kind", "kubectl");
  if ("staticPod" in member.runsAs && !names.includes("crictl")) names.push("crictl");
  if (member.upgrade !== undefined) names.push(`${storeOf(platform).program}@next`);
  return names;
}

/** The versions that the platform pins, by program. */
export function pinnedVersions({ programs }: Platform): Readonly<Record<string, string>> {
  const versions: Record<string, string> = {};

  for (const [name, source] of Object.entries(programs)) {
    if (source !== "built-in" && "version" in source) versions[name] = source.version;
  }
  return versions;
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
  if (hasFeature(platform, "small-disk")) capabilities.push("own-disks");
  if (platform.addresses !== undefined) capabilities.push("own-addresses");
  return capabilities;
}

/** The container images to pull if they are missing. */
export function requiredImages(platform: Platform): readonly string[] {
  if (!hasFeature(platform, "pods")) return [];

  const { kind, member, members } = platform;
  const images = [kindNodeImage(kind?.version)];
  if ("staticPod" in member.runsAs && members.length > 1) images.push(LOAD_BALANCER_IMAGE);
  return [...images, ...(kind?.images ?? []), ...(kind?.podImages ?? [])];
}
