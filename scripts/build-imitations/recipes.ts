/** How to build the imitation of each official image. */
import { cpSync, mkdirSync, mkdtempDisposableSync } from "node:fs";
import { join } from "node:path";
import { badInput } from "../../harness/core/index.ts";
import { BASE_IMAGE, findImage, imitationOf, slimDebianOf } from "../../harness/sandbox/programs/docker.ts";
import { VELERO } from "../../harness/sandbox/programs/families.ts";
import { LOAD_BALANCER_IMAGE } from "../../harness/sandbox/programs/kind-versions.ts";
import type { ProgramGroup } from "../../harness/sandbox/programs/program.ts";
import { resolveGroup, resolvePrograms } from "../../harness/sandbox/programs/resolve.ts";
import {
  buildOnDebian,
  buildProgramImage,
  buildToolsImage,
  DOCKERFILES_DIR,
  ETCD_PROGRAMS,
  type BuildContext,
} from "./build-steps.ts";
import { buildDebian } from "./debian.ts";
import { buildKindNode } from "./kind-node.ts";
import { VELERO_HELPERS } from "./programs.ts";

type Recipe = (build: BuildContext, tag: string) => Promise<void>;

/** By the official image. Velero's tags are the versions in harness/sandbox/programs/pins/velero/go.mod. */
const RECIPES: ReadonlyMap<string, Recipe> = new Map([
  [BASE_IMAGE, buildDebian],
  ["debian:bookworm-slim", async (build, tag) => buildDebian(build, tag, "bookworm")],
  [LOAD_BALANCER_IMAGE, fromDockerfile("load-balancer")],
  ["registry:2", fromDockerfile("registry")],
  ["postgres:17", fromDockerfile("postgres")],
  ["redis:8", fromDockerfile("redis")],
  ["velero/velero:v1.18.3", fromDockerfile("velero", [VELERO, VELERO_HELPERS])],
  ["velero/velero-plugin-for-aws:v1.14.3", fromDockerfile("velero-plugin-for-aws", [VELERO_HELPERS])],
  ["quay.io/openshift/origin-etcd:4.20", buildOkdEtcd],
]);

/** Builds, in order, an imitation of each image that the engine lacks. An image without a recipe is refused first. */
export async function buildImitations(images: readonly string[], options: Omit<BuildContext, "tmpDir">): Promise<void> {
  const { engine, progress, signal } = options;
  const recipes = new Map(images.map((image) => [image, recipeOf(image)]));
  mkdirSync(engine.machine.cacheDir, { recursive: true });

  for (const [image, recipe] of recipes) {
    const localName = await findImage(engine, image, signal);
    if (localName !== undefined) {
      progress(`the engine already has ${localName}`);
      continue;
    }

    progress(`building ${imitationOf(image)}`);
    using scratch = mkdtempDisposableSync(join(engine.machine.cacheDir, ".unfinished-"));
    await recipe({ ...options, tmpDir: scratch.path }, imitationOf(image));
  }
}

/** @throws DrillError `usage` if the image has no imitation. */
export function recipeOf(image: string): Recipe {
  const [, kubernetes] = /^kindest\/node:v([^@]+)/.exec(image) ?? [];
  if (kubernetes !== undefined) return async (build, tag) => buildKindNode(build, tag, kubernetes);

  const recipe = RECIPES.get(slimDebianOf(image) ?? image);
  if (recipe === undefined) {
    throw badInput(`${image} has no imitation. Add a recipe to scripts/build-imitations/recipes.ts.`);
  }

  return recipe;
}

/** Builds a folder of images/. Its Dockerfile may copy the programs of `groups`. */
function fromDockerfile(folder: string, groups: readonly ProgramGroup[] = []): Recipe {
  return async (build, tag) => {
    cpSync(join(DOCKERFILES_DIR, folder), build.tmpDir, { recursive: true });

    for (const group of groups) {
      const programs = await resolveGroup(group, build.engine.machine, build);
      for (const { name, path } of programs) cpSync(path, join(build.tmpDir, name));
    }

    await buildOnDebian(build, tag, build.tmpDir);
  };
}

/** HyperShift's runbook expects a shell, and etcd's tools in /usr/bin. The official image has etcd 3.5.26. */
async function buildOkdEtcd(build: BuildContext, tag: string): Promise<void> {
  const etcd = await resolvePrograms(ETCD_PROGRAMS, { ...build, versions: { etcd: "3.5.21" } });
  const programs = etcd.map(({ path }) => path);

  await buildToolsImage(build);
  await buildProgramImage(build, tag, { programs, hasEntrypoint: true, hasShell: true, folder: "/usr/bin" });
}
