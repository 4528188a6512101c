import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { fakeCommittingMembers } from "../../../fixtures/fakes/in-memory/committing-members.ts";
import { healthyStatus } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock, runToCompletion } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import { seededRandom } from "../../../harness/core/index.ts";
import { armFault } from "../../../harness/drill/fault/arm-fault.ts";
import type { LedgerEntry } from "../../../harness/ledger/index.ts";
import { removePausedMember } from "./fault.ts";

const NODES = ["n1", "n2", "n3"];

let tempDir: string;
beforeEach(async () => {
  tempDir = await mkdtemp(join(tmpdir(), "drillbook-test-"));
});
afterEach(async () => rm(tempDir, { recursive: true }));

/** Starts the injection. It targets the leader, so that the seed does not matter. */
async function injecting() {
  const clock = manualClock();
  let isRunning = true;
  const members = await fakeCommittingMembers(tempDir, { names: NODES, machine: { isRunning: () => isRunning } });
  const { cluster, log } = members;
  const signal = new AbortController().signal;
  const run = { runId: "r", clock, random: seededRandom(1), signal, workDir: "", evidenceDir: "" };

  const record = (entry: LedgerEntry): void => {
    if (entry.kind === "fault") log.push(entry.event);
  };

  const recorder = { record, flush: () => undefined };
  const statuses = NODES.map((node) => healthyStatus(node));
  const armed = await armFault(removePausedMember({ targets: "leader" }), { cluster, run, recorder, statuses });
  const injected = armed.inject();

  // Wait for the real file operations before the manual clock advances.
  await expect.poll(() => log).toContain("SIGCONT n1");

  return { clock, exitMember: () => (isRunning = false), injected, log };
}

const CALLS = ["armed", "injecting", "SIGSTOP n1", "etcdctl member remove 1", "SIGCONT n1"];

test("waits for a removed member that exits late", async () => {
  const { clock, exitMember, injected, log } = await injecting();
  await clock.advance(8000);
  expect(log).toEqual(CALLS);

  exitMember();
  await runToCompletion(clock, injected);
  expect(log).toEqual([...CALLS, "injected"]);
});

test("finishes the injection after a timeout if the member never exits", async () => {
  const { clock, injected, log } = await injecting();
  await clock.advance(20_000);
  await injected;

  expect(log).toEqual([...CALLS, "injected"]);
});
