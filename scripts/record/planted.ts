/** The table of the planted bugs in docs/track-record.md. A test keeps it up to date. */
import type { PlantedBug } from "../../fixtures/defects/planted.ts";
import { plantedBugs } from "../../fixtures/defects/planted.ts";
import { PLANTED_RUNBOOKS } from "../../fixtures/runbooks/etcd-quorum-loss/expected.ts";

const HEAD = `| defect | what is planted | comes out | told by | seen at |
|---|---|---|---|---|`;

/** Those that need no real program, by `npx vitest run --project unit fixtures/defects -t <defect>`, and their number. */
export async function plantedTable(): Promise<string> {
  const defects = await plantedBugs();
  const live = PLANTED_RUNBOOKS.filter((runbook) => runbook.kind === "judged").length;
  return [
    `${defects.length} defects, each shown by \`npx vitest run --project unit fixtures/defects -t <defect>\`; ${live} more on real etcd are in "Planted runbooks" below.`,
    "",
    HEAD,
    ...defects.map(row),
  ].join("\n");
}

function row({ id, planted, seenAt, shownBy }: PlantedBug): string {
  const { expected } = shownBy;
  const exit = shownBy.kind === "command" ? `, exit ${shownBy.expected.exitCode}` : "";
  const told = { note: "a note of the verdict", refused: "the command's own message" }[expected.told as string];
  return `| \`${id}\` | ${planted} | ${expected.outcome}${exit} | ${told ?? `\`${expected.told}\``}: "${expected.says}" | ${seenAt === null ? "" : link(seenAt)} |`;
}

/** `https://github.com/owner/name/issues/1` as `owner/name#1`. */
function link(address: string): string {
  const [, repository, number] = /github\.com\/(.+)\/(?:issues|pull)\/(\d+)$/.exec(address) ?? [];
  return `[${repository}#${number}](${address})`;
}
