/** Tells a runbook's YAML front matter from Markdown that stands between two `---` rules. */
import { isMap, parseDocument } from "yaml";

const BETWEEN_RULES = /^\ufeff?---[ \t]*\r?\n([^]*?\n)??---[ \t]*(?:\r?\n|$)/;
/** A fence, a `<pre>`, or an indented line after a blank one. */
const START_OF_CODE = /```|~~~|<pre|\n[ \t\r]*\n(?: {4}|\t)/i;

/** The front matter with its two rules. Empty if the page has none. */
export function frontMatterOf(markdown: string): string {
  const [whole = "", content = ""] = BETWEEN_RULES.exec(markdown) ?? [];
  return content.trim() === "" || isSettings(content) ? whole : "";
}

/** Blanks out the front matter, which would render as a heading. The other lines keep their numbers. */
export function withoutFrontMatter(markdown: string): string {
  const frontMatter = frontMatterOf(markdown);
  return frontMatter.replaceAll(/.+/g, "") + markdown.slice(frontMatter.length);
}

/** A mistake such as `title: Restore: etcd` is tolerated only where no code could get lost. */
function isSettings(content: string): boolean {
  const { contents, errors } = parseDocument(content, { schema: "failsafe" });
  if (!isMap(contents)) return false;
  if (!START_OF_CODE.test(content)) return true;

  // "On n1:" above an indented command is valid YAML too, but a setting's name is one word.
  const hasOnlySettings = contents.items.every(({ key }) => !String(key).includes(" "));
  return errors.length === 0 && hasOnlySettings && /^\S/.test(content);
}
