/** Runs the application's real process. The application keeps its ids in a file. */
import { appendFileSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test as base, describe, expect, vi } from "vitest";
import { expiredDeadline } from "../../../../fixtures/fakes/in-memory/deadline.ts";
import { memoryLedger } from "../../../../fixtures/fakes/in-memory/ledger.ts";
import { HEADER } from "../../../../fixtures/builders/ledgers/header.ts";
import { runSecrets, seededRandom, systemClock } from "../../../core/index.ts";
import type { ApiCall } from "../kubernetes/application.ts";
import { ApplicationProcess } from "./process.ts";
import { watchProcess } from "./watch.ts";
import { watchWorkload } from "./workload.ts";

const READ = { kind: "read" } as const;
const TIMEOUT_MS = 30_000;
const APPEND = "appendFileSync(DATA, `${id}\\n`)";

/** An API server with the Deployment `api`, and these pods of it. */
function apiWith(...pods: readonly object[]): ApiCall {
  const deployment = { spec: { replicas: 1, selector: { matchLabels: { app: "api" } } } };
  return async ({ path }) => ({ status: 200, body: path.includes("/pods") ? { items: pods } : deployment });
}

const OWNER = { kind: "ReplicaSet", name: "api-5d4", controller: true };
const READY_POD = {
  metadata: { labels: { "pod-template-hash": "5d4" }, ownerReferences: [OWNER] },
  status: { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
};

function deletedPod(state: object): object {
  const metadata = { ...READY_POD.metadata, deletionTimestamp: "2027-01-01T00:00:00Z" };
  return { metadata, status: { phase: "Running", containerStatuses: [{ state }] } };
}

const test = base.extend<{ folder: string }>({
  // oxlint-disable-next-line no-empty-pattern -- Vitest needs a pattern as a fixture's first argument
  folder: async ({}, use) => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-application-"));
    await use(folder.path);
  },
});

/** @param write the body of `write`. The application starts with the ids 1 and 2. */
function setUp(folder: string, write: string) {
  const data = join(folder, "data");
  const file = join(folder, "drill.mjs");
  writeFileSync(data, "1\n2\n");
  writeFileSync(
    file,
    `import { appendFileSync, readFileSync } from "node:fs";
    const DATA = ${JSON.stringify(data)};
    export default { case: null, application: {
      write: async (id, { service }) => { ${write} },
      readAll: async () => readFileSync(DATA, "utf8").split("\\n").filter(Boolean),
    } };`,
  );

  const { signal } = new AbortController();
  const run = {
    runId: "test",
    clock: systemClock(),
    random: seededRandom(1),
    signal,
    workDir: folder,
    evidenceDir: folder,
  };
  return { data, run, process: new ApplicationProcess({ run, file, case: null, prefix: [] }) };
}

describe("the process", () => {
  test("restarts the client's process after a crash, and keeps the earlier ids", async ({ folder }) => {
    const crash = 'setImmediate(() => { throw new Error("connection lost"); }); await new Promise(() => {});';
    await using process = setUp(folder, `console.log("noise"); ${APPEND}; ${crash}`).process;
    await process.call(READ, TIMEOUT_MS);

    const { error } = await process.call({ kind: "write", number: 0 }, TIMEOUT_MS);

    expect(error).toMatch(/process ended: .*connection lost/);
    expect(await process.call(READ, TIMEOUT_MS)).toEqual({ found: { writes: [[0, 0]], earlierCount: 2 } });
  });

  test("counts duplicates, even after the client's process has restarted", async ({ folder }) => {
    const { data, process } = setUp(folder, "process.exit(1)");
    await using _cleanup = process;
    await process.call({ ...READ, baselineWrites: [] }, TIMEOUT_MS);
    await process.call({ kind: "write", number: 0 }, TIMEOUT_MS);

    appendFileSync(data, "2\n");

    expect(await process.call(READ, TIMEOUT_MS)).toMatchObject({ found: { duplicateCount: 1 } });
  });

  test("hides a secret in an error, and names the error's cause", async ({ folder }) => {
    runSecrets.add(["a-password-of-orders"]);
    const write = 'throw new Error("a-password-of-orders", { cause: new Error(service("db.orders", 1).host) });';
    await using process = setUp(folder, write).process;
    await process.call(READ, TIMEOUT_MS);

    const { error } = await process.call({ kind: "write", number: 0 }, TIMEOUT_MS);

    expect(error).toContain("db.orders.svc.cluster.local");
    expect(error).not.toContain("a-password-of-orders");
  });

  test("times out a write that never returns", async ({ folder }) => {
    await using process = setUp(folder, "await new Promise(() => {});").process;
    await process.call(READ, TIMEOUT_MS);

    expect(await process.call({ kind: "write", number: 0 }, 50)).toEqual({ error: "no result within 50 ms" });
  });

  test("throws if the drill cannot be loaded", async ({ folder }) => {
    await using process = setUp(folder, "not JavaScript at all").process;

    await expect(process.start()).rejects.toThrow("the application cannot be loaded");
  });
});

