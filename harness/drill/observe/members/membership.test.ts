import { expect, test } from "vitest";
import { healthyStatus } from "../../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { manualClock } from "../../../../fixtures/fakes/in-memory/manual-clock.ts";
import type { MemberStatus } from "../../../ledger/index.ts";
import type { WatchContext } from "../context.ts";
import { watchMembership } from "./membership.ts";

function leaderOf(names: readonly string[]): MemberStatus {
  const members = names.map((name) => ({ name, memberId: name, peerUrls: [name], clientUrls: [], isLearner: false }));
  return { ...healthyStatus("n1"), memberId: "n1", leaderId: "n1", members };
}

test.for([
  { afterStep: ["n1", "n2"], fromMs: 100 },
  { afterStep: ["n1"], fromMs: 0 },
])("dates a removal from $fromMs ms if a step leaves the members $afterStep", async ({ afterStep, fromMs }) => {
  const clock = manualClock();
  const recorded: object[] = [];
  let notify: ((entry: object) => void) | undefined;
  const ledger = {
    record: (entry: object) => recorded.push(entry),
    subscribe: (listener: typeof notify) => (notify = listener),
  };
  const cluster = { status: async () => leaderOf(afterStep) };
  watchMembership({ cluster, ledger, run: { clock } } as unknown as WatchContext);

  notify?.({ kind: "cluster-probe", sentAtMs: 0, atMs: 0, statuses: [leaderOf(["n1", "n2"])] });
  await clock.advance(100);
  notify?.({ kind: "step", part: "recovery", status: "ran" });
  await clock.advance(150);
  notify?.({ kind: "cluster-probe", sentAtMs: 250, atMs: 250, statuses: [leaderOf(["n1"])] });

  expect(recorded).toMatchObject([{ change: "removed", name: "n2", fromMs, untilMs: 250 }]);
});
