import { expect, test } from "vitest";
import { manualClock } from "../../../../fixtures/fakes/in-memory/manual-clock.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { followWorkingGateway } from "./gateway.ts";

type Answer = "accepted" | "none" | "refused";

test.for<[string, Answer[], Answer, string[]]>([
  ["moves the route if the last node is off", Array(30).fill("none"), "accepted", ["b"]],
  ["moves the route if the last node has no kube-proxy", Array(30).fill("refused"), "accepted", ["b"]],
  ["keeps the route after one missed poll", ["none"], "accepted", []],
  ["keeps the route while kube-proxy restarts", Array(6).fill("refused"), "accepted", []],
  ["keeps the route if all nodes are off", Array(100).fill("none"), "none", []],
])("%s", async ([, answersOfLast, answerOfOthers, expectedRoutes]) => {
  await using scratch = scratchRun();
  const clock = manualClock();
  const routes: string[] = [];

  await using _following = followWorkingGateway(
    { ...scratch.run, clock },
    {
      addresses: () => ["a", "b", "c"],
      routeThrough: async (address) => routes.push(address),
      probe: async (address) => (address === "c" ? (answersOfLast.shift() ?? "accepted") : answerOfOthers),
    },
  );
  await clock.advance(20_000);

  expect(routes).toEqual(expectedRoutes);
});
