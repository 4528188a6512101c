import { expect, test } from "vitest";
import type { LedgerEntry, LedgerFeed, OperationEntry } from "../ledger/index.ts";
import { countWorkloadWrites } from "./client-writes.ts";

const PUT: OperationEntry = {
  kind: "operation",
  atMs: 2,
  id: 0,
  transaction: null,
  client: "c1",
  node: "n1",
  op: "put",
  key: "k",
  valueHash: "h",
  scheduledAtMs: 1,
  sentAtMs: 1,
  outcome: "acknowledged",
  revision: "7",
  reason: null,
};

test("counts only acknowledged puts, by revision or by send time", () => {
  let publish: (entry: LedgerEntry) => void = () => undefined;
  let isUnsubscribed = false;

  const feed: LedgerFeed = {
    subscribe: (listener) => {
      publish = listener;
      return { [Symbol.dispose]: () => void (isUnsubscribed = true) };
    },
  };

  {
    using writes = countWorkloadWrites(feed);
    publish({ kind: "end", atMs: 1 });
    expect(writes.hasWorkload).toBe(true);

    publish({ ...PUT, outcome: "unknown", revision: null });
    publish({ ...PUT, op: "delete", valueHash: null, revision: "12" });
    publish({ ...PUT, op: "get", revision: "13" });
    for (const revision of ["9", "10", "11", "9007199254740993"]) publish({ ...PUT, revision });
    for (const sentAtMs of [100, 200, 300]) publish({ ...PUT, sentAtMs, revision: null });

    expect([100, 101, 301].map((sentAtMs) => writes.putsSentSince(sentAtMs))).toEqual([3, 2, 0]);
    expect([writes.putsAfter(9n), writes.putsAfter(11n), writes.putsAfter(9007199254740993n)]).toEqual([3, 1, 0]);
  }

  expect(isUnsubscribed).toBe(true);
});

test("counts nothing without a workload", () => {
  using writes = countWorkloadWrites(undefined);
  expect([writes.hasWorkload, writes.putsAfter(0n)]).toEqual([false, 0]);
});
