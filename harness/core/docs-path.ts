import { join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { pathForDisplay } from "./printable.ts";

const DOCS_DIR = fileURLToPath(new URL("../../docs", import.meta.url));

/**
 * The path of a documentation page, for a message. The docs ship with the package, so in a user's project
 * `reference/site.md` becomes `node_modules/drillbook/docs/reference/site.md`.
 */
export function docsPath(page: string): string {
  return pathForDisplay(join(DOCS_DIR, page), process.cwd());
}

/**
 * The comment, without its `#`, that tells an editor the schema of a YAML file in `folder`.
 * See https://github.com/redhat-developer/yaml-language-server#using-inlined-schema.
 */
export function schemaComment(schema: "plan" | "site", folder: string): string {
  const path = relative(folder, join(DOCS_DIR, "reference", `${schema}.schema.json`));
  return ` yaml-language-server: $schema=${path}`;
}
