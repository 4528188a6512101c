/** What a report says about the downloads of machines from a `baseImage`. */
import { formatBytes, plural } from "../../core/index.ts";
import { entriesOf, type EntryOf, type Ledger } from "../../ledger/index.ts";
import type { DrillResult } from "../judge/index.ts";

type Download = EntryOf<"download">;
type Timeline = Pick<DrillResult["timeline"], "injectedAtMs" | "runbookEndedAtMs">;

/** The part of a run in which a download began. */
export type DownloadPeriod = "install" | "before the fault" | "recovery" | "after the runbook";

/** Lists all downloads in their order. Each drill's ledger begins with those of its install. */
export function listDownloads(ledger: Ledger, timeline: Timeline): readonly (Download & { period: DownloadPeriod })[] {
  const installIndex = ledger.entries.findIndex(({ kind }) => kind === "install");
  const ofInstall = new Set(ledger.entries.slice(0, installIndex + 1));

  return entriesOf(ledger, "download").map((download) => ({
    ...download,
    period: ofInstall.has(download) ? "install" : periodOf(download, timeline),
  }));
}

function periodOf({ startMs }: Download, { injectedAtMs, runbookEndedAtMs }: Timeline): DownloadPeriod {
  if (injectedAtMs === null || startMs < injectedAtMs) return "before the fault";
  return runbookEndedAtMs === null || startMs <= runbookEndedAtMs ? "recovery" : "after the runbook";
}

/** Says what the recovery has downloaded, and whether Drillbook's cache has made that quicker. Empty if it was nothing. */
export function describeRecoveryDownloads(ledger: Ledger, timeline: Timeline): readonly string[] {
  const files = listDownloads(ledger, timeline).filter(
    ({ method, period, status }) => period === "recovery" && method === "GET" && status === 200,
  );
  if (files.length === 0) return [];

  const summary = `The recovery includes ${plural(files.length, "download")} (${sizeOf(files)}).`;
  const cached = files.filter(({ isCached }) => isCached);
  if (cached.length === 0) return [`${summary} Nothing came from Drillbook's cache.`];

  const share = cached.length === files.length ? "Everything" : `Of these, ${cached.length} (${sizeOf(cached)})`;
  return [`${summary} ${share} came from Drillbook's cache, so a real recovery may take longer.`];
}

function sizeOf(downloads: readonly Download[]): string {
  return formatBytes(downloads.reduce((sum, { bytes }) => sum + bytes, 0));
}

/** Points to the user's mirror if the run's last download was a file that the mirror lacks. The real server may have it. */
export function describeMirrorGap(ledger: Ledger): string | null {
  const last = entriesOf(ledger, "download").at(-1);
  if (last?.isMirrored !== true || last.status !== 404) return null;

  return `The mirror in DRILLBOOK_DOWNLOAD_MIRROR does not have ${last.url}. If the real server has that file, add it to the mirror.`;
}
