import { expect, test } from "vitest";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import { entriesOf } from "../../ledger/index.ts";
import { isRefusedByAllPeers, isStartEntry, loggedClusterIdOf, type StartEntry } from "./hopeless-waits.ts";

const NODES = [1, 2, 3].map((number) => ({ name: `n${number}`, address: `10.0.0.${number}` }));
const STEP_START_MS = 1000;

interface Member {
  readonly clusterId?: string;
  readonly startedAtMs?: number;
  readonly mismatchAtMs?: number;
  readonly peerUrls?: readonly string[];
  readonly settings?: object;
  readonly laterEvent?: string;
}

/** By default, the step has started the member in a cluster of its own, and its log shows that. */
function memberOn(node: string, member: Member = {}): readonly StartEntry[] {
  const {
    clusterId = `cluster-of-${node}`,
    laterEvent,
    mismatchAtMs = 7000,
    settings = {},
    startedAtMs = 1100,
  } = member;
  const { peerUrls = ["https://10.0.0.1:2380", "https://10.0.0.2:2380", "https://n3:2380"] } = member;
  const process = { kind: "process", node, process: "etcd" };

  return [
    { ...process, event: "started", atMs: startedAtMs },
    { kind: "member-state", node, process: "etcd", settings, data: { peerUrls } },
    { kind: "cluster-id-mismatch", node, atMs: mismatchAtMs, clusterId },
    ...(laterEvent === undefined ? [] : [{ ...process, event: laterEvent, atMs: 8000 }]),
  ] as StartEntry[];
}

test.for<[string, Readonly<Record<string, Member | null>>, boolean]>([
  ["each member has a cluster of its own", {}, true],
  ["its two peers share another cluster", { n2: { clusterId: "other" }, n3: { clusterId: "other" } }, true],
  ["one peer is in its cluster", { n2: { clusterId: "cluster-of-n1" } }, false],
  ["a peer is yet to start", { n3: null }, false],
  ["a peer has exited, and may start with other data", { n3: { laterEvent: "exited" } }, false],
  ["a peer has started again since its mismatch", { n3: { laterEvent: "started" } }, false],
  ["a peer's mismatch may come from its previous process", { n3: { mismatchAtMs: 1500 } }, false],
  ["it has not logged a mismatch since its start", { n1: { mismatchAtMs: 500 } }, false],
  ["an earlier step has started it", { n1: { startedAtMs: 500 } }, false],
  ["it drops its peers", { n1: { settings: { "force-new-cluster": "true" } } }, false],
  ["it lists no peer", { n1: { peerUrls: ["https://10.0.0.1:2380"] } }, false],
  ["it lists an unknown peer", { n1: { peerUrls: ["https://n1:2380", "https://n2:2380", "https://x:2380"] } }, false],
])("decides whether all peers refuse a member if %s", ([, changes, isRefused]) => {
  const entries = NODES.flatMap(({ name }) => (changes[name] === null ? [] : memberOn(name, changes[name])));

  expect(isRefusedByAllPeers({ entries, nodes: NODES }, "n1", STEP_START_MS)).toBe(isRefused);
});

test("finds the refusal in a real run with a token for each member", async () => {
  const ledger = await readRecording("script.restore.token-per-member");
  const nodes = entriesOf(ledger, "node").map(({ address, node }) => ({ name: node, address }));
  const runbookEndMs = entriesOf(ledger, "runbook").at(-1)?.atMs ?? 0;
  const entries = ledger.entries.filter(isStartEntry).filter(({ atMs }) => atMs < runbookEndMs);

  expect(isRefusedByAllPeers({ entries, nodes }, "etcd-1", 0)).toBe(true);
});

test("gives a logged cluster id in the form of a status, so that the two can be compared", () => {
  const entries = memberOn("n1", { clusterId: "9206bc7149b5d202" });

  expect(loggedClusterIdOf(entries, "n1")).toBe("10522304774151721474");
});
