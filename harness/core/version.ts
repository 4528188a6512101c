import { createRequire } from "node:module";

/** The version of this package. */
export function drillbookVersion(): string {
  return (createRequire(import.meta.url)("../../package.json") as { readonly version: string }).version;
}

/** True if `version` is `wanted`, or a release of it: `1.37.2` matches `1.37`. */
export function matchesVersion(version: string, wanted: string): boolean {
  return version === wanted || minorOf(version) === wanted;
}

/** Returns `1.37` for `1.37.2`. */
export function minorOf(version: string): string {
  return version.split(".", 2).join(".");
}
