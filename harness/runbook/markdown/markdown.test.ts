import fc from "fast-check";
import { expect, test } from "vitest";
import { blocksOf } from "./markdown.ts";

const page = (...lines: readonly string[]): string => `${lines.join("\n")}\n`;
const codeBlocksOf = (text: string) => blocksOf(text, "r.md").filter(({ kind }) => kind === "code");
const codeOf = (text: string): string[] => codeBlocksOf(text).map((block) => block.text);
const numberedCommandsOf = (text: string): string[] =>
  codeBlocksOf(text).flatMap(({ commands }) => commands.map((command) => `${command.line} ${command.text}`));

test.each([
  ["a redirection in a quotation", page("> ```sh", "> ls \\", ">   > list", "> ```"), "ls \\\n  > list"],
  ["an indented block in a quotation", page("> Then:", ">", ">     ./stop"), "./stop"],
  ["a quotation in a list", page("1. > ```", "   > ./stop", "   > ```"), "./stop"],
  ["an indented block that starts a list item", page("-     ./stop"), "./stop"],
  ["indented lines in a fence", page("```", "  a", "  b", "```"), "  a\n  b"],
  ["a quoted fence in a fence", page("```", "cat <<E", "> ```", "E", "```"), "cat <<E\n> ```\nE"],
  ["a language in braces", page("```{bash}", ":a: b", "```"), ":a: b"],
  ["an indented block below an HTML tag", page("<details>", "", "    ./stop", "", "</details>"), "./stop"],
  ["an indented block in a MyST note", page("```{note}", "Text", "", "    ./stop", "```"), "./stop"],
  ["an indented block in an admonition", page("!!! note", "", "    Text", "", "        ./stop"), "./stop"],
  ["a command that continues a list item", page("1. Delete it:", "", "    rm a"), "rm a"],
  ["a fence in an indented tab", page('=== "A"', "", "    Text", "", "    ```", "    ./stop", "    ```"), "./stop"],
  ["a <pre> with entities and tags", page("<pre><code>a &amp;&amp; <b>b</b> &gt; c", "</code></pre>"), "a && b > c"],
  ["a <pre> whose placeholder looks like a tag", page("<pre>rm -r /data/<name>/wal</pre>"), "rm -r /data/<name>/wal"],
  ["a <pre> in a quotation", page("> Run <pre>a", "> b</pre>"), "a\nb"],
  ["a <pre> with a blank line", page("<div>", "<pre>", "a", "", "b", "</pre>", "</div>"), "a\n\nb"],
  ["a <pre> in an admonition", page("!!! note", "", "    <pre>./stop</pre>"), "./stop"],
  ["a fence between two rules", page("---", "", "On n1:", "", "```", "./stop", "```", "", "---"), "./stop"],
  ["an indented block between two rules", page("---", "On n1:", "", "    ./stop", "", "---"), "./stop"],
])("takes the code as it is shown from %s", (_what, text, code) => expect(codeOf(text)).toEqual([code]));

test.each([
  ["a comment", page("# A", "<!-- <pre>rm a</pre> -->")],
  ["a tag in inline code", page("# A", "Use `<pre>` here.")],
  ["the body of an admonition", page("# A", "!!! note", "", "    Call the team.")],
  ["the body of a component", page("# A", "<Tabs>", "", "    Call the team.", "", "</Tabs>")],
  ["front matter with a fence", page("---", "example: |", "  ```", "  rm a", "  ```", "---", "# A")],
])("finds no code in %s", (_what, text) => expect(codeOf(text)).toEqual([]));

test.each(["title: Restore", "title: Restore: etcd", "\ntags: [a]"])("takes %j for front matter", (settings) => {
  const [first, second] = blocksOf(page("---", settings, "---", "# A"), "r.md");
  expect([first?.headings, second?.headings]).toEqual([[], ["A"]]);
});

test("keeps a heading between two rules", () => {
  const text = page("---", "", "## Stop", "", "Call the team.", "", "---", "```", "ls", "```");
  expect(codeBlocksOf(text)).toMatchObject([{ headings: ["Stop"] }]);
});

test("numbers the commands of each form of block", () => {
  const text = page("<pre>", "rm a", "</pre>", "", "    rm b", "", "```", "", "rm c", "```");
  expect(numberedCommandsOf(text)).toEqual(["2 rm a", "5 rm b", "9 rm c"]);
});

test("keeps the text around a <pre> in a table's row", () => {
  const blocks = blocksOf(page("| On n1 | <pre>rm a</pre> | <pre>rm b</pre> |"), "r.md");
  expect(blocks.map(({ text }) => text)).toEqual(["| On n1 |  |  |", "rm a", "rm b"]);
});

test("finds the blocks after a fence that stands directly below an HTML tag", () => {
  const text = page("<details>", "```sh", "a", "", "b", "```", "</details>", "", "Then:", "", "    ./c");
  expect(codeOf(text)).toEqual(["a\n\nb", "./c"]);
});

test.each([
  ["at the end of the page", page("```sh", "ls"), 2],
  ["at the end of its quotation", page("> ```sh", "> ls", "```", "ls", "```"), 2],
  ["before the next block", page("```sh", "ls", "", "```sh", "ls", "```"), 4],
  ["that is a <pre>", page("Run <pre>ls"), 1],
])("marks a block without an end %s", (_what, text, line) => expect(codeBlocksOf(text)[0]?.unclosedAt).toBe(line));

test("returns any code unchanged from nested quotations and lists", () => {
  const codeLine = fc.constantFrom("ls", "  > a", "> b", "- c", "# d", "---", "    e", "<pre>", "<!--");
  const containers = fc.array(fc.constantFrom("> ", "- ", "1. "), { maxLength: 3 });

  const property = fc.property(fc.array(codeLine, { minLength: 1 }), containers, (lines, markers) => {
    const opening = markers.join("");
    const margin = opening.replaceAll(/[^>]/g, " ");
    const text = page(`${opening}~~~`, ...lines.map((line) => margin + line), `${margin}~~~`);

    expect(codeOf(text)).toEqual([lines.join("\n")]);
  });
  fc.assert(property, { seed: 1 });
});
