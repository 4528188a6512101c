/** What `doctor` shows: of each program every place in order, what it has, and why it is asked where it is; and Docker. Makes nothing. */
import { messageOf } from "../core/index.ts";
import { BASE_IMAGE, dockerClient, findEngine, imageId, type DockerEngine, type NoDockerEngine } from "./docker.ts";
import { thisMachine, type Look, type ProgramSourceId, type ResolvedProgram, type ToolMachine } from "./program.ts";
import { FAMILIES } from "./families.ts";
import { SOURCES } from "./resolve.ts";
import { knownVersions, type KnownVersion } from "./source-go.ts";

/** One family of programs, as a drill would get it now. */
export interface ToolReport {
  /** E.g. `etcd`. */
  readonly family: string;
  readonly programs: readonly string[];
  /** Whether drills run without them, but for those of a system of their own. */
  readonly isOptional: boolean;
  /** `ready`: a drill starts at once; `obtainable`: the next run makes them first; `missing`: no place has them. */
  readonly state: "ready" | "obtainable" | "missing";
  /** The ones that would run now; empty unless ready. */
  readonly resolved: readonly ResolvedProgram[];
  /** Other versions for `--with`: those that are built already, and those whose modules are pinned. */
  readonly versions: readonly KnownVersion[];
  /** Whether that is so of any published version. */
  readonly buildsUnpinned: boolean;
  /** Every place, in the order in which a run asks them; the first that is not absent is taken. */
  readonly places: readonly PlaceReport[];
}

export interface PlaceReport {
  readonly source: ProgramSourceId;
  readonly title: string;
  readonly because: string;
  readonly state: Look["kind"];
  /** What is there, what it takes to have it, or what is missing. */
  readonly detail: string;
  /** What to do to have the programs from here; null when there is nothing to do. */
  readonly remedy: string | null;
}

/** Looks at every place; makes nothing. Asks a Docker engine and unknown programs on PATH, so it may take a second. */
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
        looks.push({ look, place: { source: id, title, because, state: look.kind, ...wordsOf(look) } });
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

/** Docker, as a drill in containers would find it now. */
export interface DockerReport {
  /** Absolute path of the client; null: there is none. */
  readonly client: string | null;
  /** The engine that answers; null: none does. */
  readonly engine: Pick<DockerEngine, "version" | "clientVersion" | "whose"> | null;
  /** Why none answers and what to do; null: one does. */
  readonly trouble: NoDockerEngine | null;
  /** The image that those of the machines are built on. `id`: null: the engine does not have it yet. */
  readonly base: { readonly reference: string; readonly id: string | null };
}

/** Asks the engine twice, so it may take a second. */
export async function inspectDocker(machine: ToolMachine = thisMachine()): Promise<DockerReport> {
  const found = await findEngine(machine);
  const client = dockerClient(machine) ?? null;
  if (!("version" in found)) return { client, engine: null, trouble: found, base: { reference: BASE_IMAGE, id: null } };
  const { clientVersion, version, whose } = found;
  const id = (await imageId(found, BASE_IMAGE)) ?? null;
  return { client, engine: { version, clientVersion, whose }, trouble: null, base: { reference: BASE_IMAGE, id } };
}

function wordsOf(look: Look): Pick<PlaceReport, "detail" | "remedy"> {
  switch (look.kind) {
    case "ready":
      return { detail: saidOf(look.programs), remedy: null };
    case "obtainable":
      return { detail: look.how, remedy: null };
    case "absent":
      return { detail: look.reason, remedy: look.remedy };
  }
}

function saidOf(programs: readonly ResolvedProgram[]): string {
  const libraries = new Map(programs.flatMap((one) => one.libraries).map(({ name, version }) => [name, version]));
  return [...programs.map(({ name, version }) => [name, version] as const), ...libraries]
    .map(([name, version]) => `${name} ${version}`)
    .join(", ");
}
