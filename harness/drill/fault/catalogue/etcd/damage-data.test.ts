import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { fakeCommittingMembers } from "../../../../../fixtures/fakes/in-memory/committing-members.ts";
import { healthyStatus } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock, runToCompletion } from "../../../../../fixtures/fakes/in-memory/manual-clock.ts";
import { seededRandom } from "../../../../core/index.ts";
import type { LedgerEntry } from "../../../../ledger/index.ts";
import { armFault } from "../../arm-fault.ts";
import { damageData } from "./damage-data.ts";
import { databaseFileOf } from "../member-files.ts";

const NODES = ["n1", "n2", "n3"];

let tempDir: string;
beforeEach(async () => {
  tempDir = await mkdtemp(join(tmpdir(), "drillbook-test-"));
});
afterEach(async () => rm(tempDir, { recursive: true }));

test.each([
  { ends: true, what: "exits late" },
  { ends: false, what: "never exits" },
])("finishes the injection if the damaged member $what", async ({ ends }) => {
  const clock = manualClock();
  let isRunning = true;
  const members = await fakeCommittingMembers(tempDir, { names: NODES, machine: { isRunning: () => isRunning } });
  const { cluster, log } = members;

  for (const node of cluster.nodes) {
    const wal = join(dirname(dirname(databaseFileOf(node))), "wal");
    await node.machine.disk.write(join(wal, "0000000000000000-0000000000000000.wal"), "");
  }

  const signal = new AbortController().signal;
  const run = { runId: "r", clock, random: seededRandom(1), signal, workDir: "", evidenceDir: "" };

  const record = (entry: LedgerEntry): void => {
    if (entry.kind === "fault") log.push(entry.event);
  };

  const statuses = NODES.map((node) => healthyStatus(node));
  const armed = await armFault(damageData({ targets: "leader", how: "missing-wal" }), {
    cluster,
    run,
    recorder: { record, flush: () => undefined },
    statuses,
  });

  const injected = armed.inject();
  await expect.poll(() => log).toContain("fault starts n1");

  await clock.advance(8000);
  expect(log).toEqual(["armed", "injecting", "SIGKILL n1", "n1 exited", "fault starts n1"]);

  if (ends) isRunning = false;
  await runToCompletion(clock, injected);
  expect(log.at(-1)).toBe("injected");
  expect(clock.nowMs() >= 15_000).toBe(!ends);
});
