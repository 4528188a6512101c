import { mkdtemp, readdir, rm } from "node:fs/promises";
import { createServer, type AddressInfo, type Server } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { fakeCommittingMembers, type CommittingMembers } from "../../../fixtures/fakes/in-memory/committing-members.ts";
import { healthyStatus, unreachableStatus } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock, runToCompletion } from "../../../fixtures/fakes/in-memory/manual-clock.ts";
import { seededRandom } from "../../../harness/core/index.ts";
import { armFault, type ArmOptions } from "../../../harness/drill/fault/arm-fault.ts";
import { databaseFileOf } from "../../../harness/drill/fault/catalogue/member-files.ts";
import type { LedgerEntry } from "../../../harness/ledger/index.ts";
import { removedThenRestarted } from "./fault.ts";

const NODES = ["n1", "n2", "n3"];
const fault = removedThenRestarted({ targets: { nodes: ["n3"] }, othersPanic: true });

let tempDir: string;
beforeEach(async () => {
  tempDir = await mkdtemp(join(tmpdir(), "drillbook-test-"));
});
afterEach(async () => rm(tempDir, { recursive: true }));

/** A healthy cluster, with a recorder that collects the entries. */
function armOptions(
  { cluster, log }: CommittingMembers,
  clock = manualClock(),
): ArmOptions & { entries: LedgerEntry[] } {
  const entries: LedgerEntry[] = [];
  const record = (entry: LedgerEntry): void => {
    entries.push(entry);
    if (entry.kind === "fault") log.push(entry.event);
  };

  const signal = new AbortController().signal;
  const run = { runId: "r", clock, random: seededRandom(1), signal, workDir: "", evidenceDir: "" };
  const recorder = { record, flush: () => void log.push("flush") };

  return { cluster, run, recorder, entries, statuses: NODES.map((node) => healthyStatus(node)) };
}

/** Both members that are left take a snapshot of their raft log. */
async function takeSnapshots({ cluster }: CommittingMembers, name: string): Promise<void> {
  for (const node of cluster.nodes) {
    await node.machine.disk.write(join(dirname(databaseFileOf(node)), `${name}.snap`), "");
  }
}

test("throws if the node has no member to remove", async () => {
  const members = await fakeCommittingMembers(tempDir, { names: NODES });
  const statuses = [...NODES.slice(0, 2).map((node) => healthyStatus(node)), unreachableStatus("n3")];
  await expect(armFault(fault, { ...armOptions(members), statuses })).rejects.toThrow("n3 has no member to remove");
  expect(members.log).toEqual([]);
});

test("lists its blast radius when armed, and changes nothing", async () => {
  const members = await fakeCommittingMembers(tempDir, { names: NODES });
  const armed = await armFault(fault, armOptions(members));
  expect(members.log).toEqual(["armed"]);
  expect(armed.targets).toEqual(NODES);
  expect(armed.blastRadius).toEqual([
    { node: "n3", effect: expect.stringContaining("removes its member 3") },
    { node: "n1", effect: expect.stringContaining("kills") },
    { node: "n2", effect: expect.stringContaining("kills") },
  ]);
});

