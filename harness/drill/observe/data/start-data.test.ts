import { expect, test } from "vitest";
import { memoryLedger } from "../../../../fixtures/fakes/in-memory/ledger.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import type { BackupFile, Item } from "../../../ledger/index.ts";
import type { ObserverContext } from "../context.ts";
import { watchStartData } from "./start-data.ts";

test.for([
  { revisions: ["10"], itemCount: 1 },
  { revisions: ["9"], itemCount: 0 },
  { revisions: ["9", "11"], itemCount: 0 },
  { revisions: [], itemCount: 0 },
])("expects $itemCount keys from revision 10 with backups at $revisions", async ({ itemCount, revisions }) => {
  await using scratch = scratchRun();
  const ledger = memoryLedger();
  const items: Item[] = [];
  const observer = await watchStartData({
    cluster: { contents: { write: async () => {}, list: () => items } },
    drill: { platform: { members: ["n1"] } },
    spec: { recoveryPoint: { kind: "backup" } },
    ledger,
    run: scratch.run,
  } as unknown as ObserverContext);

  items.push({ kind: "key", name: "/servers/live", state: "up", revision: "10" });
  await observer.afterBackup?.();

  const files = revisions.map((revision) => ({ kind: "usable", revision }) as BackupFile);
  ledger.record({ kind: "backups", atMs: 0, files, isComplete: true });
  await observer.beforeFault?.();

  expect(ledger.all("start-data").at(-1)?.itemCount).toBe(itemCount);
});

test("ends the drill before the fault if any member lacks a generated key", async () => {
  await using scratch = scratchRun();
  const checkGenerated = (node: string) => (node === "n2" ? [[{ name: "generated/7", change: "gone" }]] : []);

  const watching = watchStartData({
    cluster: { contents: { write: async () => {}, list: () => [], checkGenerated } },
    drill: { platform: { members: ["n1", "n2"], data: { gigabytes: 0.01 } }, mayDelete: ["generated/"] },
    spec: { recoveryPoint: { kind: "backup" } },
    ledger: memoryLedger(),
    run: scratch.run,
  } as unknown as ObserverContext);

  await expect(watching).rejects.toMatchObject({
    code: "environment",
    message: expect.stringContaining("n2 lacks 1 generated key before the fault, such as generated/7"),
  });
});
