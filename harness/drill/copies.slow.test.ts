/** The search for copies, on a real machine. */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { programsOrSkip } from "../../fixtures/live/programs.ts";
import { seededRandom, systemClock } from "../core/index.ts";
import type { LedgerEntry } from "../ledger/index.ts";
import { openProcessSubstrate, runOn, SYSTEM_PROGRAMS } from "../machine/index.ts";
import { watchCopies } from "./copies.ts";
import type { Context } from "./stage.ts";

test("finds writes in moved, packed and overwritten files", async (context) => {
  const programs = await programsOrSkip(context, ...SYSTEM_PROGRAMS);
  using dir = mkdtempDisposableSync(join(tmpdir(), "drillbook-copies-"));
  const runId = `copies-${process.pid}`;
  const { signal } = context;
  const run = {
    runId,
    signal,
    clock: systemClock(),
    random: seededRandom(1),
    workDir: join(dir.path, "work"),
    evidenceDir: dir.path,
  };
  await using substrate = await openProcessSubstrate({ run, recorder: { record: () => {}, flush: () => {} } });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs });

  for (const [command, destroyed, unread] of [
    ["mv data moved", [], []],
    ["tar czf /tmp/data.tgz data; rm -r data", [], []],
    ["rm -r data", [7], []],
    ["echo other >data/db", [7], []],
    ["head -c 9000 /dev/urandom >data/db", [7], ["workstation has a compressed or encrypted file"]],
  ] as const) {
    const entries: LedgerEntry[] = [];
    const ledger = { record: (entry: LedgerEntry) => void entries.push(entry) };
    const watcher = watchCopies({ run, ledger, cluster: { workstation, nodes: [] } } as unknown as Context);
    const shell = async (text: string): Promise<string> => runOn(workstation, text, { signal, timeoutMs: 10_000 });

    await shell(String.raw`rm -rf data moved /tmp/data.tgz; mkdir data; printf '\0\n\377${runId}/7/...\0' >data/db`);
    await watcher.look();
    await shell(command);
    await watcher.record();

    expect(entries, command).toMatchObject([
      { found: 1, destroyed: destroyed.map((id) => ({ operations: [id] })), unread },
    ]);
  }
});
