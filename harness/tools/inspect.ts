/** Collects the data for `doctor` without building or installing anything. */
import { messageOf } from "../core/index.ts";
import { BASE_IMAGE, dockerClient, findEngine, imageId, type DockerEngine, type NoDockerEngine } from "./docker.ts";
import { thisMachine, type Look, type ProgramSourceId, type ResolvedProgram, type ToolMachine } from "./program.ts";
import { FAMILIES } from "./families.ts";
import { SOURCES } from "./resolve.ts";
import { knownVersions, type KnownVersion } from "./source-go.ts";

export interface ToolReport {
  readonly family: string;
  readonly programs: readonly string[];
  /** Only some drills need it. */
  readonly isOptional: boolean;
  /** `ready`: a drill starts at once; `obtainable`: the next run makes them first; `missing`: no place has them. */
  readonly state: "ready" | "obtainable" | "missing";
  readonly resolved: readonly ResolvedProgram[];
  /** Built or pinned versions for `--with`. */
  readonly versions: readonly KnownVersion[];
  readonly buildsUnpinned: boolean;
  /** In lookup order. */
  readonly places: readonly PlaceReport[];
}

export interface PlaceReport {
  readonly source: ProgramSourceId;
  readonly title: string;
  readonly because: string;
  readonly state: Look["kind"];
  readonly detail: string;
  readonly remedy: string | null;
}

export async function inspectTools(machine: ToolMachine = thisMachine()): Promise<readonly ToolReport[]> {
  return Promise.all(
    FAMILIES.map(async (family) => {
      const looks: { readonly look: Look; readonly place: PlaceReport }[] = [];
      for (const load of SOURCES) {
        const source = await load();
        if (!family.places.includes(source.id)) continue;
        const look = await source.look(family, machine).catch((error: unknown): Look => ({
          kind: "absent",
          reason: messageOf(error),
          remedy: "repair this installation of Drillbook",
        }));
        const { id, title, because } = source;
        looks.push({ look, place: { source: id, title, because, state: look.kind, ...describeLookup(look) } });
      }
      const taken = looks.find(({ look }) => look.kind !== "absent")?.look;
      return {
        family: family.name,
        programs: family.programs.map(({ name }) => name),
        isOptional: family.isOptional,
        state: taken === undefined || taken.kind === "absent" ? "missing" : taken.kind,
        resolved: taken?.kind === "ready" ? taken.programs : [],
        versions: knownVersions(family, machine),
        buildsUnpinned: family.go?.buildsUnpinned === true,
        places: looks.map(({ place }) => place),
      };
    }),
  );
}

export interface DockerReport {
  readonly client: string | null;
  readonly engine: Pick<DockerEngine, "version" | "clientVersion" | "whose"> | null;
  readonly trouble: NoDockerEngine | null;
  /** The machines' base image. `id` is null if the engine lacks it. */
  readonly base: { readonly reference: string; readonly id: string | null };
}

export async function inspectDocker(machine: ToolMachine = thisMachine()): Promise<DockerReport> {
  const found = await findEngine(machine);
  const client = dockerClient(machine) ?? null;
  if (!("version" in found)) return { client, engine: null, trouble: found, base: { reference: BASE_IMAGE, id: null } };
  const { clientVersion, version, whose } = found;
  const id = (await imageId(found, BASE_IMAGE)) ?? null;
  return { client, engine: { version, clientVersion, whose }, trouble: null, base: { reference: BASE_IMAGE, id } };
}

function describeLookup(look: Look): Pick<PlaceReport, "detail" | "remedy"> {
  switch (look.kind) {
    case "ready":
      return { detail: describeVersions(look.programs), remedy: null };
    case "obtainable":
      return { detail: look.how, remedy: null };
    case "absent":
      return { detail: look.reason, remedy: look.remedy };
  }
}

function describeVersions(programs: readonly ResolvedProgram[]): string {
  const libraries = new Map(programs.flatMap((one) => one.libraries).map(({ name, version }) => [name, version]));
  return [...programs.map(({ name, version }) => [name, version] as const), ...libraries]
    .map(([name, version]) => `${name} ${version}`)
    .join(", ");
}
