import type { Element } from "hast";
import { h } from "hastscript";
import type { Change, DrillResult } from "../../judge/index.ts";
import { diffLines, lastingChanges } from "../changes.ts";
import { escapeLine } from "../escape.ts";
import { foldedSection, note } from "./parts.ts";

export function renderDiff(changes: readonly Change[]): Element | null {
  if (changes.length === 0) return null;

  const lines = diffLines(changes).map(({ effect, text }) => h("li", { className: [effect] }, escapeLine(text)));
  return h("ul.diff", { ariaLabel: "Changes" }, lines);
}

export function lastingChangesSection(result: DrillResult): Element | null {
  const diff = renderDiff(lastingChanges(result));
  return (
    diff &&
    foldedSection("changes", "Drift", false, [note("These settings and files differ from before the fault."), diff])
  );
}
