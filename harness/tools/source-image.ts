/** Programs taken out of the user's container image. They run on the drill's machines, not in that image. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { badInput, DrillError } from "../core/index.ts";
import { dockerCommand, findEngine, imageId, requireImage } from "./docker.ts";
import { addToCache, readCached } from "./cache.ts";
import type { ObtainOptions, ProgramFamily, ResolvedProgram, ToolMachine } from "./program.ts";

/** Where the images of etcd, Kubernetes, OpenShift and Bitnami have them. */
const FOLDERS = ["/usr/local/bin", "/usr/bin", "/opt/bitnami/etcd/bin"];

/** @throws DrillError `skipped` without an engine or the image; `usage` when the image lacks a program. */
export async function programsOfImage(
  family: ProgramFamily,
  image: string,
  machine: ToolMachine,
  options: ObtainOptions,
): Promise<readonly ResolvedProgram[]> {
  const engine = await findEngine(machine);
  if (!("version" in engine))
    throw new DrillError("skipped", "programs", `${image} needs a Docker engine: ${engine.remedy}`);
  await requireImage(engine, image, options);
  const name = `image-${family.name}-${(await imageId(engine, image, options.signal))?.slice(-24)}`;
  const fill = async (folder: string): Promise<Map<string, never>> => {
    const { ok, stdout, trouble } = await dockerCommand(engine, ["create", "--network=none", image, "never-started"]);
    if (!ok) throw new DrillError("environment", "programs", `${image} cannot be opened: ${trouble}`);
    try {
      for (const program of family.programs) {
        const to = join(folder, program.name);
        for (const from of FOLDERS)
          if (!existsSync(to))
            await dockerCommand(engine, ["cp", "-L", `${stdout.trim()}:${from}/${program.name}`, to]);
        if (!existsSync(to)) throw badInput(`${image} has no ${program.name} in ${FOLDERS.join(", ")}.`);
      }
    } finally {
      await dockerCommand(engine, ["rm", "--volumes", stdout.trim()]);
    }
    return new Map<string, never>();
  };
  return (
    (await readCached(family, machine, name, "image")) ?? addToCache(family, machine, { name, source: "image", fill })
  );
}
