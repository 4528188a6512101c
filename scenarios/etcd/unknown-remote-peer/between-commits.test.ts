import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { machineOf } from "../../../harness/sandbox/cluster/index.ts";
import { fakeCommittingMembers, type CommittingMembers } from "../../../fixtures/fakes/in-memory/committing-members.ts";
import { seededRandom } from "../../../harness/core/index.ts";
import { runToCompletion, manualClock } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import { killBetweenCommits } from "./between-commits.ts";

let tempDir: string;
beforeEach(async () => {
  tempDir = await mkdtemp(join(tmpdir(), "drillbook-test-"));
});
afterEach(async () => rm(tempDir, { recursive: true }));

async function kill({ cluster, clients }: CommittingMembers): Promise<void> {
  const clock = manualClock();
  const signal = new AbortController().signal;
  const run = { runId: "r", clock, random: seededRandom(1), signal, workDir: "", evidenceDir: "" };
  const workstation = machineOf(cluster.workstation, run);

  await runToCompletion(clock, killBetweenCommits(cluster.nodes, { cluster, run, clients, workstation }));
}

const DRAIN = Array.from({ length: 5 }, () => ["put through n1", "put through n2"]).flat();
const ALONE = ["SIGSTOP n1", "SIGSTOP n2", "SIGCONT n1", "SIGSTOP n1", "SIGCONT n2", "SIGSTOP n2"];
const RESUME = ["SIGCONT n1", "SIGCONT n2"];
const PAUSE = ["SIGSTOP n1", "SIGSTOP n2"];
const ROUND = [...DRAIN, ...ALONE, ...RESUME, ...PAUSE];
const END = ["SIGKILL n1", "SIGKILL n2", "n1 exited", "n2 exited"];
const killed = ({ log }: CommittingMembers): boolean => log.some((line) => line.startsWith("SIGKILL"));

test("lets each member commit alone, awaits enough puts, then kills them while paused", async () => {
  const members = await fakeCommittingMembers(tempDir);
  await kill(members);
  expect(members.log).toEqual([...ROUND, ...END]);
  expect(await readdir(join(tempDir, "workstation"))).toEqual([]);
});

test("tries again if a member commits after it resumes", async () => {
  const members = await fakeCommittingMembers(tempDir, { commitsAfterResume: 3 });
  await kill(members);

  // The second commit of the three falls after the first round, where it does no harm.
  expect(members.log).toEqual([...ROUND, ...RESUME, ...ROUND, ...RESUME, ...ROUND, ...END]);
});

test("tries again if a database file lacks an applied revision", async () => {
  const members = await fakeCommittingMembers(tempDir, { missedCommits: 2 });
  await kill(members);
  expect(members.log).toEqual([...ROUND, ...RESUME, ...ROUND, ...END]);
});

test("restarts the round if a member commits while it is being paused", async () => {
  const members = await fakeCommittingMembers(tempDir, { commitsOnSigstop: 1 });
  await kill(members);
  expect(members.log).toEqual([...DRAIN, ...ALONE.slice(0, 4), ...RESUME, ...ROUND, ...END]);
});

test("kills no member while too few puts are unflushed", async () => {
  const members = await fakeCommittingMembers(tempDir, { putsPerResume: 19 });
  await expect(kill(members)).rejects.toThrow("20 acknowledged puts");
  expect(killed(members)).toBe(false);
  expect(members.log.slice(-RESUME.length)).toEqual(RESUME);
});

test("pauses no member while writes fail", async () => {
  const members = await fakeCommittingMembers(tempDir, { failWrites: true });
  await expect(kill(members)).rejects.toThrow("n1 and n2 do not take 5 writes in a row within 30 s: deadline");
  expect(members.log.some((line) => line.startsWith("SIG"))).toBe(false);
});

test("makes a write of its own if there is no workload", async () => {
  const members = await fakeCommittingMembers(tempDir, { putsPerResume: null });
  await kill(members);
  expect(members.log).toEqual([...DRAIN, ...ALONE, ...RESUME, "put through n1", ...PAUSE, ...END]);
});
