import { expect, test } from "vitest";
import { healthyLedger, withEntries } from "../../../fixtures/builders/ledgers/build.ts";
import type { EntryOf } from "../../ledger/index.ts";
import { judge } from "../judge/index.ts";
import { describeMirrorGap } from "./downloads.ts";
import { renderPage } from "./html/page.ts";
import { runReport } from "./run-report.ts";

const healthy = healthyLedger();
const injectedAtMs = judge(healthy).timeline.injectedAtMs ?? NaN;

function download(name: string, atMs: number, isCached: boolean): EntryOf<"download"> {
  const url = `https://files.example.test/${name}`;
  return { kind: "download", atMs, startMs: atMs, method: "GET", url, status: 200, bytes: 2e6, isCached };
}

function verdictLinesOf(...downloads: EntryOf<"download">[]): readonly string[] {
  const ledger = withEntries(healthy, downloads);
  const { caveats } = runReport(ledger, judge(ledger));
  return caveats.filter(({ isInVerdict, label }) => isInVerdict && label === "downloads").map(({ value }) => value);
}

test("says in the verdict how many of the recovery's downloads came from the cache", () => {
  const beforeFault = download("a", injectedAtMs - 1, true);
  const cached = download("b", injectedAtMs, true);
  const fetched = download("c", injectedAtMs, false);

  expect(verdictLinesOf(beforeFault)).toEqual([]);
  expect(verdictLinesOf(beforeFault, fetched).join()).toMatch(/1 download .* Nothing came from/);
  expect(verdictLinesOf(cached, fetched).join()).toMatch(/2 downloads .* Of these, 1 .* may take longer/);
});

test("lists a download in the report once, however many machines have made it", () => {
  const ledger = withEntries(healthy, [download("a", 0, true), download("a", 1, true)]);

  expect(renderPage(ledger, judge(ledger)).match(/GET https:\/\/files\.example\.test\/a/g)).toHaveLength(1);
});

test("names the mirror only if it lacked the run's last download", () => {
  const missing = { ...download("a", injectedAtMs, false), status: 404 };
  const missingAtMirror = { ...missing, isMirrored: true } as const;
  const later = download("b", injectedAtMs + 1, false);

  expect(describeMirrorGap(withEntries(healthy, [missingAtMirror]))).toContain(`does not have ${missing.url}`);
  expect(describeMirrorGap(withEntries(healthy, [missing]))).toBeNull();
  expect(describeMirrorGap(withEntries(healthy, [missingAtMirror, later]))).toBeNull();
});
