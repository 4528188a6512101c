/** Utilities that all other folders use. This folder imports nothing else from the project. */
export * from "./clock.ts";
export * from "./code-options.ts";
export * from "./diagnostic.ts";
export * from "./digest.ts";
export * from "./docs-path.ts";
export * from "./error.ts";
export * from "./exec.ts";
export * from "./input.ts";
export * from "./limits.ts";
export * from "./loopback.ts";
export * from "./match-items.ts";
export * from "./memoize.ts";
export * from "./outcome.ts";
export * from "./own-folder.ts";
export * from "./printable.ts";
export * from "./project-paths.ts";
export * from "./run-context.ts";
export * from "./run-secrets.ts";
export * from "./secrets.ts";
export * from "./shell.ts";
export * from "./spawner.ts";
export * from "./text-file.ts";
export * from "./typography.ts";
export * from "./version.ts";
export * from "./wrappers.ts";
export * from "./folder.ts";
export * from "./go-yaml.ts";
export * from "./yaml-file.ts";

/** The values without repeats, in the order of their first occurrence. */
export function unique<T>(values: Iterable<T>): T[] {
  return [...new Set(values)];
}

/** A count with its noun: "1 time", "2 times". */
export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Joins names as a sentence does: "n1, n2 and n3". */
export function listOf(names: Iterable<string>): string {
  return new Intl.ListFormat("en-GB").format(unique(names));
}

/** Formats a size in decimal units with three digits: "111 kB", "1.03 GB". */
export function formatBytes(bytes: number): string {
  const exponent = [1e3, 1e6, 1e9].filter((unit) => bytes >= unit).length;
  const value = Number((bytes / 1000 ** exponent).toPrecision(3));
  const unit = ["bytes", "kB", "MB", "GB"][exponent];
  return `${value} ${unit}`;
}

/** Formats milliseconds in a unit that suits an age: "7.2 s", "26 h", "3.5 days". */
export function formatAge(ageMs: number): string {
  const units = [
    { unit: "days", unitMs: 86_400_000 },
    { unit: "h", unitMs: 3_600_000 },
    { unit: "min", unitMs: 60_000 },
  ];

  const { unit, unitMs } = units.find((candidate) => ageMs >= 2 * candidate.unitMs) ?? { unit: "s", unitMs: 1000 };
  return `${Number((ageMs / unitMs).toFixed(1))} ${unit}`;
}

/** The most that `--size` accepts. */
export const MAX_GIGABYTES = 100;
