/** Renders the index of findings from the headings of each system's page. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { anchorOf } from "./anchor.ts";

const FOLDER = join(import.meta.dirname, "../../docs/explanation");

const INTRODUCTION = `Drills show these problems and surprises in published runbooks and in the systems that they recover. Each finding says what happens, on which
versions it was seen, how to reproduce it, and how to avoid it if it does harm.

A name such as \`etcd-quorum-loss\` is a [built-in drill](../reference/drills.md), and \`DRILL.CASE\` is one of its cases. To run it, use
\`npm run drill -- run NAME\` in a clone of the repository. If the drill declares the failure, it also runs a corrected runbook, and
[passes if both end as expected](verdicts.md#expected-failures).

*Our model* of a product is [a test cluster that imitates it](../reference/platforms.md). A finding that was seen only there may not apply to the product.`;

interface Page {
  readonly title: string;
  /** Each link is relative to docs/explanation/. */
  readonly findings: readonly { readonly heading: string; readonly link: string }[];
}

function readPages(): Page[] {
  const pages = globSync("findings/*.md", { cwd: FOLDER }).map((path) => {
    const text = readFileSync(join(FOLDER, path), "utf8");
    const [title = path] = /(?<=^# ).+/.exec(text) ?? [];
    const headings = text.match(/(?<=^## ).+/gm) ?? [];

    return { title, findings: headings.map((heading) => ({ heading, link: `${path}#${anchorOf(heading)}` })) };
  });

  return pages.toSorted((a, b) => a.title.localeCompare(b.title, "en"));
}

/** Returns the link to the finding that a drill names, relative to docs/explanation/. */
export function linkToFinding(docsHeading: string): string {
  const all = readPages().flatMap(({ findings }) => findings);
  const finding = all.find(({ heading }) => heading === docsHeading);
  if (finding === undefined) throw new Error(`No page in docs/explanation/findings/ has "## ${docsHeading}".`);

  return finding.link;
}

export function findingsPage(): string[] {
  const sections = readPages().map(({ findings, title }) => {
    const items = findings.map(({ heading, link }) => `- [${heading}](${link})`);
    return `## ${title}\n\n${items.join("\n")}`;
  });

  return ["# Findings", INTRODUCTION, ...sections];
}
