import { expect, test } from "vitest";
import { sourceOf } from "../../fixtures/in-memory/runbook.ts";
import { resolvePlan, type RunEnv } from "../runbook/index.ts";
import { planListing } from "./listing.ts";

const ENV: RunEnv = {
  nodes: ["n1", "n2"],
  members: ["n1", "n2"],
  roles: { preparation: [], recovery: ["survivor", "replacement-1"] },
};

function listingOf(text: string, entry: object): readonly string[] {
  const source = sourceOf(text, { machines: { "etcd-a": "survivor", "etcd-b": "replacement-1" }, steps: [entry] });
  return planListing(resolvePlan(source, ENV), source, null, ENV).filter((line) => line !== "");
}

test("shows a block with its sentence, the runbook's name for its host, and its comments", () => {
  const text = "On **etcd-a**, flush:\n```sh\n# Wait a minute.\nsync # twice\n# Repeat until it is quiet.\n```";

  expect(listingOf(text, { block: "sync", on: "survivor" })).toEqual([
    "Recovery",
    "  On etcd-a, flush:",
    "       → on etcd-a (survivor)",
    "    3  # Wait a minute.",
    "    4  sync # twice",
    "    5  # Repeat until it is quiet.",
  ]);
});

test.each([
  [undefined, ", one at a time unless a start waits for a quorum"],
  ["never", ""],
])("says beside a block with parallel: %s whether the next host may begin early", (parallel, order) => {
  const listing = listingOf("```sh\nsystemctl start etcd\n```", { block: "start", on: "each member", parallel });

  expect(listing).toContain(`       → on etcd-a and etcd-b (each member)${order}`);
});
