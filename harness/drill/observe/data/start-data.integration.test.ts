import { expect, test } from "vitest";
import { baselineDrill } from "../../../../fixtures/suites/defects/baseline.ts";
import { runInMemory } from "../../../../fixtures/fakes/in-memory/drive.ts";
import type { Item } from "../../../ledger/index.ts";
import type { Contents } from "../../../sandbox/store/index.ts";

const KEY: Item = { kind: "key", name: "/app/config", state: "a" };
const CLIENT_KEY: Item = { ...KEY, name: "/service/leader" };
const LEASE: Item = { kind: "lease", name: "1f", state: "", ttlMs: 3_600_000 };

/** Runs a sound drill whose members list `before` at the start, and afterwards what `after` returns for each. */
async function finding(before: Item | readonly Item[], after: (node: string) => readonly Item[]): Promise<string> {
  let isFirst = true;
  const contents: Contents = {
    write: async () => {},
    list: async function* (node) {
      yield* await Promise.resolve(isFirst ? [before].flat() : after(node));
      isFirst = false;
    },
  };
  const { result } = await runInMemory((world, run) => {
    const sound = baselineDrill("survivor", world, run);
    const drill = { ...sound.drill, mayDelete: ["/cache/"], clientPrefixes: ["/service/"] };
    return { ...sound, drill, cluster: (cluster) => ({ ...cluster, contents }) };
  });
  const { allowed = "", summary } = result.findings.find(({ checkId }) => checkId === "acknowledged-writes-kept") ?? {};
  return `${result.outcome}: ${summary} ${allowed}`;
}

const unreadable = (): never => {
  throw new Error("deadline");
};

test.each<[string, Item, (node: string) => readonly Item[], RegExp]>([
  ["gone from one member", KEY, (node) => (node === "n2" ? [] : [KEY]), /^failed: .*1 key is gone \(\/app\/config\)/],
  ["gone, and its lease has not run out", { ...KEY, ttlMs: 3_600_000 }, () => [], /^failed/],
  ["gone, and its lease may have run out", { ...KEY, ttlMs: 10_000 }, () => [], /^passed/],
  ["gone, as the plan allows", { ...KEY, name: "/cache/a" }, () => [], /^passed: .*deleted 1 key/],
  [
    "changed, where only deleting is allowed",
    { ...KEY, name: "/cache/a" },
    () => [{ ...KEY, name: "/cache/a", state: "b" }],
    /^failed: .*1 key has changed/,
  ],
  ["changed by its client", CLIENT_KEY, () => [{ ...CLIENT_KEY, state: "b" }], /^passed: .*keys below \/service\//],
  ["another client's, and gone without a lease", CLIENT_KEY, () => [], /^failed: .*1 key is gone/],
  ["not readable", KEY, unreadable, /^inconclusive/],
])("judges a key of the start data that is %s", async (_what, before, after, says) =>
  expect(await finding(before, after)).toMatch(says),
);

test("allows a lease to expire only if all its keys belong to another client", async () => {
  const clientItems = [LEASE, { ...CLIENT_KEY, lease: LEASE.name }];

  expect(await finding(clientItems, () => [])).toMatch(/^passed/);
  expect(await finding([...clientItems, { ...KEY, lease: LEASE.name }], () => [])).toMatch(
    /^failed: .*1 lease is gone/,
  );
});
