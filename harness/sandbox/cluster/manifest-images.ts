/** Finds the images that the host must load into the nodes for a manifest's pods. */
import { parseAllDocuments } from "yaml";
import { z } from "zod";

const CONTAINER_LISTS = new Set(["containers", "initContainers"]);
const CONTAINER_SCHEMA = z.object({ image: z.string(), imagePullPolicy: z.string().nullish() });
type Container = z.infer<typeof CONTAINER_SCHEMA>;

/**
 * Lists the images of all pods and pod templates in a text of YAML or JSON, for `kind.podImages`. `problems` says why
 * the text is invalid, or why its pods would not start from loaded images.
 */
export function inspectManifest(manifest: string): {
  readonly images: readonly string[];
  readonly problems: readonly string[];
} {
  try {
    const containers = containersOf(manifest);
    const problems = containers.flatMap((container) => whyPulled(container) ?? []);
    return { images: containers.map(({ image }) => image), problems };
  } catch (error) {
    // The parser's further lines quote the text, which may hold a Secret.
    return { images: [], problems: String(error).split("\n", 1) };
  }
}

/** See https://kubernetes.io/docs/concepts/containers/images/#imagepullpolicy-defaulting. */
function whyPulled({ image, imagePullPolicy }: Container): string | undefined {
  if (image.includes("@")) {
    return `${image} loses its digest when it is loaded into a node. Name it by its tag.`;
  }

  const tag = /:([^/]+)$/.exec(image)?.[1] ?? "latest";
  const isAlwaysPulled = imagePullPolicy ? imagePullPolicy === "Always" : tag === "latest";
  return isAlwaysPulled ? `the node would pull ${image} itself. Set imagePullPolicy: IfNotPresent.` : undefined;
}

function containersOf(manifest: string): readonly Container[] {
  return parseAllDocuments(manifest, { merge: true, uniqueKeys: false }).flatMap((document) => {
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
