import { createRequire } from "node:module";

/** The version of this package. */
export function drillbookVersion(): string {
  return (createRequire(import.meta.url)("../../package.json") as { readonly version: string }).version;
}

/** True if `version` is `wanted`, or a release of it: `1.37.2` matches `1.37`. */
export function matchesVersion(version: string, wanted: string): boolean {
  return version === wanted || minorOf(version) === wanted;
}

/** Returns `1.37` for `1.37.2` and for `v1.37.2+k3s1`. A text that starts with no version stays as it is. */
export function minorOf(version: string): string {
  return /^v?(\d+\.\d+)/.exec(version)?.[1] ?? version;
}

/** Matches a release such as `3.5.21` or `3.6.0-rc.1`. Such a version is safe inside a URL, a file name or a go.mod. */
export const WHOLE_VERSION: RegExp = /^\d+\.\d+\.\d+(?:-[0-9A-Za-z]+(?:\.[0-9A-Za-z]+)*)?$/;
