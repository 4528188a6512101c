import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { fakeCommittingMembers } from "../../../fixtures/in-memory/committing-members.ts";
import { healthyStatus } from "../../../fixtures/in-memory/fake-cluster.ts";
import { manualClock, runToCompletion } from "../../../fixtures/in-memory/manual-clock.ts";
import { seededRandom } from "../../../harness/core/index.ts";
import { armFault } from "../../../harness/fault/arm-fault.ts";
import type { LedgerEntry } from "../../../harness/ledger/index.ts";
import { removePausedMember } from "./fault.ts";

const NODES = ["n1", "n2", "n3"];

let home: string;
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), "drillbook-test-"));
});
afterEach(async () => rm(home, { recursive: true }));

/** An injection under way: of a leader, so that the seed has no say. `ends` ends the member that was removed. */
async function injecting() {
  const clock = manualClock();
  let runs = true;
  const members = await fakeCommittingMembers(home, { names: NODES, machine: { isRunning: () => runs } });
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
  // Real files are written before the manual clock is looked at.
  await expect.poll(() => log).toContain("SIGCONT n1");
  return { clock, ends: () => (runs = false), injected, log };
}

const ACTS = ["armed", "injecting", "SIGSTOP n1", "etcdctl member remove 1", "SIGCONT n1"];

test("is injected when the removed member has ended, however late it hears of its removal", async () => {
  const { clock, ends, injected, log } = await injecting();
  await clock.advance(8000);
  expect(log).toEqual(ACTS);
  ends();
  await runToCompletion(clock, injected);
  expect(log).toEqual([...ACTS, "injected"]);
});

test("leaves it to the witness to say that a member goes on for ever", async () => {
  const { clock, injected, log } = await injecting();
  await clock.advance(20_000);
  await injected;
  expect(log).toEqual([...ACTS, "injected"]);
});
