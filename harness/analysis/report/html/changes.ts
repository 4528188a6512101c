import type { Element } from "hast";
import { h } from "hastscript";
import type { Ledger } from "../../../ledger/index.ts";
import type { Change, DrillResult } from "../../judge/index.ts";
import { diffLines, lastingChanges } from "../changes.ts";
import { escapeLine } from "../escape.ts";
import { hostLabel } from "../hosts.ts";
import { foldedSection, note } from "./parts.ts";

export function renderDiff(ledger: Ledger, changes: readonly Change[]): Element | null {
  if (changes.length === 0) return null;

  const labelled = changes.map((change) => ({ ...change, node: change.node && hostLabel(ledger, change.node) }));
  const lines = diffLines(labelled).map(({ effect, text }) => h("li", { className: [effect] }, escapeLine(text)));
  return h("ul.diff", { ariaLabel: "Changes" }, lines);
}

export function lastingChangesSection(ledger: Ledger, result: DrillResult): Element | null {
  const diff = renderDiff(ledger, lastingChanges(result));
  return (
    diff &&
    foldedSection("changes", "Drift", false, [note("These settings and files differ from before the fault."), diff])
  );
}
