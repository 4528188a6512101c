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

const INTRODUCTION = `# Last runs

The last outcome of each case and each slow test file. A case that fails as it declares has passed.
\`npm run nightly\` writes this table. It starts with the rows that did not pass, and then the oldest.
See [CONTRIBUTING.md](../CONTRIBUTING.md#the-nightly-run).
`;

const CANDIDATE_LINE = /^Release candidate: (\w+)$/m;

const HEADER = `| case or test file | outcome | commit | time | note | on the release candidate |
|---|---|---|---|---|---|
`;

const NEVER_RAN: LastRun = { outcome: "never ran", commit: "", time: "", note: "" };

/** These say nothing about a commit. */
const UNFINISHED = new Set(["skipped", "interrupted"]);

/** The cells of each row, starting with its name. */
function cellsOf(text: string): string[][] {
  const rows = text.split("\n").filter((line) => line.startsWith("| `"));

  return rows.map((row) => {
    const [, quotedId = "", ...cells] = row.split("|").map((cell) => cell.trim());
    return [quotedId.replaceAll("`", ""), ...cells];
  });
}

/** Names every row, also one that never ran. */
export function listedRows(text: string): string[] {
  return cellsOf(text).map(([id = ""]) => id);
}

/** Reads the rows that have run. Without a line that names a candidate, it ignores the candidate's column. */
export function parseTable(text: string): Table {
  const runs = new Map<string, LastRun>();
  const outcomes = new Map<string, string>();

  for (const [id = "", outcome = "", commit = "", time = "", note = "", onCandidate = ""] of cellsOf(text)) {
    if (commit !== "") runs.set(id, { outcome, commit, time, note });
    if (onCandidate !== "") outcomes.set(id, onCandidate);
  }

  const commit = CANDIDATE_LINE.exec(text)?.[1];
  return commit === undefined ? { runs } : { runs, candidate: { commit, outcomes } };
}

/** Replaces a row's last run. Its first outcome on the candidate stays, so that a second try cannot hide a failure. */
export function withRun(table: Table, id: string, run: LastRun): Table {
  const { candidate } = table;
  const runs = new Map(table.runs).set(id, run);

  const isFirstOnCandidate = candidate?.commit === run.commit && !candidate.outcomes.has(id);
  if (!isFirstOnCandidate || UNFINISHED.has(run.outcome)) return { ...table, runs };

  const outcome = run.outcome === "passed" ? run.outcome : `${run.outcome}: ${run.note}`;
  return { runs, candidate: { ...candidate, outcomes: new Map(candidate.outcomes).set(id, outcome) } };
}

/** Lists exactly `ids`, so that a new case shows and a deleted one disappears. */
export function formatTable(ids: readonly string[], { candidate, runs }: Table): string {
  const rows = ids.toSorted().map((id) => {
    const { outcome, commit, time, note } = runs.get(id) ?? NEVER_RAN;
    const onCandidate = candidate?.outcomes.get(id) ?? "";
    return `| \`${id}\` | ${outcome} | ${commit} | ${time} | ${asCell(note)} | ${asCell(onCandidate)} |\n`;
  });

  const candidateLines = candidate === undefined ? [] : [`Release candidate: ${candidate.commit}\n`];
  return [INTRODUCTION, ...candidateLines, HEADER + rows.join("")].join("\n");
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
    const run = table.runs.get(id);
    return run?.outcome === "passed" ? run.time : "";
  };

  const oldest = ({ rows }: T): string => rows.map(passedAt).toSorted()[0] ?? "";

  return items.toSorted((a, b) => oldest(a).localeCompare(oldest(b)));
}
