/** Links from report.html to the files beside it. */
import type { Element } from "hast";
import { fileLink, folded, foldedSection, list, note } from "./parts.ts";

/** Null if the page stands alone, as it does inside Allure. */
export function evidenceSection(files: readonly string[]): Element | null {
  if (files.length === 0) return null;

  const { other = [], step = [] } = Object.groupBy(files, (file) =>
    file.startsWith("evidence/steps/") ? "step" : "other",
  );

  return foldedSection("evidence", "Evidence", false, [
    note("The verdict is computed from the ledger, which records everything that the drill did and observed."),
    linkList(other),
    step.length === 0 ? null : folded("Full output of each step", [linkList(step)]),
  ]);
}

function linkList(files: readonly string[]): Element | null {
  const links = files.map((file) => fileLink(file));
  return list("details", links);
}
