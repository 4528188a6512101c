/** Regenerates the tables in docs/explanation/track-record.md that list deliberate bugs and the checks that catch them. */
import { PLANTED_BUGS } from "../fixtures/defects/planted.ts";
import { mutantTableMarkdown } from "../fixtures/mutants/matrix.ts";
import { PLANTED_RUNBOOKS } from "../fixtures/runbooks/etcd-quorum-loss/expected.ts";
import { writeTrackRecordSection } from "./record/track-record.ts";

if (import.meta.main) {
  await writeTrackRecordSection("mutants", mutantTableMarkdown());
  await writeTrackRecordSection("planted-bugs", plantedBugTable());
}

/** The Markdown table of the planted bugs that need no real cluster. A test compares it with docs/explanation/track-record.md. */
export function plantedBugTable(): string {
  const realEtcdBugCount = PLANTED_RUNBOOKS.length;
  return [
    `${PLANTED_BUGS.length} defects, each shown by \`npx vitest run --project unit fixtures/defects -t <defect>\`; ${realEtcdBugCount} more on real etcd are in "Planted runbooks" below.`,
    "",
    "| defect | what is planted | comes out | caught by | seen at |",
    "|---|---|---|---|---|",
    ...PLANTED_BUGS.map(plantedBugRow),
  ].join("\n");
}

function plantedBugRow({ id, bug, upstreamIssue, expected }: (typeof PLANTED_BUGS)[number]): string {
  const caughtBy = { note: "a note of the verdict", refused: "the command's own message" }[expected.caughtBy as string];
  return `| \`${id}\` | ${bug} | ${expected.outcome} | ${caughtBy ?? `\`${expected.caughtBy}\``}: "${expected.message}" | ${upstreamIssue === undefined ? "" : issueLink(upstreamIssue)} |`;
}

/** Formats `https://github.com/owner/name/issues/1` as a Markdown link with the text `owner/name#1`. */
function issueLink(url: string): string {
  const [, repository, number] = /github\.com\/(.+)\/(?:issues|pull)\/(\d+)$/.exec(url) ?? [];
  return `[${repository}#${number}](${url})`;
}
