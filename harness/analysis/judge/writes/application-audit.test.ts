import { expect, test } from "vitest";
import { AT, mapEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { ledgerWithApplication, type Story } from "../../../../fixtures/builders/ledgers/with-application.ts";
import type { ApplicationPass } from "../../measure/index.ts";
import { evidenceOf } from "../evidence.ts";
import { applicationFiguresOf, auditApplication } from "./application-audit.ts";

/** When the writes were sent that the application has lost, although the restore does not explain that. */
function unexplainedLossesOf(story: Story): readonly number[] {
  const { afterRestore, required } = auditApplication(evidenceOf(ledgerWithApplication(story)));
  return [...required, ...afterRestore].map(({ sentAtMs }) => sentAtMs);
}

test("excuses the writes between the dump and the restore", () => {
  expect(unexplainedLossesOf({})).toEqual([]);
});

// The dump is restored at 15.1 s, and the runbook ends at 17.95 s.
test.for([
  { write: "from before the backup", sentAtMs: 5000, goneAtMs: AT.injected },
  { write: "that a read showed after the restore", sentAtMs: 15_400, goneAtMs: AT.readBack },
  { write: "that was made after the restore, and never shown", sentAtMs: 16_400, goneAtMs: 0 },
  { write: "that is lost only at the reboot", sentAtMs: 19_000, goneAtMs: AT.rollingRestart },
])("does not excuse a write $write", ({ goneAtMs, sentAtMs }) => {
  const isDeleted: Story["isDeleted"] = (writtenAtMs, readAtMs) => writtenAtMs === sentAtMs && readAtMs >= goneAtMs;

  expect(unexplainedLossesOf({ isDeleted })).toEqual([sentAtMs]);
});

test("does not excuse a write that the dump had brought back", () => {
  const isDeleted: Story["isDeleted"] = (writtenAtMs, readAtMs) => writtenAtMs === 8000 && readAtMs >= AT.readBack;

  expect(unexplainedLossesOf({ dumpedAtMs: 9000, isDeleted })).toEqual([8000]);
});

test.for<ApplicationPass>(["after-convergence", "after-restart", "after-rollout"])(
  "counts the earlier ids that only the read %s lacks",
  (pass) => {
    const ledger = mapEntries(ledgerWithApplication(), "application-read", (read) =>
      read.pass === pass && read.found ? { ...read, found: { ...read.found, earlierCount: 997 } } : read,
    );

    expect(applicationFiguresOf(evidenceOf(ledger)).application?.lost).toMatchObject({ earlierIds: 3, timeMs: null });
  },
);

test("gives no figure for the loss if the application was not read after the recovery", () => {
  const ledger = ledgerWithApplication({ isDown: (atMs) => atMs === AT.marker });

  expect(applicationFiguresOf(evidenceOf(ledger)).application?.lost).toBeNull();
});
