/** Recognizes the markup that Docusaurus, Hugo, MkDocs and MyST add to CommonMark. */

/** Matches the line that ends a tab. */
export const TAB_END: RegExp = /^(?:<\/Tab(?:Item)?>|\{\{[<%]\s*\/tab\b)/;

/** The MyST directives whose body is Markdown. Any other name in braces, such as `{bash}`, is a fence's language. */
const MARKDOWN_DIRECTIVES = new Set(
  [
    "admonition attention caution danger error hint important note seealso tip todo warning",
    "tabs tab tab-set tab-item group-tab dropdown toggle card grid grid-item grid-item-card",
    "container div epigraph figure list-table margin only sidebar table topic",
    "deprecated versionadded versionchanged",
  ].flatMap((names) => names.split(" ")),
);

/** Matches the MyST directives whose body is code. Its language follows them. */
export const CODE_DIRECTIVE: RegExp = /^\{(?:code|code-block|code-cell|sourcecode|terminal)\}/;

/** Whether the line is the opening fence of a MyST directive whose body is Markdown. */
export function opensMarkdownDirective(content: string): boolean {
  return MARKDOWN_DIRECTIVES.has(/^`{3,}\{([\w-]+)\}/.exec(content)?.[1] ?? "");
}

/** The backticks or colons with which the line opens a MyST directive whose body is Markdown. */
export function directiveFenceOf(content: string): string | undefined {
  const isDirective = opensMarkdownDirective(content) || /^:{3,}\{[\w-]+\}/.test(content);
  return isDirective ? /^[`:]+/.exec(content)?.[0] : undefined;
}

/** The title of the tab that the line starts. */
export function tabNameOf(content: string): string | undefined {
  const attributes = /^(?:<Tab(?:Item)?|\{\{[<%]\s*tab)\s(.*)/.exec(content)?.[1];
  if (attributes !== undefined) {
    const named = /\b(?:value|label|title|name|header)="([^"]+)"/.exec(attributes);
    const positional = /^"([^"]+)"/.exec(attributes);
    return (named ?? positional)?.[1];
  }

  const mkDocs = /^===\+? "([^"]+)"/.exec(content);
  const myst = /^[`:]{3,}\{(?:tab-item|group-tab|tab)\}\s*(.+)/.exec(content);
  return (mkDocs ?? myst)?.[1];
}

/** Whether the line is an admonition's start, a shortcode, an HTML tag or a rule. */
export function isMarkupOnly(content: string): boolean {
  const isAdmonitionOrShortcode = [":::", "!!!", "???", "{{<", "{{%"].some((mark) => content.startsWith(mark));
  const isHtmlTag = /^<\/?[A-Za-z][^>]*>$/.test(content);
  const isRule = /^[-*_]{3,}$/.test(content);
  return isAdmonitionOrShortcode || isHtmlTag || isRule;
}

/** Whether indented text below the line is Markdown: in a tab, an admonition of MkDocs, or a component of MDX. */
export function indentsItsBody(content: string): boolean {
  return /^(?:!!!|\?\?\?|<[A-Z][a-z]|\{\{[<%]\s*tab)/.test(content) || tabNameOf(content) !== undefined;
}

/**
 * Returns the code that MyST shows for a directive's body. It blanks out options such as `:caption:`, and turns a
 * terminal's `:input:` into a prompt.
 */
export function withoutDirectiveOptions(body: string, info: string): string {
  if (info.startsWith("{terminal}")) {
    return body.replaceAll(/^([ \t]*):input:/gm, "$1$$").replaceAll(/^[ \t]*:[\w-]+:.*/gm, "");
  }
  if (!CODE_DIRECTIVE.test(info)) return body;
  return body.replace(/^(?:[ \t]*:[\w-]+:.*\n?)+/, (options) => options.replaceAll(/.+/g, ""));
}
