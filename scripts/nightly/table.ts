/** docs/last-runs.md: the last outcome of each case and each slow test file. */

/** The last run of a case or a test file. */
export interface LastRun {
  /** E.g. `passed`, `failed` or `skipped`. A case that fails as it declares has passed. */
  readonly outcome: string;
  readonly commit: string;
  /** When it ended, in UTC, e.g. `2026-12-26T12:30Z`. */
  readonly time: string;
  /** The drill's seed, or how many of the file's tests were skipped; and why it did not pass. */
  readonly note: string;
}

export type Table = ReadonlyMap<string, LastRun>;

const HEADER = `# Last runs

The last outcome of each case and each slow test file. A case that fails as it declares has passed.
\`npm run nightly\` writes this table. It starts with the rows that did not pass, and then the oldest.
See [CONTRIBUTING.md](../CONTRIBUTING.md#the-nightly-run).

| case or test file | outcome | commit | time | note |
|---|---|---|---|---|
`;

const NEVER_RAN: LastRun = { outcome: "never ran", commit: "", time: "", note: "" };

/** Reads the rows that have run. */
export function parseTable(text: string): Table {
  const table = new Map<string, LastRun>();

  for (const row of text.split("\n").filter((line) => line.startsWith("| `"))) {
    const [, id = "", outcome = "", commit = "", time = "", note = ""] = row.split("|").map((cell) => cell.trim());
    if (commit !== "") {
      table.set(id.replaceAll("`", ""), { outcome, commit, time, note });
    }
  }

  return table;
}

/** Lists exactly `ids`, so that a new case shows and a deleted one disappears. */
export function formatTable(ids: readonly string[], table: Table): string {
  const rows = ids.toSorted().map((id) => {
    const { outcome, commit, time, note } = table.get(id) ?? NEVER_RAN;
    return `| \`${id}\` | ${outcome} | ${commit} | ${time} | ${asCell(note)} |\n`;
  });

  return HEADER + rows.join("");
}

/** The table is committed, so a reason must not carry the host's paths or the addresses of its mirrors. */
function asCell(note: string): string {
  return note
    .replaceAll(/\w+:\/\/\S+/g, "ADDRESS")
    .replaceAll(/(?<![\w.])\/\S+/g, "PATH")
    .replaceAll(/[\s|]+/g, " ");
}

/** Sorts by each item's oldest row. A row that did not pass is the oldest. Ties keep their order. */
export function stalestFirst<T extends { readonly rows: readonly string[] }>(items: readonly T[], table: Table): T[] {
  const passedAt = (id: string): string => {
    const run = table.get(id);
    return run?.outcome === "passed" ? run.time : "";
  };

  const oldest = ({ rows }: T): string => rows.map(passedAt).toSorted()[0] ?? "";

  return items.toSorted((a, b) => oldest(a).localeCompare(oldest(b)));
}
