/** Generates docs/reference/checks.md, which lists every check and its rationale. A test keeps the file up to date. */
import { CHECKS } from "../../harness/judge/index.ts";

const DOCUMENT_INTRO = `# Invariants

What every drill is judged by. Each is a pure function of the ledger in \`harness/judge/checks/\`, rests on a public
document or issue (or, where it concerns the harness's own honesty, on one of its laws), and has a mutant that breaks it:
see the mutants in [track-record.md](../explanation/track-record.md). Without its data a check is inconclusive, never passed.

This page is made from the code: \`npx vitest run harness/judge/checks/invariants.test.ts -u\`.

| invariant | a pass proves | because |
|---|---|---|
`;

/** Renders docs/reference/checks.md. */
export function invariantsDocument(): string {
  const rows = Object.entries(CHECKS).map(
    ([id, { reason, proves, source }]) => `| \`${id}\` | ${proves} | ${reason} ${sourceLink(source)} |`,
  );
  return `${DOCUMENT_INTRO}${rows.join("\n")}\n`;
}

/** Links, in Markdown, to the document that justifies a check. */
function sourceLink(urlOrPath: string): string {
  if (urlOrPath.startsWith("docs/")) return `([${urlOrPath}](../${urlOrPath.slice("docs/".length)}))`;
  return `(<${urlOrPath}>)`;
}
