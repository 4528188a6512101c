/** Finds the links of Markdown pages that lead nowhere. */
import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Nodes } from "mdast";
import { fromMarkdown } from "mdast-util-from-markdown";

/** The anchor that GitHub gives a heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, "")
    .replaceAll(" ", "-");
}

const flatten = (node: Nodes): Nodes[] => [node, ...("children" in node ? node.children.flatMap(flatten) : [])];

/** Returns `PAGE: LINK` for each relative link below `root` whose file or heading is missing. */
export function deadLinks(root: string): string[] {
  const exists = (page: string, url: string): boolean => {
    const [path = "", anchor] = url.split("#");
    const file = path === "" ? join(root, page) : join(root, dirname(page), path);
    if (!existsSync(file) || anchor === undefined) return existsSync(file);
    const headings = readFileSync(file, "utf8").match(/(?<=^#+ ).+/gm) ?? [];
    return headings.map(anchorOf).includes(anchor);
  };
  return globSync(["*.md", "{docs,scenarios}/**/*.md"], { cwd: root }).flatMap((page) =>
    flatten(fromMarkdown(readFileSync(join(root, page), "utf8"))).flatMap((node) =>
      "url" in node && !URL.canParse(node.url) && !exists(page, node.url) ? `${page}: ${node.url}` : [],
    ),
  );
}