describe("the observer", () => {
  const spec = { ...HEADER.spec, holdForMs: 100 };

  test("breaks the drill if readAll lacks acknowledged writes before the fault", async ({ folder }) => {
    const { process, run } = setUp(folder, "");
    await using observer = await watchProcess(
      { ledger: memoryLedger(), run, spec, deadline: expiredDeadline(run), timeoutMs: TIMEOUT_MS },
      process,
    );
    await observer.beforeBackup?.();

    await expect(observer.beforeFault?.()).rejects.toThrow(/readAll did not return \d\d+ acknowledged writes/);
  });

  test("pauses the writes while the workload is scaled to 0, even if the API goes down", async ({ folder }) => {
    const ledger = memoryLedger();
    const { process, run } = setUp(folder, APPEND);
    const call = vi.fn<ApiCall>().mockImplementation(apiWith(READY_POD));
    await using workload = await watchWorkload(call, run, "orders/deployment/api");
    await using _observer = await watchProcess(
      { ledger, run, spec, deadline: expiredDeadline(run), timeoutMs: TIMEOUT_MS },
      process,
      { workload },
    );
    const lastOutcomes = () =>
      ledger
        .all("application-write")
        .slice(-3)
        .map(({ outcome }) => outcome);

    call.mockImplementationOnce(apiWith()).mockResolvedValue({ status: null, body: "" });
    await expect.poll(lastOutcomes, { timeout: TIMEOUT_MS }).toEqual(["paused", "paused", "paused"]);

    call.mockImplementation(apiWith(READY_POD));
    await expect.poll(lastOutcomes, { timeout: TIMEOUT_MS }).toContain("acknowledged");
  });

  test.for([
    { when: "a deleted pod still runs", pod: deletedPod({ running: {} }), isPaused: false },
    { when: "a deleted pod has exited", pod: deletedPod({ terminated: {} }), isPaused: true },
    { when: "its pod is not ready", pod: { ...READY_POD, status: { phase: "Running" } }, isPaused: true },
    {
      when: "only a Job's pod has its labels",
      pod: { ...READY_POD, metadata: { ownerReferences: [{ ...OWNER, kind: "Job" }] } },
      isPaused: true,
    },
  ])("decides whether the writes pause if $when", async ({ isPaused, pod }, { folder }) => {
    const call = vi.fn<ApiCall>(apiWith(READY_POD));
    await using workload = await watchWorkload(call, setUp(folder, APPEND).run, "orders/deployment/api");

    call.mockClear().mockImplementation(apiWith(pod));
    await expect.poll(() => call.mock.calls.length).toBeGreaterThan(1);

    expect(workload.pauseReason() !== undefined).toBe(isPaused);
  });

  test("names a NetworkPolicy if the writes fail before the fault", async ({ folder }) => {
    const { process, run } = setUp(folder, `throw new Error("timed out")`);
    const pods = { describe: vi.fn(), replaceAll: vi.fn(), listIngressPolicies: async () => ["orders/deny-all"] };

    await using observer = await watchProcess(
      { ledger: memoryLedger(), run, spec, deadline: expiredDeadline(run), timeoutMs: 1000 },
      process,
      { pods },
    );

    await expect(observer.beforeBackup?.()).rejects.toThrow("The NetworkPolicy orders/deny-all may block");
  });

  test("refuses a workload that does not exist", async ({ folder }) => {
    const { run } = setUp(folder, APPEND);
    const watching = watchWorkload(async () => ({ status: 404, body: {} }), run, "orders/deployment/apo");

    await expect(watching).rejects.toThrow("orders/deployment/apo does not exist before the fault");
  });

  test("does not repeat the wait for new pods if the data was still missing after the reboot", async ({ folder }) => {
    const { data, process, run } = setUp(folder, APPEND);
    const loseData = (): void => writeFileSync(data, "");
    const replaceAll = async (): Promise<null> => {
      loseData();
      return null;
    };
    const ctx = { ledger: memoryLedger(), run, spec, deadline: expiredDeadline(run), timeoutMs: TIMEOUT_MS };
    const pods = { describe: async () => [], listIngressPolicies: async () => [], replaceAll };
    await using observer = await watchProcess(ctx, process, { pods });
    await observer.beforeBackup?.();
    await observer.beforeFault?.();
    await observer.afterRecovery?.();

    // From here on, only the pauses between reads move the clock.
    let nowMs = run.clock.nowMs();
    const { sleep } = run.clock;
    vi.spyOn(run.clock, "nowMs").mockImplementation(() => nowMs);
    vi.spyOn(run.clock, "sleep").mockImplementation(async (ms, signal) => {
      if (ms < 1000) nowMs += ms;
      else await sleep(ms, signal);
    });

    loseData();
    await observer.service?.awaitWorking("after-restart");
    const rolloutAtMs = nowMs;
    await observer.afterRestart?.();

    expect(nowMs - rolloutAtMs).toBeLessThan(TIMEOUT_MS / 2);
  });

  test("waits for the data between two reboots, and writes nothing", async ({ folder }) => {
    const ledger = memoryLedger();
    const { data, process, run } = setUp(folder, APPEND);
    await using observer = await watchProcess(
      { ledger, run, spec, deadline: expiredDeadline(run), timeoutMs: TIMEOUT_MS },
      process,
    );
    await observer.beforeBackup?.();
    await observer.beforeFault?.();
    await observer.afterRecovery?.();

    const writeCount = ledger.all("application-write").length;
    const allIds = readFileSync(data);
    const earlierCount = (): number | undefined => ledger.all("application-read").at(-1)?.found?.earlierCount;

    writeFileSync(data, "");
    const waiting = observer.betweenRestarts?.();
    await expect.poll(earlierCount).toBe(0);
    writeFileSync(data, allIds);
    await waiting;

    expect(earlierCount()).toBe(2);
    expect(ledger.all("application-write")).toHaveLength(writeCount);
  });

  test("waits until the data is back", async ({ folder }) => {
    const ledger = memoryLedger();
    const { data, process, run } = setUp(folder, APPEND);
    await using observer = await watchProcess(
      { ledger, run, spec, deadline: expiredDeadline(run), timeoutMs: TIMEOUT_MS },
      process,
    );
    await observer.beforeBackup?.();
    await observer.beforeFault?.();

    const allIds = Array.from({ length: 2000 }, (_, number) => `${1e9 + number}\n`).join("");
    writeFileSync(data, "");
    observer.afterFault?.();
    await expect.poll(() => ledger.all("application-read").at(-1)?.found?.earlierCount).toBe(0);
    expect(await observer.service?.awaitWorking("after-convergence", () => true)).toMatchObject({ holds: false });

    const waiting = observer.service?.awaitWorking("after-convergence");
    writeFileSync(data, `1\n2\n${allIds}`);
    expect(await waiting).toMatchObject({ holds: true });
    expect(ledger.all("application-count").at(-1)).toMatchObject({ hasData: true });
  });
});
