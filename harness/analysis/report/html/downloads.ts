/** The section of report.html that lists what the machines have downloaded. */
import type { Element } from "hast";
import { formatBytes } from "../../../core/index.ts";
import type { Ledger } from "../../../ledger/index.ts";
import type { DrillResult } from "../../judge/index.ts";
import { listDownloads } from "../downloads.ts";
import { foldedSection, table } from "./parts.ts";

/** Null if they have downloaded nothing. Equal downloads, as those of several machines, share a row. */
export function downloadsSection(ledger: Ledger, { timeline }: DrillResult): Element | null {
  const rows = listDownloads(ledger, timeline).map(({ bytes, isCached, method, period, status, url }) => [
    period,
    `${method} ${url}`,
    isCached ? "cache" : "network",
    String(status),
    formatBytes(bytes),
  ]);
  if (rows.length === 0) return null;

  const equalRows = Map.groupBy(rows, (row) => row.join("\n"));
  const countedRows = [...equalRows.values()].map((copies) => [...(copies[0] ?? []), String(copies.length)]);

  const titles = ["when", "request", "from", "status", "size", "times"];
  return foldedSection("downloads", "Downloads", false, [table(titles, countedRows, [3, 4, 5])]);
}
