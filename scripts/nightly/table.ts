/** docs/last-runs.md: the commit at which each case and each slow test file last came out as it should. */

/** The last good run of a case or a test file. */
export interface LastRun {
  readonly commit: string;
  /** When it ended, in UTC, e.g. `2026-12-26T12:30Z`. */
  readonly time: string;
  /** The drill's seed, or how many of the file's tests were skipped. */
  readonly note: string;
}

export type Table = ReadonlyMap<string, LastRun>;

const HEADER = `# Last runs

When each case and each slow test file last came out as it should. \`npm run nightly\` writes this table and starts with
the oldest rows. See [CONTRIBUTING.md](../CONTRIBUTING.md#the-nightly-run).

| case or test file | commit | time | note |
|---|---|---|---|
`;

export function parseTable(text: string): Table {
  const rows = text.matchAll(/^\| `([^`]+)` \| ([0-9a-f]+) \| (\S+) \| (.*?) ?\|$/gm);
  return new Map([...rows].map(([, id = "", commit = "", time = "", note = ""]) => [id, { commit, time, note }]));
}

/** Lists exactly `ids`, so that a new case shows as `never` and a deleted one disappears. */
export function formatTable(ids: readonly string[], table: Table): string {
  const rows = ids.toSorted().map((id) => {
    const { commit = "never", time = "", note = "" } = table.get(id) ?? {};
    return `| \`${id}\` | ${commit} | ${time} | ${note} |\n`;
  });
  return HEADER + rows.join("");
}

/** Sorts by each item's oldest row. A row without a good run is the oldest. Ties keep their order. */
export function stalestFirst<T extends { readonly rows: readonly string[] }>(items: readonly T[], table: Table): T[] {
  const oldest = ({ rows }: T): string => rows.map((id) => table.get(id)?.time ?? "").toSorted()[0] ?? "";
  return items.toSorted((a, b) => oldest(a).localeCompare(oldest(b)));
}