describe("injecting", () => {
  /** Arms and injects; each member takes a snapshot once it is waited for. */
  async function inject(members: CommittingMembers, meanwhile: () => Promise<void> = async () => undefined) {
    const clock = manualClock();
    await takeSnapshots(members, "0000000000000002-0000000000000064");
    const armed = await armFault(fault, armOptions(members, clock));
    const injected = armed.inject();

    await clock.advance(500);
    await takeSnapshots(members, "0000000000000002-00000000000000c8");
    await meanwhile();

    return runToCompletion(clock, injected);
  }

  test("awaits a snapshot, removes the member, awaits its exit, then restarts the others", async () => {
    const members = await fakeCommittingMembers(tempDir, { names: NODES, putsPerResume: null, exitsOnRemoval: "n3" });
    await inject(members);
    const acts = members.log.filter((line) => !/^SIG(STOP|CONT)|^put|^flush/.test(line));

    expect(acts).toEqual([
      ...["armed", "injecting", "etcdctl member remove 3"],
      ...["SIGKILL n1", "SIGKILL n2", "n1 exited", "n2 exited"],
      ...["fault starts n1", "fault starts n2", "injected"],
    ]);
    expect(members.log.slice(0, 5)).toEqual([
      "armed",
      "injecting",
      "flush",
      "etcdctl member remove 3",
      "put through n1",
    ]);
    expect(members.log.some((line) => line.endsWith(" n3"))).toBe(false);
  });

  test("changes nothing if no raft snapshot is taken", async () => {
    const members = await fakeCommittingMembers(tempDir, { names: NODES });
    const clock = manualClock();
    const armed = await armFault(fault, armOptions(members, clock));

    await expect(runToCompletion(clock, armed.inject())).rejects.toThrow("--snapshot-count");
    expect(members.log).toEqual(["armed"]);
  });

  test("kills no member if the removed one does not exit", async () => {
    const members = await fakeCommittingMembers(tempDir, { names: NODES });
    await expect(inject(members)).rejects.toThrow("has not ended in time");
    expect(members.log.some((line) => line.startsWith("SIG"))).toBe(false);
  });

  test("throws without a restart if a snapshot follows the removal", async () => {
    const members = await fakeCommittingMembers(tempDir, {
      names: NODES,
      putsPerResume: null,
      exitsOnRemoval: "n3",
      machine: { exited: async () => takeSnapshots(members, "0000000000000002-000000000000012c") },
    });

    await expect(inject(members)).rejects.toThrow("n1, n2 took a snapshot of the raft log after the removal");
    expect(members.log.at(-1)).toMatch(/^SIGKILL/);
  });

  test("leaves no file on the workstation", async () => {
    await inject(await fakeCommittingMembers(tempDir, { names: NODES, putsPerResume: null, exitsOnRemoval: "n3" }));
    expect(await readdir(join(tempDir, "workstation"))).toEqual([]);
  });
});

describe("symptoms", () => {
  const START = '{"msg":"starting an etcd server"}\n';
  const REMOVED = '{"msg":"removed remote peer"}\n';
  const PANIC = '{"msg":"unexpected removal of unknown remote peer"}\n';
  const SKIPPED = '{"msg":"skipped removing already removed peer"}\n';
  const SYMPTOMS = fault.symptoms;

  let server: Server;
  beforeEach(async () => {
    server = createServer((socket) => socket.destroy());
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  });

  afterEach(async () => new Promise<void>((resolve) => void server.close(() => resolve())));

  async function symptoms(log: string | null, when: "before" | "after", listens: boolean) {
    const clock = manualClock();
    const readLog = async (_process: string, fromByte: number): Promise<Uint8Array> => {
      if (log === null) throw new Error("planted");

      return Buffer.from(log).subarray(fromByte, fromByte + 40);
    };

    const members = await fakeCommittingMembers(tempDir, { names: NODES, machine: { readLog } });
    const { port } = server.address() as AddressInfo;
    if (!listens) await new Promise<void>((resolve) => void server.close(() => resolve()));

    const nodes = members.cluster.nodes.map((node) => ({ ...node, clientUrl: `https://127.0.0.1:${port}` }));
    const options = armOptions(members, clock);
    const armed = await armFault(fault, { ...options, cluster: { ...members.cluster, nodes } });
    let over = false;
    const observed = armed.observe(when).finally(() => (over = true));
    while (!over) await clock.advance(500);
    await observed;

    const seen = options.entries.flatMap((entry) => (entry.kind === "witness" ? [entry] : []));
    expect(seen.map((entry) => entry.when)).toEqual(SYMPTOMS.map(() => when));

    return SYMPTOMS.map((symptom) => seen.find((entry) => entry.symptom === symptom)?.seen);
  }

  test.each<[string, string | null, boolean, readonly (boolean | null)[]]>([
    ["nothing has happened", START, true, [false, false, false]],
    ["only the removal happened", START + REMOVED, true, [false, false, false]],
    ["the others were restarted before it was applied", START + REMOVED + START, false, [true, false, false]],
    ["they panic", START + REMOVED + START + PANIC, false, [true, true, true]],
    ["they panic at a later start", START + REMOVED + START + START + PANIC, false, [true, true, true]],
    ["they remove the peer again", START + REMOVED + START + REMOVED, false, [true, true, false]],
    ["they skip the removal", START + REMOVED + START + SKIPPED, false, [true, true, false]],
    ["their logs cannot be read", null, false, [true, null, null]],
  ])("reads the logs after the fault if %s", async (_, log, listens, expected) => {
    expect(await symptoms(log, "after", listens)).toEqual(expected);
  });

  test("probes only once before the fault", async () => {
    expect(await symptoms(START, "before", true)).toEqual([false, false, false]);
  });
});
