/** The values of `--with` are versions of programs, or the files of a snap. */

/** The names that `--with` takes with a file instead of a version. */
export const SNAP_OPTIONS: readonly string[] = ["snap", "base"];

/** Returns the versions among the values of `--with`. */
export function versionsIn(values: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(values).filter(([name]) => !SNAP_OPTIONS.includes(name)));
}

/** Changes the paths among the values of `--with`. */
export function mapSnapFiles(
  values: Readonly<Record<string, string>>,
  change: (file: string) => string,
): Readonly<Record<string, string>> {
  const entries = Object.entries(values).map(([name, value]) => [
    name,
    SNAP_OPTIONS.includes(name) ? change(value) : value,
  ]);
  return Object.fromEntries(entries);
}
