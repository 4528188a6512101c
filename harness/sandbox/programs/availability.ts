/** Tells whether a drill could get a version of a program, without downloading or building it. */
import { DrillError } from "../../core/index.ts";
import { MIRROR_VARIABLE } from "./fetch-file.ts";
import { groupAt, haveVersion, localHost, type ProgramGroup, type ToolHost } from "./program.ts";
import { programGroupOf } from "./resolve.ts";
import { whyReleaseUnavailable } from "./source-release.ts";
import { lookUpVersion, SOURCES } from "./sources.ts";

/** @throws DrillError `environment` if no source has this version, and Go cannot build it either. */
export async function refuseUnavailableVersion(
  name: string,
  version: string,
  host: ToolHost = localHost(),
): Promise<void> {
  const group = groupAt(programGroupOf(name), version);
  // On other systems, a drill runs in a container, which gets its own programs.
  if (group.go !== undefined || process.platform !== "linux") return;
  if (await hasSourceBesidesRelease(group, host, version)) return;

  const reason = await whyReleaseUnavailable(group, host, version);
  if (reason === undefined) return;

  const programs = group.programs.map((program) => program.name).join(", ");
  const lines = [
    `Drillbook cannot get ${name} ${version}: ${reason}`,
    `Check the version. If it is right, put ${programs} ${version} on PATH, or set ${MIRROR_VARIABLE}.`,
  ];
  throw new DrillError("environment", "programs", lines.join("\n"));
}

/** A release that is in the cache already counts too. */
async function hasSourceBesidesRelease(group: ProgramGroup, host: ToolHost, version: string): Promise<boolean> {
  for (const source of group.sources) {
    const lookup = await lookUpVersion(SOURCES[source], group, host, version);
    if (lookup.kind === "ready" && haveVersion(lookup.programs, version)) return true;
    if (lookup.kind === "obtainable" && source !== "release") return true;
  }
  return false;
}
