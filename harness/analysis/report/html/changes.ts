import type { Element } from "hast";
import { h } from "hastscript";
import { hostNamesOf, type Ledger } from "../../../ledger/index.ts";
import type { Change, DrillResult } from "../../judge/index.ts";
import { diffLines, LASTING_CHANGES_TITLE, lastingChanges } from "../changes.ts";
import { escapeLine } from "../escape.ts";
import { foldedSection, note } from "./parts.ts";

export function renderDiff(ledger: Ledger, changes: readonly Change[]): Element | null {
  if (changes.length === 0) return null;

  const diff = diffLines(changes, hostNamesOf(ledger));
  const lines = diff.map(({ effect, text }) => h("li", { className: [effect] }, escapeLine(text)));
  return h("ul.diff", { ariaLabel: "Changes" }, lines);
}

export function lastingChangesSection(ledger: Ledger, result: DrillResult): Element | null {
  const diff = renderDiff(ledger, lastingChanges(result));
  return (
    diff &&
    foldedSection("changes", LASTING_CHANGES_TITLE, false, [
      note("These differ from before the fault, but fail no check."),
      diff,
    ])
  );
}
