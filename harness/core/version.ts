import { createRequire } from "node:module";

/** The version of this package. */
export function drillbookVersion(): string {
  return (createRequire(import.meta.url)("../../package.json") as { readonly version: string }).version;
}
