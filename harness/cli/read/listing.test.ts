import { expect, test } from "vitest";
import { sourceOf } from "../../../fixtures/fakes/in-memory/runbook.ts";
import { resolvePlan, writtenCommandsOf, type RunEnv } from "../../runbook/index.ts";
import { departuresOf, planListing } from "./listing.ts";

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
  [undefined, ", one at a time (the next host begins early if a start command is waiting for quorum)"],
  ["never", ""],
])("says beside a block with parallel: %s whether the next host may begin early", (parallel, order) => {
  const listing = listingOf("```sh\nsystemctl start etcd\n```", { block: "start", on: "each member", parallel });

  expect(listing).toContain(`       → on etcd-a and etcd-b (each member)${order}`);
});

test("lists and counts a skipped block that has no shell command", () => {
  const text = "```sql\nVACUUM;\n```";
  const entry = { block: "VACUUM", skip: "too slow" };
  const source = sourceOf(text, { steps: [entry] });

  expect(listingOf(text, entry).join("\n")).toContain("skipped: too slow");
  expect(departuresOf(writtenCommandsOf(resolvePlan(source, ENV).plannedCommands), source).join()).toContain("skip 1");
});

test("counts a command that Drillbook adapts as modified, and does not attribute it to the plan", () => {
  const source = sourceOf("```sh\ndocker exec -it db sync\n```", { steps: [{ block: "sync", on: "n1" }] });

  expect(departuresOf(writtenCommandsOf(resolvePlan(source, ENV).plannedCommands), source)).toEqual([
    "The drill will run 0 commands as written, run 1 in an adapted form, and skip 0.",
  ]);
});
