import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { entriesOf, type LedgerEntry } from "../../ledger/index.ts";
import { backupsOf } from "./backups.ts";

const PLACE = { node: "n1", path: "/var/lib/timer-backup/latest.db" };
const AFTER = { type: "file", owner: "root", group: "root", mode: 0o600, sizeBytes: 20_000 } as const;

test.for([
  { isRewritten: false, count: 0 },
  { isRewritten: true, count: 1 },
])("finds $count backups if a timer's old snapshot is saved again: $isRewritten", async ({ count, isRewritten }) => {
  const ledger = await readRecording("markdown.restore.dump-as-backup");
  const start = entriesOf(ledger, "runbook").find(({ part }) => part === "preparation");
  const write = { kind: "file-change", ...PLACE, after: AFTER } as const;

  const entries = ledger.entries.flatMap((entry): readonly LedgerEntry[] => {
    if (entry === start) return [{ ...write, atMs: start.atMs - 2000, change: "created" }, entry];
    if (entry.kind !== "backups") return [entry];

    // A job that a step has started without waiting for it writes after that step's end.
    const rewrites = isRewritten ? [{ ...write, atMs: entry.atMs - 1000, change: "rewritten" } as const] : [];
    return [...rewrites, { ...entry, files: [{ kind: "usable", ...PLACE, revision: "2", hasHash: true }] }];
  });

  expect(backupsOf({ ...ledger, entries }).usable).toHaveLength(count);
});
