/**
 * `npm run build-imitations`: builds imitations of official images, for contributors without a registry. See
 * docs/contributing/docker.md. Exit codes: 0 done; 2 bad arguments; 3 failed; 130 interrupted.
 */
import { Command } from "commander";
import { DrillError, messageOf } from "../harness/core/index.ts";
import { requireEngine } from "../harness/runner/install.ts";
import { neededImages } from "./build-imitations/needed-images.ts";
import { buildImitations } from "./build-imitations/recipes.ts";

const command = new Command("npm run build-imitations --")
  .argument(
    "<name...>",
    "built-in drills or patterns, images such as postgres:17, `images`, or `kind-images[@VERSION]`",
  )
  .option(
    "--kubernetes <version>",
    "the version that the named drills will run with; 1.34 needs no build of Kubernetes",
  )
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse();

const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => interruption.abort());

try {
  const { kubernetes } = command.opts<{ kubernetes?: string }>();
  const images = await neededImages(command.args, kubernetes);
  const engine = await requireEngine();

  await buildImitations(images, { engine, progress: console.log, signal: interruption.signal });
} catch (error) {
  console.error(messageOf(error));
  process.exitCode = exitCodeOfError(error);
}

function exitCodeOfError(error: unknown): number {
  if (interruption.signal.aborted) return 130;
  return error instanceof DrillError && error.code === "usage" ? 2 : 3;
}
