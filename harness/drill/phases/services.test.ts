import { expect, test } from "vitest";
import { healthyStatus, unreachableStatus } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import type { LedgerEntry } from "../../ledger/index.ts";
import { watchServices } from "./services.ts";

test("lists only the hosts of members, and keeps the list while no member answers", () => {
  const sent: (readonly string[])[] = [];
  let record: (entry: object) => void = () => {};
  const subscribe = (listener: (entry: LedgerEntry) => void): Disposable => {
    record = (entry) => listener(entry as LedgerEntry);
    return new DisposableStack();
  };
  using _watch = watchServices({ subscribe }, "etcd", ({ members }) => sent.push(members));

  const member = { name: "new", memberId: "7", peerUrls: ["https://new:2380"], clientUrls: [], isLearner: false };
  record({ kind: "node", node: "old", peerUrl: "https://old:2380", initialRole: "member" });
  record({ kind: "node", node: "new", peerUrl: "https://new:2380", initialRole: "spare" });
  record({ kind: "cluster-probe", statuses: [{ ...healthyStatus("new"), members: [member] }] });
  record({ kind: "cluster-probe", statuses: [unreachableStatus("new")] });

  expect(sent).toEqual([["old"], ["new"]]);
});
