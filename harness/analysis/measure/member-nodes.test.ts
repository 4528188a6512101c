import { describe, expect, test } from "vitest";
import { entriesOf, healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import { clientUrl, NODES, peerUrl } from "../../../fixtures/builders/ledgers/header.ts";
import type { ClusterProbeEntry, LedgerEntry, ListedMember, MemberStatus } from "../../ledger/index.ts";
import { clusterProblems } from "./cluster.ts";
import { memberNodes, type NodeInfo } from "./cluster.ts";
import { steadyTracker, type SteadySpec } from "./steady.ts";

/** n1 to n3 with members at the start, n4 to n6 without. */
const NODE_INFOS: readonly NodeInfo[] = [...NODES, "n4", "n5", "n6"].map((node) => ({
  node,
  peerUrl: peerUrl(node),
  initialRole: NODES.includes(node) ? "member" : "spare",
}));
const GOOD = entriesOf(healthyLedger(), "cluster-probe")[0] as ClusterProbeEntry;
const [ANSWER] = GOOD.statuses as readonly [MemberStatus];
const SILENT: MemberStatus = {
  ...ANSWER,
  answered: false,
  reason: "connect-refused",
  clusterId: null,
  memberId: null,
  leaderId: null,
  revision: null,
  alarms: null,
  members: null,
  stateHash: null,
};

const member = (node: string): ListedMember => ({
  memberId: `1${node.slice(1)}`,
  name: node,
  peerUrls: [peerUrl(node)],
  clientUrls: [clientUrl(node)],
  isLearner: false,
});

/** A cluster probe in which only these nodes answer, each with this member list. */
function probeOf(answering: readonly string[], listed: readonly ListedMember[]): ClusterProbeEntry {
  const leaderId = listed[0]?.memberId ?? null;
  const statuses = NODE_INFOS.map(({ node }) =>
    answering.includes(node)
      ? { ...ANSWER, node, memberId: `1${node.slice(1)}`, leaderId, members: listed }
      : { ...SILENT, node },
  );
  return { ...GOOD, statuses };
}
const list = (...nodes: readonly string[]): readonly ListedMember[] => nodes.map(member);
const problemsOf = (probe: ClusterProbeEntry): readonly string[] =>
  clusterProblems(probe, {
    voters: 3,
    unsupported: {},
    nodes: memberNodes(probe.statuses, NODE_INFOS) ?? [],
    hostOf: (node) => node,
  });

describe("memberNodes", () => {
  test("returns the nodes of the listed members, including spares", () => {
    const probe = probeOf(["n4", "n5", "n6"], list("n4", "n5", "n6"));
    expect(memberNodes(probe.statuses, NODE_INFOS)).toEqual(["n4", "n5", "n6"]);
    expect(problemsOf(probe)).toEqual([]);
  });

  test("returns null when no node reports a member list", () => {
    expect(memberNodes(probeOf([], []).statuses, NODE_INFOS)).toBeNull();
  });

  test("merges member lists that differ", () => {
    const probe = probeOf(["n1"], list("n1", "n2"));
    const other = probeOf(["n4"], list("n4"));
    const statuses = probe.statuses.map((status, index) =>
      status.answered ? status : (other.statuses[index] ?? status),
    );
    expect(memberNodes(statuses, NODE_INFOS)).toEqual(["n1", "n2", "n4"]);
  });

  test("matches a member by its id when its listed address is wrong", () => {
    const wrong = [...list("n1", "n2"), { ...member("n3"), peerUrls: ["https://127.0.0.9:1"] }];
    expect(memberNodes(probeOf(NODES, wrong).statuses, NODE_INFOS)).toEqual(NODES);
  });
});

describe("clusterProblems after a membership change", () => {
  const cases: readonly (readonly [string, ClusterProbeEntry, RegExp])[] = [
    ["a member is no longer listed", probeOf(["n1", "n2"], list("n1", "n2")), /lists 2 members, not 3/],
    [
      "a member is no longer listed and still answers",
      probeOf(NODES, list("n1", "n2")),
      /n3 answers but is not a member/,
    ],
    [
      "a machine that was given up still answers",
      probeOf(["n1", "n4", "n5", "n6"], list("n4", "n5", "n6")),
      /n1 answers/,
    ],
    ["a member is listed and does not answer", probeOf(["n4", "n5"], list("n4", "n5", "n6")), /n6 does not answer/],
    [
      "a member is listed at an unknown address",
      probeOf(["n4", "n5"], [...list("n4", "n5"), { ...member("n9"), memberId: "19" }]),
      /1 member without a machine/,
    ],
  ];
  test.each(cases)("reports a problem: %s", (_what, probe, problem) =>
    expect(problemsOf(probe).join("\n")).toMatch(problem),
  );
});

describe("steadyTracker", () => {
  const SPEC: SteadySpec = {
    store: { unsupported: {} },
    steadyState: { voters: 3 },
    holdForMs: 1000,
    serviceProbe: { periodMs: 100, timeoutMs: 300 },
    clusterProbe: { periodMs: 250, timeoutMs: 400 },
  };
  const moved = probeOf(["n4", "n5", "n6"], list("n4", "n5", "n6"));
  /** All nodes are probed all the time; those of `serving` serve. */
  const entries = (
    fromMs: number,
    toMs: number,
    serving: readonly string[],
    seen: ClusterProbeEntry,
  ): LedgerEntry[] => {
    const all: LedgerEntry[] = [];
    for (let at = fromMs; at < toMs; at += 100) {
      for (const { node } of NODE_INFOS) {
        const ok = serving.includes(node);
        all.push({
          kind: "service-probe",
          atMs: at + 2,
          node,
          sentAtMs: at,
          ok,
          reason: ok ? null : "connect-refused",
        });
      }
    }

    for (let at = fromMs; at < toMs; at += 250) all.push({ ...seen, atMs: at + 5, sentAtMs: at });
    return all.sort((a, b) => a.atMs - b.atMs);
  };
  const statusOf = (all: readonly LedgerEntry[]): ReturnType<ReturnType<typeof steadyTracker>["status"]> => {
    const tracker = steadyTracker(SPEC, NODE_INFOS, { notBeforeMs: 0 });
    for (const entry of all) tracker.observe(entry);
    return tracker.status();
  };

  test("ignores spares that do not serve", () => {
    expect(statusOf(entries(0, 3000, NODES, probeOf(NODES, list(...NODES)))).isSteadyLongEnough).toBe(true);
  });

  test("follows the members when all of them move to spare nodes", () => {
    const status = statusOf([
      ...entries(0, 1000, [], probeOf([], [])),
      ...entries(1000, 4000, ["n4", "n5", "n6"], moved),
    ]);
    expect(status).toMatchObject({ isSteadyLongEnough: true, since: { lowMs: 900 } });
  });

  test("reports a new member that accepts no writes", () => {
    const status = statusOf(entries(0, 3000, ["n4", "n5"], moved));
    expect(status).toMatchObject({ steady: false, isSteadyLongEnough: false });
    expect(status.problems.join("\n")).toContain("n6");
  });

  test("requires the initial members to serve until a member list is known", () => {
    expect(statusOf(entries(0, 3000, ["n4", "n5", "n6"], probeOf([], []))).steady).toBe(false);
  });
});
