/** The self-contained HTML document that all reports share. */
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import type { Element, ElementContent, Root } from "hast";
import { toHtml } from "hast-util-to-html";
import { h } from "hastscript";
import { escapeControls, escapeLine } from "../escape.ts";

/** This Content-Security-Policy blocks scripts and requests in case some text is not escaped. */
const SECURITY_POLICY = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'";

const STYLE_SHEET = readFileSync(new URL("style.css", import.meta.url), "utf8");

interface DocumentParts {
  readonly title: string;
  readonly main: readonly Element[];
  readonly footer: string;
  /** The only script that the page may run. It must contain no text of a run. */
  readonly script?: string;
}

/** Renders a complete HTML page. The same input always gives the same bytes. */
export function renderDocument({ title, main, footer, script }: DocumentParts): string {
  const root: Root = {
    type: "root",
    children: [
      { type: "doctype" },
      h("html", { lang: "en" }, [
        h("head", [
          h("meta", { charSet: "utf-8" }),
          h("meta", { httpEquiv: "Content-Security-Policy", content: securityPolicy(script) }),
          h("meta", { name: "viewport", content: "width=device-width, initial-scale=1" }),
          h("meta", { name: "color-scheme", content: "light dark" }),
          h("title", title),
          h("style", STYLE_SHEET),
        ]),
        h("body", [h("main", [...main]), h("footer", [footer]), script && h("script", { type: "module" }, script)]),
      ]),
    ],
  };
  escapeControlsInTree(root);
  return `${toHtml(root)}\n`;
}

function securityPolicy(script: string | undefined): string {
  if (script === undefined) return SECURITY_POLICY;

  const hash = createHash("sha256").update(script).digest("base64");
  return `${SECURITY_POLICY}; script-src 'sha256-${hash}'`;
}

/** Escapes control and bidirectional characters in all text and attributes of the finished HTML tree. */
function escapeControlsInTree(node: Root | Element | ElementContent): void {
  if (node.type === "text") node.value = escapeControls(node.value);
  if (node.type === "element") {
    for (const [name, value] of Object.entries(node.properties)) {
      if (typeof value === "string") node.properties[name] = escapeLine(value);
    }
  }
  if (!("children" in node)) return;
  for (const child of node.children) if (child.type !== "doctype") escapeControlsInTree(child);
}
