/** Reads and writes last-runs.json: the last outcome of each case and each slow test file. */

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

/** The commit that a release is tested on. Each row runs on it once. */
interface Candidate {
  readonly commit: string;
  /** By row: `passed`, or another outcome with its note. */
  readonly outcomes: ReadonlyMap<string, string>;
}

export interface Table {
  /** By row. A row that never ran is missing. */
  readonly runs: ReadonlyMap<string, LastRun>;
  readonly candidate?: Candidate;
}

/** The table as the file stores it. */
interface StoredTable {
  readonly candidate?: { readonly commit: string; readonly outcomes: Record<string, string> } | undefined;
  readonly runs: Record<string, LastRun>;
}

/** These say nothing about a commit. */
const UNFINISHED = new Set(["skipped", "interrupted"]);

export function parseTable(text: string): Table {
  const stored = JSON.parse(text) as StoredTable;
  const runs = new Map(Object.entries(stored.runs));
  if (stored.candidate === undefined) return { runs };

  const outcomes = new Map(Object.entries(stored.candidate.outcomes));
  return { runs, candidate: { commit: stored.candidate.commit, outcomes } };
}

/** Replaces a row's last run. Its first outcome on the candidate stays, so that a second try cannot hide a failure. */
export function withRun(table: Table, id: string, run: LastRun): Table {
  const { candidate } = table;
  const note = withoutHostDetails(run.note);
  const runs = new Map(table.runs).set(id, { ...run, note });

  const isFirstOnCandidate = candidate?.commit === run.commit && !candidate.outcomes.has(id);
  if (!isFirstOnCandidate || UNFINISHED.has(run.outcome)) return { ...table, runs };

  const outcome = run.outcome === "passed" ? run.outcome : `${run.outcome}: ${note}`;
  return { runs, candidate: { ...candidate, outcomes: new Map(candidate.outcomes).set(id, outcome) } };
}

/** Keeps only the rows in `ids`, so that a deleted case disappears. Sorts them, so that diffs stay small. */
export function formatTable(ids: readonly string[], { candidate, runs }: Table): string {
  function keptRows<T>(rows: ReadonlyMap<string, T>): Record<string, T> {
    const kept = [...rows].filter(([id]) => ids.includes(id));
    return Object.fromEntries(kept.toSorted(([a], [b]) => (a < b ? -1 : 1)));
  }

  const stored: StoredTable = {
    candidate: candidate && { commit: candidate.commit, outcomes: keptRows(candidate.outcomes) },
    runs: keptRows(runs),
  };
  return `${JSON.stringify(stored, null, 2)}\n`;
}

/** The table is committed, so a reason must not carry the host's paths or the addresses of its mirrors. */
function withoutHostDetails(note: string): string {
  return note
    .replaceAll(/\w+:\/\/\S+/g, "ADDRESS")
    .replaceAll(/(?<![\w.])\/\S+/g, "PATH")
    .replaceAll(/\s+/g, " ");
}

/** Sorts by each item's oldest row. A row that did not pass is the oldest. Ties keep their order. */
export function stalestFirst<T extends { readonly rows: readonly string[] }>(items: readonly T[], table: Table): T[] {
  const passedAt = (id: string): string => {
    const run = table.runs.get(id);
    return run?.outcome === "passed" ? run.time : "";
  };

  const oldest = ({ rows }: T): string => rows.map(passedAt).toSorted()[0] ?? "";

  return items.toSorted((a, b) => oldest(a).localeCompare(oldest(b)));
}
