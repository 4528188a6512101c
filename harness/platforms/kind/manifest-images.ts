/** Finds the images that the host must load into the nodes for a manifest's pods. */
import { readFileSync } from "node:fs";
import { parseAllDocuments } from "yaml";
import { z } from "zod";

const CONTAINER_LISTS = new Set(["containers", "initContainers"]);
const CONTAINER_SCHEMA = z.object({ image: z.string(), imagePullPolicy: z.string().optional() });
type Container = z.infer<typeof CONTAINER_SCHEMA>;

/** The schema of a manifest's path. It rejects a file whose pods would not start from loaded images. */
export const MANIFEST_SCHEMA: z.ZodString = z.string().superRefine((file, context) => {
  for (const problem of problemsOf(file)) {
    context.addIssue(problem);
  }
});

/** Lists the images of all pods and pod templates in a file of YAML or JSON. */
export function imagesOf(file: string): readonly string[] {
  return containersOf(file).map(({ image }) => image);
}

function problemsOf(file: string): readonly string[] {
  try {
    return containersOf(file).flatMap((container) => whyPulled(container) ?? []);
  } catch (error) {
    // The parser's further lines quote the file, which may hold a Secret.
    return String(error).split("\n", 1);
  }
}

/** See https://kubernetes.io/docs/concepts/containers/images/#imagepullpolicy-defaulting. */
function whyPulled({ image, imagePullPolicy }: Container): string | undefined {
  if (image.includes("@")) {
    return `${image} loses its digest when it is loaded into a node. Name it by its tag.`;
  }

  const tag = /:([^/]+)$/.exec(image)?.[1] ?? "latest";
  const isAlwaysPulled = imagePullPolicy === undefined ? tag === "latest" : imagePullPolicy === "Always";
  return isAlwaysPulled ? `the node would pull ${image} itself. Set imagePullPolicy: IfNotPresent.` : undefined;
}

function containersOf(file: string): readonly Container[] {
  return parseAllDocuments(readFileSync(file, "utf8"), { merge: true, uniqueKeys: false }).flatMap((document) => {
    const [error] = document.errors;
    if (error !== undefined) {
      throw error;
    }
    return containersIn(document.toJS());
  });
}

function containersIn(value: unknown): readonly Container[] {
  if (typeof value !== "object" || value === null) {
    return [];
  }

  return Object.entries(value).flatMap(([key, child]) => {
    if (CONTAINER_LISTS.has(key) && Array.isArray(child)) {
      return child.flatMap((item) => CONTAINER_SCHEMA.safeParse(item).data ?? []);
    }
    return containersIn(child);
  });
}
