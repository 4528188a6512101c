/** Builds a site's `baseImage` into the disk of a blank server. */
import { hash } from "node:crypto";
import { join } from "node:path";
import { DrillError } from "../../core/index.ts";
import {
  buildErrorsOf,
  buildOnBase,
  builtImageReference,
  dockerCommand,
  ensureImagePulled,
  IMAGE_TIMEOUT_MS,
  imageId,
  nameOnBase,
  type DockerEngine,
} from "./docker.ts";
import type { ObtainOptions } from "./program.ts";
import { ensurePackageLayer } from "./site-packages.ts";

const OWN_IMAGE = "drillbook/machine";

/** What a site says about its machines' operating system. */
interface BaseImageRequest {
  /** Such as `debian:13`. */
  readonly name: string;
  readonly packages: readonly string[];
}

/**
 * Adds the packages and what every machine needs to an image, unless the engine has the result from the same day.
 * @returns its name in the engine.
 * @throws DrillError `environment` if the pull or the build fails.
 */
export async function ensureMachineImage(
  engine: DockerEngine,
  { name, packages }: BaseImageRequest,
  options: ObtainOptions,
): Promise<string> {
  const { progress, signal } = options;
  const pulled = await ensureImagePulled(engine, name, options);
  const base = await ensurePackageLayer(engine, pulled, packages, options);

  // The user's own image may change while its name stays the same.
  const inputs = [await imageId(engine, base, signal), builtImageReference(OWN_IMAGE, engine.machine)];
  const series = nameOnBase(`${OWN_IMAGE}:${hash("sha256", inputs.join("\n")).slice(0, 12)}`, base);
  const day = new Date().toISOString().slice(0, "YYYY-MM-DD".length);
  const tag = `${series}-${day}`;
  if ((await imageId(engine, tag, signal)) !== undefined) return tag;

  progress(`building the machines' image from ${name}`);
  const context = join(engine.machine.imagesDir, "machine");
  const flags = ["--force-rm", `--build-arg=DAY=${day}`];
  const result = await buildOnBase(engine, { tag, base, context, flags }, { signal, timeoutMs: IMAGE_TIMEOUT_MS });
  if (!result.ok) {
    const reasons = buildErrorsOf(result).map((line) => `  ${line}`);
    throw new DrillError(
      "environment",
      "image",
      [`Cannot make machines from the image ${name}:`, ...reasons].join("\n"),
    );
  }

  await removeEarlierDays(engine, series, tag);
  return tag;
}

/** Docker refuses to remove an image that another command is using. The next day's build then removes it. */
async function removeEarlierDays(engine: DockerEngine, series: string, currentTag: string): Promise<void> {
  const listing = await dockerCommand(engine, ["image", "ls", "--format={{.Repository}}:{{.Tag}}", `${series}-*`]);
  const earlierTags = listing.stdout.split("\n").filter((tag) => tag !== "" && tag < currentTag);

  if (earlierTags.length > 0) await dockerCommand(engine, ["image", "rm", ...earlierTags]);
}
