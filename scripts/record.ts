/** Regenerates the mutant and planted-bug tables in docs/track-record.md. */
import { PLANTED_BUGS } from "../fixtures/defects/planted.ts";
import { matrixText } from "../fixtures/mutants/matrix.ts";
import { PLANTED_RUNBOOKS } from "../fixtures/runbooks/etcd-quorum-loss/expected.ts";
import { writeTrackRecord } from "./record/track-record.ts";

if (import.meta.main) {
  await writeTrackRecord("mutants", matrixText());
  await writeTrackRecord("planted-bugs", plantedTable());
}

/** The table of the planted bugs that need no real program. A test keeps the document up to date. */
export function plantedTable(): string {
  const live = PLANTED_RUNBOOKS.filter((runbook) => runbook.kind === "judged").length;
  return [
    `${PLANTED_BUGS.length} defects, each shown by \`npx vitest run --project unit fixtures/defects -t <defect>\`; ${live} more on real etcd are in "Planted runbooks" below.`,
    "",
    "| defect | what is planted | comes out | caught by | seen at |",
    "|---|---|---|---|---|",
    ...PLANTED_BUGS.map(row),
  ].join("\n");
}

function row({ id, bug, upstreamIssue, expected }: (typeof PLANTED_BUGS)[number]): string {
  const caughtBy = { note: "a note of the verdict", refused: "the command's own message" }[expected.caughtBy as string];
  return `| \`${id}\` | ${bug} | ${expected.outcome} | ${caughtBy ?? `\`${expected.caughtBy}\``}: "${expected.message}" | ${upstreamIssue === undefined ? "" : link(upstreamIssue)} |`;
}

/** Formats `https://github.com/owner/name/issues/1` as a Markdown link with the text `owner/name#1`. */
function link(address: string): string {
  const [, repository, number] = /github\.com\/(.+)\/(?:issues|pull)\/(\d+)$/.exec(address) ?? [];
  return `[${repository}#${number}](${address})`;
}
