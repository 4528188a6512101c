import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { memoryWorld, type SimulationOptions, type MemoryWorld } from "../../../fixtures/fakes/in-memory/cluster.ts";
import { FAST_SETTINGS } from "../../../fixtures/fakes/in-memory/drive.ts";
import { runToCompletion, manualClock, type ManualClock } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { Cluster } from "../../sandbox/cluster/index.ts";
import { DrillError, seededRandom, type RunContext } from "../../core/index.ts";
import { PHASES, type ControlSpec, type LedgerEntry } from "../../ledger/index.ts";
import { runbookOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { kubernetesVersionIn, leaderAndReplacements, survivorAndReplacements } from "../../sandbox/store/index.ts";
import type { Drill } from "./drill.ts";
import { runPhases } from "./run-phases.ts";
import { settingsOf } from "./settings.ts";

const RUNBOOK =
  "# Runbook\n\n```sh name=save on=workstation before=true\ntrue\n```\n\n```sh name=recover on=survivor\nrecover\n```\n";

/** The install has a worker of its own. The simulated members run as containers, beside which no new member starts. */
const PHASES_IN_MEMORY = PHASES.filter((phase) => phase !== "install" && phase !== "new-member");

let evidenceDir: string;
beforeEach(async () => {
  evidenceDir = await mkdtemp(join(tmpdir(), "drillbook-test-"));
});
afterEach(async () => rm(evidenceDir, { recursive: true, force: true }));

interface Staged {
  readonly world: MemoryWorld;
  readonly entries: readonly LedgerEntry[];
  readonly phases: readonly string[];
}

interface Staging {
  readonly runbookText?: string;
  readonly plant?: SimulationOptions;
  readonly control?: ControlSpec;
  readonly versions?: Readonly<Record<string, string>>;
  /** Another cluster. */
  readonly cluster?: (cluster: Cluster) => Cluster;
  /** Called for each entry as it is recorded. */
  readonly onEntry?: (
    entry: LedgerEntry,
    controls: { readonly abort: (reason: Error) => void; readonly world: MemoryWorld },
  ) => void;
}

/** Runs a drill in memory, on a clock that is moved on until the drill is over. */
async function stage({
  runbookText = RUNBOOK,
  plant = {},
  control = { kind: "none" },
  cluster,
  onEntry,
  versions,
}: Staging = {}): Promise<Staged> {
  const clock: ManualClock = manualClock();
  const ending = new AbortController();
  const run: RunContext = {
    runId: "run",
    clock,
    random: seededRandom(3),
    signal: ending.signal,
    workDir: evidenceDir,
    evidenceDir,
  };
  const world = memoryWorld(run, plant);

  const entries: LedgerEntry[] = [];
  const listeners = new Set<(entry: LedgerEntry) => void>();
  const ledger = {
    record: (entry: LedgerEntry): void => {
      entries.push(entry);
      for (const listener of [...listeners]) listener(entry);
      onEntry?.(entry, { abort: (reason) => ending.abort(reason), world });
    },
    flush: (): void => undefined,
    subscribe: (listener: (entry: LedgerEntry) => void): Disposable => {
      listeners.add(listener);
      return { [Symbol.dispose]: () => void listeners.delete(listener) };
    },
  };

  const drill: Drill = {
    id: "in-memory",
    case: null,
    title: "a majority is lost in memory",
    proves: "the order of a drill",
    platform: world.platform,
    checkUpgrade: true,
    fault: world.fault,
    runbook: "runbook.md",
    preparation: null,
    roles: survivorAndReplacements,
    detection: { kind: "no-member-serves" },
    recoveryPoint: { kind: "survivor-commit", description: "what the survivor had committed" },
    expected: { kind: "passed" },
    objectives: { rto: "1m", rpo: "0s" },
    controls: { selfHealing: null, recoveryOnly: { kind: "harmless", stopsAt: null, roles: leaderAndReplacements } },
    membership: { voters: 3, clusterId: "kept", revisionMayGoBack: false },
    settings: FAST_SETTINGS,
  };
  const done = runPhases(drill, {
    run,
    ledger,
    openSubstrate: async () => Promise.resolve(world.substrate),
    startCluster: async (_platform, options) => {
      const sound = await world.start(options);
      return cluster === undefined ? sound : cluster(sound);
    },
    programs: {},
    versions,
    runbook: runbookOf(runbookText),
    settings: settingsOf(drill),
    control,
    runbookKind: "as-written",
    keep: null,
  });
  await runToCompletion(clock, done);
  const phases = entries.filter((entry) => entry.kind === "phase").map((entry) => entry.phase);
  return { world, entries, phases };
}

const ofKind = <K extends LedgerEntry["kind"]>(
  entries: readonly LedgerEntry[],
  kind: K,
): readonly Extract<LedgerEntry, { kind: K }>[] =>
  entries.filter((entry): entry is Extract<LedgerEntry, { kind: K }> => entry.kind === kind);

describe("runPhases", () => {
  it("goes through every phase in order, and disposes what it made", async () => {
    const { phases, entries, world } = await stage();
    expect(phases).toEqual(PHASES_IN_MEMORY);
    expect(ofKind(entries, "new-member")).toMatchObject([{ attempt: { status: "not-tried" } }]);
    expect(ofKind(entries, "run-error")).toEqual([]);
    expect(ofKind(entries, "restart").at(-1)?.event).toBe("steady-again");
    expect(entries.at(-1)?.kind).toBe("end");
    expect(world.disposed()).toBe(true);
  });

  it("reads every member back twice, at the revision of a marker", async () => {
    const { entries } = await stage();
    const markers = ofKind(entries, "marker");
    expect(markers.map((marker) => marker.pass)).toEqual(["after-convergence", "after-restart"]);
    expect(ofKind(entries, "read-back-end").map(({ pass, node, complete }) => [pass, node, complete])).toEqual(
      (["after-convergence", "after-restart"] as const).flatMap((pass) =>
        ["n1", "n2", "n3"].map((node) => [pass, node, true]),
      ),
    );
  });

  it("does not pause the workload for the fault, and stops it before the read-back", async () => {
    const { entries } = await stage();
    const injectedAtMs = ofKind(entries, "fault").find((entry) => entry.event === "injecting")?.atMs ?? NaN;
    const writes = ofKind(entries, "operation").filter((entry) => entry.op !== "get");
    const gaps = writes
      .map((write) => write.sentAtMs)
      .sort((a, b) => a - b)
      .map((sentAtMs, index, all) => sentAtMs - (all[index - 1] ?? sentAtMs));
    expect(Math.max(...gaps)).toBeLessThanOrEqual(1000 / (FAST_SETTINGS.writesPerSecond ?? 0) + 0.001);
    expect(writes.some((write) => write.sentAtMs > injectedAtMs)).toBe(true);
    const stoppedAt = entries.findIndex((entry) => entry.kind === "workload-stopped");
    expect(entries.findIndex((entry) => entry.kind === "marker")).toBeGreaterThan(stoppedAt);
    expect(entries.slice(stoppedAt).some((entry) => entry.kind === "operation")).toBe(false);
  });

  it("observes the symptoms before and after the injection", async () => {
    const { entries } = await stage();
    expect(ofKind(entries, "witness").map(({ when, seen }) => [when, seen])).toEqual([
      ["before", false],
      ["after", true],
    ]);
  });

  it("skips the runbook when no alert fires", async () => {
    const { entries } = await stage({ plant: { skipInjection: true } });
    expect(ofKind(entries, "detection")).toEqual([]);
    expect(ofKind(entries, "runbook").filter(({ part }) => part === "recovery")).toEqual([]);
    expect(ofKind(entries, "witness").find((entry) => entry.when === "after")?.seen).toBe(false);
  });

  it("does not recover by itself when the runbook does nothing", async () => {
    const { entries, phases } = await stage({
      runbookText: "# Runbook\n\n```sh name=nothing on=survivor\ntrue\n```\n",
    });
    expect(phases).not.toContain("rolling-restart");
    expect(ofKind(entries, "marker")).toMatchObject([{ pass: "after-convergence", revision: null }]);
    expect(entries.at(-1)?.kind).toBe("end");
  });

  it("binds roles from member status, and leaves an ambiguous role unbound", async () => {
    const { entries } = await stage({
      onEntry: (entry, { world }) => {
        // A second member is back by the time of the diagnosis: nobody may guess which of the two is meant.
        if (entry.kind === "detection") world.store.member("n2").up = true;
      },
    });
    expect(ofKind(entries, "role").find((entry) => entry.role === "survivor")?.node).toBeNull();
    expect(ofKind(entries, "step").map((step) => step.status)).toEqual(["ran", "skipped"]);
  });

  it("ends at once when interrupted before provisioning", async () => {
    const { entries, phases } = await stage({
      onEntry: (entry, { abort }) => {
        if (entry.kind === "phase") abort(new DrillError("interrupted", "test", "told to end"));
      },
    });
    expect(phases).toEqual(["preflight"]);
    expect(ofKind(entries, "run-error")).toMatchObject([{ outcome: "interrupted" }]);
    expect(entries.at(-1)?.kind).toBe("end");
  });

  it.each(PHASES_IN_MEMORY.slice(1, -1))("tears down when interrupted in the phase %s", async (phase) => {
    const { entries, phases, world } = await stage({
      onEntry: (entry, { abort }) => {
        if (entry.kind === "phase" && entry.phase === phase) {
          abort(new DrillError("interrupted", "test", "told to end"));
        }
      },
    });
    expect(ofKind(entries, "run-error")).toMatchObject([{ outcome: "interrupted" }]);
    expect(phases.at(-1)).toBe("teardown");
    expect(entries.at(-1)?.kind).toBe("end");
    expect(world.disposed()).toBe(true);
  });

  it("records harness errors in order, including those of the teardown", async () => {
    let hangs = false;
    const { entries, world } = await stage({
      onEntry: (entry) => {
        hangs ||= entry.kind === "phase" && entry.phase === "fault";
      },
      cluster: (cluster) => ({
        ...cluster,
        openClient: (node, options) => {
          const client = cluster.openClient(node, options);
          const never = new Promise<never>(() => undefined);
          return { ...client, put: async (key, value) => (hangs ? never : client.put(key, value)) };
        },
      }),
    });
    expect(
      ofKind(entries, "run-error").map(({ outcome, message }) => [outcome, /^\d+ (.*) were/.exec(message)?.[1]]),
    ).toEqual([
      ["broken", "operations of the workload"],
      ["broken", "write probes through n1"],
    ]);
    expect(entries.at(-1)?.kind).toBe("end");
    expect(world.disposed()).toBe(true);
  });

  it("records a failure of the harness as broken, and still disposes", async () => {
    const { entries, world } = await stage({ plant: { provisionFails: true } });
    expect(ofKind(entries, "run-error")).toMatchObject([{ outcome: "broken", message: "planted: no cluster" }]);
    expect(entries.at(-1)?.kind).toBe("end");
    expect(world.disposed()).toBe(true);
  });
});

it.each([
  { wanted: "1.37", isInjected: true },
  { wanted: "1.37.2", isInjected: true },
  { wanted: "1.37.20", isInjected: false },
  { wanted: "1.3", isInjected: false },
])("injects the fault only if the servers' 1.37.2 is the wanted $wanted", async ({ isInjected, wanted }) => {
  const reported = kubernetesVersionIn({ gitVersion: "v1.37.2+k3s1" });

  const { entries, phases } = await stage({
    cluster: (cluster) => ({ ...cluster, versions: async () => reported }),
    versions: { kubernetes: wanted },
  });

  expect(entries).toContainEqual(expect.objectContaining({ kind: "server-version", version: "1.37.2" }));
  expect(phases.includes("fault")).toBe(isInjected);
});
