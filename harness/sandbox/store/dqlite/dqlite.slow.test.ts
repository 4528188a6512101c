/** Checks the behaviour that the harness relies on against the real dqlite. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, describe, expect, test, vi, type TestContext } from "vitest";
import { folderDisk } from "../../machine/disk/open-disk.ts";
import { programsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { startProgram } from "../../../../fixtures/helpers/live/started-program.ts";
import { scratchRun, type ScratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { storeContract } from "../../../../fixtures/contracts/store.ts";
import { requiredPrograms, startCluster, type Cluster } from "../../cluster/index.ts";
import type { StoredKey, MemberStatus } from "../../../ledger/index.ts";
import { openProcessSubstrate } from "../../machine/index.ts";
import { storeOf } from "../index.ts";
import type { Attempt, ScanResult } from "../store.ts";
import { hashValue } from "../members.ts";
import { dqlite, DQLITE_SERVICE } from "../../../platforms/microk8s/dqlite.ts";

/** Loopback addresses that nothing else here uses, for a copy of a member that is opened alone. */
const LONE_DB = "127.0.78.1:9001";
const LONE_API = "127.0.78.1:8001";

const platform = dqlite({ members: 3 });
const cleanup = new AsyncDisposableStack();
afterAll(async () => cleanup.disposeAsync());

interface Stage {
  readonly cluster: Cluster;
  readonly scratch: ScratchRun;
}

async function provisioned(context: TestContext): Promise<Stage> {
  const programs = await programsOrSkip(context, ...requiredPrograms(platform));
  const scratch = cleanup.use(scratchRun());
  const { recorder, run } = scratch;
  const substrate = cleanup.use(await openProcessSubstrate({ run, recorder }));
  const cluster = cleanup.use(await startCluster(platform, { substrate, run, recorder, programs }));
  await vi.waitFor(async () => expect(votersOf(await statusesOf(cluster))).toEqual([3, 3, 3]), { timeout: 60_000 });
  return { cluster, scratch };
}

async function statusesOf(cluster: Cluster): Promise<readonly MemberStatus[]> {
  return Promise.all(cluster.nodes.map(async ({ name }) => cluster.status(name, { timeoutMs: 1000 })));
}

/** How many voters each member lists, if it names a leader. */
function votersOf(statuses: readonly MemberStatus[]): readonly (number | null)[] {
  return statuses.map(({ leaderId, members }) =>
    leaderId === null || members === null ? null : members.filter(({ isLearner }) => !isLearner).length,
  );
}

async function put(cluster: Cluster, node: string, key: string, value: string): Promise<Attempt> {
  await using client = cluster.openClient(node, { timeoutMs: 5000 });
  return await client.put(key, value);
}

/** Retries the write until it is acknowledged, since there may be no leader yet. */
async function putUntilAcknowledged(cluster: Cluster, node: string, key: string, value: string): Promise<void> {
  const acknowledged = { outcome: "acknowledged", revision: null };
  await vi.waitFor(async () => expect(await put(cluster, node, key, value)).toMatchObject(acknowledged), {
    timeout: 60_000,
    interval: 200,
  });
}

async function readAllKeys(
  cluster: Cluster,
  node: string,
  { key, value, timeoutMs }: { readonly key: string; readonly value: string; readonly timeoutMs: number },
): Promise<{ readonly keys: Map<string, StoredKey>; readonly end: ScanResult }> {
  const reading = cluster.scan(node, { prefix: "w/", marker: { key, value, revision: null }, timeoutMs });
  const keys = new Map<string, StoredKey>();
  for (;;) {
    const part = await reading.next();
    if (part.done === true) return { keys, end: part.value };
    for (const item of part.value) keys.set(item.key, item);
  }
}

function leaderOf(statuses: readonly MemberStatus[]): string {
  const leader = statuses.find(({ leaderId, memberId }) => memberId !== null && leaderId === memberId);
  if (leader === undefined) throw new Error("nobody leads");
  return leader.node;
}

