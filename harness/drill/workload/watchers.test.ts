import { describe, expect, it } from "vitest";
import { memoryWorld, type SimulationOptions, type MemoryWorld } from "../../../fixtures/fakes/in-memory/cluster.ts";
import { seededRandom, type RunContext } from "../../core/index.ts";
import { manualClock, type ManualClock } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { LedgerEntry, WatchEvent } from "../../ledger/index.ts";
import { startWatchers, type Watchers } from "./watchers.ts";

interface Setup {
  readonly clock: ManualClock;
  readonly world: MemoryWorld;
  readonly watchers: Watchers;
  readonly entries: LedgerEntry[];
}

async function setUp(options: SimulationOptions = {}): Promise<Setup> {
  const clock = manualClock();
  const run: RunContext = {
    runId: "run",
    clock,
    random: seededRandom(7),
    signal: new AbortController().signal,
    workDir: "/nowhere",
    evidenceDir: "/nowhere",
  };

  const entries: LedgerEntry[] = [];
  const recorder = { record: (entry: LedgerEntry): void => void entries.push(entry), flush: (): void => undefined };
  const world = memoryWorld(run, options);
  const cluster = await world.start({ substrate: world.substrate, run, recorder, programs: {} });
  const watchers = startWatchers({ cluster, run, recorder });
  await clock.advance(10);
  return { clock, world, watchers, entries };
}

const eventsOf = (entries: readonly LedgerEntry[], watcher: string): readonly WatchEvent[] =>
  entries.flatMap((entry) => (entry.kind === "watch-events" && entry.watcher === watcher ? entry.events : []));

describe("startWatchers", () => {
  it("records each member's events for the workload's keys, and their count", async () => {
    const { clock, world, watchers, entries } = await setUp();
    world.store.commit("drillbook/key/a", "1");
    world.store.commit("drillbook/probe/n1", "1");
    world.store.commit("drillbook/key/a", null);
    await clock.advance(10);
    await watchers.stop();

    for (const node of ["n1", "n2", "n3"]) {
      expect(eventsOf(entries, `watcher-${node}`)).toEqual([
        { op: "put", key: "drillbook/key/a", revision: "2" },
        { op: "delete", key: "drillbook/key/a", revision: "4" },
      ]);
    }

    expect(entries.filter((entry) => entry.kind === "watcher-stopped")).toMatchObject(
      ["n1", "n2", "n3"].map((node) => ({ node, attempts: 1, events: 2 })),
    );
    expect(entries.filter((entry) => entry.kind === "watch-end").map((entry) => entry.how)).toEqual([
      "ended",
      "ended",
      "ended",
    ]);
  });

  it("resumes after the last revision that it saw, and records every attempt", async () => {
    const { clock, world, watchers, entries } = await setUp();
    const last = world.store.commit("drillbook/key/a", "1");
    await clock.advance(10);
    world.store.member("n2").up = false;
    await clock.advance(700);

    const missed = world.store.commit("drillbook/key/b", "1");
    world.store.overwrite("n2", world.store.member("n1"));
    world.store.member("n2").up = true;
    await clock.advance(1000);
    await watchers.stop();

    const attempts = entries.filter((entry) => entry.kind === "watch-open" && entry.node === "n2");
    expect(attempts.map((entry) => entry.kind === "watch-open" && entry.opened)).toEqual([true, false, false, true]);
    expect(attempts.at(-1)).toMatchObject({ fromRevision: String(last + 1), attempt: 4 });
    expect(eventsOf(entries, "watcher-n2").map((event) => event.revision)).toEqual([String(last), String(missed)]);
  });

  it("resumes from the store's revision if no event has arrived yet", async () => {
    const { clock, world, watchers, entries } = await setUp();
    world.store.member("n2").up = false;
    await clock.advance(10);

    const missed = world.store.commit("drillbook/key/a", "1");
    world.store.overwrite("n2", world.store.member("n1"));
    world.store.member("n2").up = true;
    await clock.advance(1000);
    await watchers.stop();

    expect(eventsOf(entries, "watcher-n2").map((event) => event.revision)).toEqual([String(missed)]);
  });

  it("stops only once, even while all members are down", async () => {
    const { clock, world, watchers, entries } = await setUp();
    for (const node of ["n1", "n2", "n3"]) world.store.member(node).up = false;
    await clock.advance(600);
    await Promise.all([watchers.stop(), watchers.stop()]);
    await watchers[Symbol.asyncDispose]();
    expect(entries.filter((entry) => entry.kind === "watcher-stopped")).toHaveLength(3);
  });

  it("records no-watches for a store without watches", async () => {
    const { watchers, entries } = await setUp({ watches: "none" });
    await watchers.stop();
    expect(entries.filter((entry) => entry.kind.includes("watch"))).toMatchObject([{ kind: "no-watches" }]);
  });

  it("rethrows a watcher's error on stop", async () => {
    const { clock, world, watchers } = await setUp();
    world.store.member("n1").changes.slice = () => {
      throw new Error("planted: a watch that throws");
    };
    world.store.commit("drillbook/key/a", "1");
    await clock.advance(10);

    await expect(watchers.stop()).rejects.toThrow("planted: a watch that throws");
    await watchers[Symbol.asyncDispose]();
  });
});
