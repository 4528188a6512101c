/** Validates the options `manifests` and `charts`. A chart is rendered later, once Helm has been fetched. */
import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { DrillError, manifestImages, readDataFile } from "../../platform-api.ts";

const NAME = z.string().regex(/^[a-z\d](?:[a-z\d-]*[a-z\d])?$/, "expected a name such as orders, in lower case.");

/** The schema of a manifest's path. It rejects a file that is not valid YAML. */
export const MANIFEST_SCHEMA: z.ZodString = z.string().superRefine((file, context) => {
  if (statSync(file).isDirectory()) {
    context.addIssue("is a directory. List its files, or use the option charts for a Helm chart.");
    return;
  }

  try {
    manifestImages(readDataFile(file));
  } catch (error) {
    context.addIssue(error instanceof DrillError ? error.message : String(error));
  }
});

/** The schema of the option `charts`. @param file the schema of a path, which makes it absolute. */
export function chartsSchema(file: z.ZodType<string>): z.ZodType {
  const chart = z.strictObject({
    path: file.refine(isChart, "expected a directory with a Chart.yaml, or a .tgz file from `helm pull`."),
    release: NAME,
    namespace: NAME.optional(),
    values: z.array(file).optional(),
  });

  return z.array(chart).refine((charts) => {
    const releases = new Set(charts.map(({ namespace = "default", release }) => `${namespace}/${release}`));
    return releases.size === charts.length;
  }, "two charts have the same release and namespace. Rename one release.");
}

function isChart(path: string): boolean {
  return path.endsWith(".tgz") || existsSync(join(path, "Chart.yaml"));
}