describe("three members", () => {
  let shared: Promise<Stage> | undefined;
  const healthy = async (context: TestContext): Promise<Stage> => (shared ??= provisioned(context));

  storeContract(storeOf(platform), healthy);

  test("report the Raft log in their data directories", async (context) => {
    const { cluster } = await healthy(context);
    for (let count = 0; count < 30; count++) {
      await putUntilAcknowledged(cluster, `n${(count % 3) + 1}`, `w/${count}`, `value ${count}`);
    }

    const stored = await Promise.all(
      cluster.nodes.map(
        async ({ name }) => (await cluster.status(name, { timeoutMs: 1000, includeStoredLog: true })).stored,
      ),
    );
    for (const log of stored) {
      expect(log?.flaws).toEqual([]);
      expect(Number(log?.lastIndex)).toBeGreaterThan(30);
    }
  });

  test("report a frozen member as unanswered, and scan it once it resumes", async (context) => {
    const { cluster } = await healthy(context);
    const leader = leaderOf(await statusesOf(cluster));
    const frozen = cluster.nodes.find(({ name }) => name !== leader);
    if (frozen === undefined) throw new Error("there is a follower");

    await frozen.machine.signal(DQLITE_SERVICE, "SIGSTOP", "fault");
    await putUntilAcknowledged(cluster, leader, "marker", "missed");
    expect(await cluster.status(frozen.name, { timeoutMs: 500 })).toMatchObject({
      answered: false,
      reason: "deadline",
    });

    const marker = { key: "marker", value: "missed" };
    expect((await readAllKeys(cluster, frozen.name, { ...marker, timeoutMs: 500 })).end).toMatchObject({
      complete: false,
    });

    await frozen.machine.signal(DQLITE_SERVICE, "SIGCONT", "fault");
    expect((await readAllKeys(cluster, frozen.name, { ...marker, timeoutMs: 20_000 })).end).toMatchObject({
      complete: true,
    });
  });

  test("elect a new leader when theirs is killed, and let it catch up", async (context) => {
    const { cluster } = await healthy(context);
    const leader = leaderOf(await statusesOf(cluster));
    const lost = cluster.nodes.find(({ name }) => name === leader);
    const other = cluster.nodes.find(({ name }) => name !== leader);
    if (lost === undefined || other === undefined) throw new Error("there are three");

    await lost.machine.signal(DQLITE_SERVICE, "SIGKILL", "fault");
    await lost.machine.exited(DQLITE_SERVICE);
    expect(await cluster.status(lost.name, { timeoutMs: 1000 })).toMatchObject({
      answered: false,
      reason: "connection-refused",
    });
    expect(await put(cluster, lost.name, "w/refused", "x")).toMatchObject({ outcome: "refused" });

    await putUntilAcknowledged(cluster, other.name, "marker", "without it");
    expect(leaderOf(await statusesOf(cluster))).not.toBe(lost.name);

    const { stored } = await cluster.status(lost.name, { timeoutMs: 1000, includeStoredLog: true });
    expect(Number(stored?.lastIndex)).toBeGreaterThan(30);

    await lost.machine.start(DQLITE_SERVICE, "fault");
    const { end } = await readAllKeys(cluster, lost.name, { key: "marker", value: "without it", timeoutMs: 60_000 });
    expect(end).toMatchObject({ complete: true });

    await vi.waitFor(async () => expect(votersOf(await statusesOf(cluster))).toEqual([3, 3, 3]), { timeout: 60_000 });
  });

  test("have the scanned keys on disk, as a copy started alone shows", async (context) => {
    const { cluster, scratch } = await healthy(context);
    const programs = await programsOrSkip(context, ...requiredPrograms(platform));
    await putUntilAcknowledged(cluster, "n3", "marker", "last");

    const { keys } = await readAllKeys(cluster, "n3", { key: "marker", value: "last", timeoutMs: 10_000 });
    const n3 = cluster.nodes.find(({ name }) => name === "n3");
    if (n3 === undefined) throw new Error("there are three");

    await n3.machine.signal(DQLITE_SERVICE, "SIGKILL", "fault");
    await n3.machine.exited(DQLITE_SERVICE);

    const copy = join(scratch.run.workDir, "copy");
    const folder = join(copy, LONE_DB);
    for (const name of n3.machine.disk.list(n3.dataDir)) {
      const content = await n3.machine.disk.readBytes(join(n3.dataDir, name));
      await folderDisk(scratch.run.workDir).write(join("/copy", LONE_DB, name), content);
    }

    const info = await readFile(join(folder, "info.yaml"), "utf8");
    const loneInfo = info.replace(/^Address: .*$/m, `Address: ${LONE_DB}`);
    await writeFile(join(folder, "info.yaml"), loneInfo);
    await writeFile(join(folder, "cluster.yaml"), loneInfo.replace(/^/gm, "  ").replace("  ", "- ").trimEnd());

    const reconfigure = `.reconfigure ${folder} ${folder}/cluster.yaml`;
    await execa(programs["dqlite"] ?? "", ["-s", LONE_DB, "demo", reconfigure]);

    await using lone = startProgram(programs["dqlite-demo"] ?? "", ["--api", LONE_API, "--db", LONE_DB, "--dir", copy]);
    const read = async (key: string): Promise<string> => (await fetch(`http://${LONE_API}/${key}`)).text();
    await vi.waitFor(async () => expect(await read("marker"), lone.output()).toBe("last"), { timeout: 20_000 });
    for (const [key, { valueHash }] of keys) expect(hashValue(await read(key)), key).toBe(valueHash);
    await n3.machine.start(DQLITE_SERVICE, "fault");
    await vi.waitFor(async () => expect(votersOf(await statusesOf(cluster))).toEqual([3, 3, 3]), { timeout: 60_000 });
  });

  test("restart gracefully", async (context) => {
    const { cluster, scratch } = await healthy(context);
    await cluster.restart("n1");
    await putUntilAcknowledged(cluster, "n1", "marker", "restarted");
    await vi.waitFor(async () => expect(votersOf(await statusesOf(cluster))).toEqual([3, 3, 3]), { timeout: 60_000 });

    expect(
      scratch
        .processEvents()
        .slice(-3)
        .map((line) => line.replace(/ (exit \w+|SIG\w+) /, " ")),
    ).toEqual(["signalled", "exited", "started"].map((event) => `${event} n1/${DQLITE_SERVICE} by harness`));
  });
});
