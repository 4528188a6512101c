/** Reports which programs and Docker engine are available, for `drillbook doctor`. Builds and installs nothing. */
import { messageOf } from "../../core/index.ts";
import {
  BASE_IMAGE,
  dockerClient,
  findEngine,
  findImage,
  imageId,
  type DockerEngine,
  type NoDockerEngine,
} from "./docker.ts";
import { PROGRAM_GROUPS } from "./families.ts";
import { localHost, type Lookup, type ProgramGroup, type ToolHost } from "./program.ts";
import { knownVersions } from "./source-go.ts";
import { SOURCES } from "./sources.ts";

export type ToolReport = Awaited<ReturnType<typeof inspectProgramGroup>>;

export async function inspectTools(host: ToolHost = localHost()): Promise<readonly ToolReport[]> {
  return Promise.all(PROGRAM_GROUPS.map(async (group) => inspectProgramGroup(group, host)));
}

/** Of the families of these programs, the titles of those that no source can provide here. */
export async function missingPrograms(names: readonly string[]): Promise<readonly string[]> {
  const groups = PROGRAM_GROUPS.filter(({ programs }) => programs.some(({ name }) => names.includes(name)));
  const reports = await Promise.all(groups.map(async (group) => inspectProgramGroup(group, localHost())));
  return reports.filter(({ state }) => state === "missing").map(({ title }) => title);
}

async function inspectProgramGroup(group: ProgramGroup, host: ToolHost) {
  const lookupFromError = (error: unknown): Lookup => ({
    kind: "absent",
    reason: messageOf(error),
    remedy: "reinstall Drillbook",
  });

  let usedLookup: Exclude<Lookup, { kind: "absent" }> | undefined;
  const sources = [];
  for (const source of group.sources) {
    const { isPinned, reason, lookUp, title } = SOURCES[source];
    const lookup = await lookUp(group, host).catch(lookupFromError);

    // A tested version in the cache is used before any download or build.
    if (lookup.kind === "ready" && isPinned && usedLookup?.kind !== "ready") usedLookup = lookup;
    if (lookup.kind !== "absent") usedLookup ??= lookup;
    const remedy = lookup.kind === "absent" ? lookup.remedy : null;
    sources.push({ source, title, reason, state: lookup.kind, detail: describeLookup(lookup), remedy });
  }

  return {
    family: group.name,
    title: group.title ?? group.name,
    programs: group.programs.map(({ name }) => name),
    isOptional: group.isOptional,
    /** `obtainable` means that the next run builds or downloads the programs first. */
    state: usedLookup?.kind ?? ("missing" as const),
    resolved: usedLookup?.kind === "ready" ? usedLookup.programs : [],
    /** The built or pinned versions that `--with` can select. */
    versions: knownVersions(group, host),
    buildsUnpinned: group.go?.buildsUnpinned === true,
    sources,
  };
}

export interface DockerReport {
  readonly client: string | null;
  readonly engine: Pick<DockerEngine, "version" | "clientVersion"> | null;
  readonly error: NoDockerEngine | null;
  /** The machines' base image. `id` is null if the engine lacks it. */
  readonly base: { readonly reference: string; readonly id: string | null };
}

export async function inspectDocker(host: ToolHost = localHost()): Promise<DockerReport> {
  const engine = await findEngine(host);
  const client = dockerClient(host) ?? null;
  if (!("version" in engine)) return { client, engine: null, error: engine, base: { reference: BASE_IMAGE, id: null } };

  const { clientVersion, version } = engine;
  const reference = (await findImage(engine, BASE_IMAGE)) ?? BASE_IMAGE;
  const id = (await imageId(engine, reference)) ?? null;
  return { client, engine: { version, clientVersion }, error: null, base: { reference, id } };
}

function describeLookup(lookup: Lookup): string {
  if (lookup.kind === "absent") return lookup.reason;
  if (lookup.kind === "obtainable") return lookup.how;
  const components = [...lookup.programs, ...lookup.programs.flatMap(({ libraries }) => libraries)];
  return [...new Set(components.map(({ name, version }) => `${name} ${version}`))].join(", ");
}
