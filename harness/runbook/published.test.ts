/** Tests against published runbooks. The expected commands and mistakes were written down by hand. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, type TestContext } from "vitest";
import { lint } from "./lint/index.ts";
import { withPossibleCommands } from "./markdown/blocks.ts";
import { blocksOf } from "./markdown/markdown.ts";

const MICROK8S = "000_970eea31aa6609f6.txt";
const RANCHER = "001_56a30322f9bd206e.txt";
const HYPERSHIFT = "002_dae76a3af6eab790.txt";
const DECKHOUSE = "003_85b971024233d67f.txt";
const DRUID = "004_56d1f3a10b998262.txt";

function source({ skip }: TestContext, file: string): { readonly text: string } {
  const folder = process.env["DRILLBOOK_VENDOR_PAGES"];
  if (!folder) return skip("set DRILLBOOK_VENDOR_PAGES to a folder with the vendors' pages; see CONTRIBUTING.md");

  const path = join(folder, file.endsWith(".md") ? "markdown" : "", file);
  return { text: readFileSync(path, "utf8") };
}

test.for([
  [MICROK8S, "21 61"],
  [RANCHER, "11 22 27 30 47 52 53 104"],
  [
    HYPERSHIFT,
    "21 23 24 25 26 27 29 32 38 40 51 52 53 55 57 58 59 69 72 76 78 114 116 118 120 121 123 130 132 134 136 138 139 140 142",
  ],
  [DECKHOUSE, "25 31 40 57 86 99 108 128 142 158"],
  [DRUID, "39 47 53 59 63 78 80 96 102 112 113 119 124 130 138"],
] as const)("finds each command of %s", ([file, planned], context) => {
  const commands = blocksOf(source(context, file).text, file).flatMap((block) => withPossibleCommands(block).commands);
  expect(commands.map(({ line }) => line).join(" ")).toBe(planned);
});

test.for([
  ["etcd-recovery-2025-10.md", [106, 112, 118, 129, 135, 141].map((line) => `${line} missing-backslash`), []],
  ["rke2.md", ["291 missing-backslash", "329 unclosed-fence"], []],
  ["hypershift.md", ["63 missing-namespace"], ["102 fence-as-text", "197 does-not-wait"]],
  ["druid.md", ["91 blank-in-selector", "38 missing-namespace", "89 missing-namespace"], ["167 placeholder"]],
  [MICROK8S, [], []],
  [RANCHER, [], ["47 placeholder", "104 placeholder"]],
  [HYPERSHIFT, ["38 missing-namespace"], ["64 fence-as-text", "114 does-not-wait"]],
  [DECKHOUSE, ["136 typographic-dash", "162 typographic-dash"], ["99 joined-lines", "158 joined-lines"]],
  [
    DRUID,
    ["31 typographic-dash", "80 blank-in-selector", "39 missing-namespace", "78 missing-namespace"],
    ["102 placeholder", "119 placeholder"],
  ],
] as const)("finds the known mistakes of %s, and no other error", ([file, errors, notes], context) => {
  const found = lint(source(context, file).text, file);
  const findingsOfLevel = (wanted: string): string[] =>
    found.filter(({ severity }) => severity === wanted).map(({ line, rule }) => `${line} ${rule}`);
  expect(findingsOfLevel("error")).toEqual(errors);
  expect(findingsOfLevel("note")).toEqual(expect.arrayContaining([...notes]));
});
