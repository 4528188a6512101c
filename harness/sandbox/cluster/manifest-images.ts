/** Finds the images that the host must load into the nodes for a manifest's pods. */
import { parseAllDocuments } from "yaml";
import { z } from "zod";
import { refuseDeepYaml } from "../../core/index.ts";

const CONTAINER_LISTS = new Set(["containers", "initContainers"]);
const CONTAINER_SCHEMA = z.object({ image: z.string() });

/**
 * Lists the images of all pods and pod templates in a text of YAML or JSON, for `kind.podImages`.
 * @throws SyntaxError if the text is invalid. The message quotes none of it, because it may hold a Secret.
 * @throws DrillError `usage` if it is nested too deeply.
 */
export function manifestImages(manifest: string): readonly string[] {
  refuseDeepYaml("manifest", manifest);

  return parseAllDocuments(manifest, { merge: true, uniqueKeys: false }).flatMap((document) => {
    const [error] = document.errors;
    if (error !== undefined) throw new SyntaxError(error.message.split("\n")[0]);

    return imagesIn(document.toJS());
  });
}

function imagesIn(value: unknown): readonly string[] {
  if (typeof value !== "object" || value === null) {
    return [];
  }

  return Object.entries(value).flatMap(([key, child]) => {
    if (CONTAINER_LISTS.has(key) && Array.isArray(child)) {
      return child.flatMap((item) => CONTAINER_SCHEMA.safeParse(item).data?.image ?? []);
    }
    return imagesIn(child);
  });
}
