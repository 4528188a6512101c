import { describe, expect, test } from "vitest";
import { ACKNOWLEDGED, fakeCluster, healthyStatus } from "../../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock, runToCompletion } from "../../../../../fixtures/fakes/in-memory/manual-clock.ts";
import { seededRandom, type RunContext } from "../../../../core/index.ts";
import type { LedgerEntry } from "../../../../ledger/index.ts";
import type { Attempt } from "../../../../sandbox/store/index.ts";
import { armFault } from "../../arm-fault.ts";
import { fillQuota } from "./fill-quota.ts";

const NO_SPACE: Attempt = { outcome: "unknown", revision: null, value: null, reason: "no-space" };

/** Three members that take `room` values. Then `alarmedNodes` report NOSPACE. */
async function setUp({
  room,
  alarmedNodes = ["n1", "n2", "n3"],
  replyWhenFull = NO_SPACE,
}: {
  readonly room: number;
  readonly alarmedNodes?: readonly string[];
  readonly replyWhenFull?: Attempt;
}) {
  const clock = manualClock();
  const entries: LedgerEntry[] = [];
  const puts: string[] = [];
  const isFull = () => puts.length >= room;

  const cluster = fakeCluster({
    nodes: ["n1", "n2", "n3"],
    put: async (node, key) => {
      if (isFull()) return replyWhenFull;
      if (key.startsWith("drillbook/fill/")) puts.push(`${node} ${key}`);

      return ACKNOWLEDGED;
    },
    status: async (node) => ({
      ...healthyStatus(node),
      alarms: isFull() && alarmedNodes.includes(node) ? ["NOSPACE"] : [],
    }),
  });

  const run: RunContext = {
    runId: "run",
    clock,
    random: seededRandom(1),
    signal: new AbortController().signal,
    workDir: "",
    evidenceDir: "",
  };

  const recorder = { record: (entry: LedgerEntry) => void entries.push(entry), flush: () => undefined };
  const armed = await armFault(fillQuota(), { cluster, run, recorder, statuses: [] });
  const seen = (when: "before" | "after") =>
    entries.flatMap((entry) => (entry.kind === "witness" && entry.when === when ? [[entry.symptom, entry.seen]] : []));

  const observe = async (when: "before" | "after") => {
    await runToCompletion(clock, armed.observe(when));
    return Object.fromEntries(seen(when)) as Record<string, boolean | null>;
  };

  return { armed, clock, entries, puts, observe };
}

const NOTHING_SEEN = { "nospace-alarm": false, "write-fails-with-nospace": false };
const ALL_SEEN = { "nospace-alarm": true, "write-fails-with-nospace": true };

describe("fillQuota", () => {
  test("writes until NOSPACE, and sees both symptoms only afterwards", async () => {
    const { armed, entries, observe, puts } = await setUp({ room: 9 });
    expect(await observe("before")).toEqual(NOTHING_SEEN);

    await armed.inject();
    expect(puts).toHaveLength(9);
    expect(new Set(puts).size).toBe(4);
    expect(entries.flatMap((entry) => (entry.kind === "fault" ? [entry.event] : []))).toEqual([
      "armed",
      "injecting",
      "injected",
    ]);
    expect(await observe("after")).toEqual(ALL_SEEN);
  });

  test("does not confirm the alarm if a member does not report it", async () => {
    const { armed, observe } = await setUp({ room: 2, alarmedNodes: ["n1", "n2"] });
    await armed.inject();
    expect(await observe("after")).toMatchObject({ "nospace-alarm": false });
  });

  test("repeats a write while etcd is unavailable, and gives up after a minute", async () => {
    const { armed, clock } = await setUp({ room: 3, replyWhenFull: { ...NO_SPACE, reason: "unavailable" } });

    await expect(runToCompletion(clock, armed.inject())).rejects.toThrow("write 4 ended with unavailable");
    expect(clock.nowMs()).toBeGreaterThanOrEqual(60_000);
  });

  test("throws if a write fails for another reason, or the quota is too large", async () => {
    const deadline: Attempt = { ...NO_SPACE, reason: "deadline" };
    const failing = await setUp({ room: 3, replyWhenFull: deadline });
    await expect(failing.armed.inject()).rejects.toThrow("write 4 ended with deadline");
    expect(await failing.observe("after")).toMatchObject({ "write-fails-with-nospace": null });
    await expect((await setUp({ room: Infinity })).armed.inject()).rejects.toThrow("smaller --quota-backend-bytes");
  });
});
