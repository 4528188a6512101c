/** `writeCanary` on a database file that, like bbolt's, gets each write some time after it was acknowledged. */
import { appendFile, mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { ACKNOWLEDGED, fakeCluster } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock, runToCompletion } from "../../../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { Cluster } from "../../../../sandbox/cluster/index.ts";
import { seededRandom, type RunContext } from "../../../../core/index.ts";
import { folderDisk } from "../../../../sandbox/machine/disk/open-disk.ts";
import type { Attempt, ClusterNode } from "../../../../sandbox/store/index.ts";
import { writeCanary } from "./canary-value.ts";
import { databaseFileOf } from "../member-files.ts";

const WRITTEN_AFTER_MS = 170;

let disk: string;
beforeEach(async () => (disk = await mkdtemp(join(tmpdir(), "drillbook-plant-"))));
afterEach(async () => rm(disk, { recursive: true, force: true }));

/** Writes `times` canaries to a member that replies with `answer`. */
async function writeCanaries(times: number, answer: Attempt = ACKNOWLEDGED) {
  const clock = manualClock();
  const signal = new AbortController().signal;
  const run: RunContext = { runId: "run", clock, random: seededRandom(1), signal, workDir: "", evidenceDir: "" };
  const values: string[] = [];

  const cluster: Cluster = fakeCluster({
    nodes: ["n1"],
    machine: { disk: folderDisk(disk) },
    put: async (_node, _key, value) => {
      values.push(value);
      void clock.sleep(WRITTEN_AFTER_MS, signal).then(() => appendFile(file, value));

      return Promise.resolve(answer);
    },
  });

  const node = cluster.nodes[0] as ClusterNode;
  const file = join(disk, databaseFileOf(node));
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, "");

  const results = [];
  for (let time = 0; time < times; time++) {
    results.push(await runToCompletion(clock, writeCanary(node, { cluster, run })));
  }

  return { results, values, content: async () => readFile(file, "utf8"), nowMs: clock.nowMs() };
}

test("waits until a later write is in the database file", async () => {
  const { results, values, content, nowMs } = await writeCanaries(1);
  expect(values).toHaveLength(2);
  expect(values[0]).toBe(results[0]?.value);
  expect(await content()).toBe(values.join(""));
  expect(nowMs).toBeGreaterThanOrEqual(2 * WRITTEN_AFTER_MS);
});

test("does not mistake an earlier canary for the new one", async () => {
  const { values, content } = await writeCanaries(2);
  expect(new Set(values).size).toBe(4);
  expect(await content()).toBe(values.join(""));
});

test("writes no value that contains another", async () => {
  const { values } = await writeCanaries(2);
  for (const value of values) expect(values.filter((other) => other.includes(value))).toEqual([value]);
});

test("throws if a write is not acknowledged", async () => {
  await expect(writeCanaries(1, { ...ACKNOWLEDGED, outcome: "unknown", reason: "deadline" })).rejects.toThrow(
    "deadline",
  );
});
