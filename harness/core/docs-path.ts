import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { pathForDisplay } from "./printable.ts";

/**
 * The path of a documentation page, for a message. The docs ship with the package, so in a user's project
 * `reference/site.md` becomes `node_modules/drillbook/docs/reference/site.md`.
 */
export function docsPath(page: string): string {
  const docsDir = fileURLToPath(new URL("../../docs", import.meta.url));
  return pathForDisplay(join(docsDir, page), process.cwd());
}
