import { expect, test } from "vitest";
import { healthyLedger } from "../../../fixtures/builders/ledgers/build.ts";
import type { DrillSpec, EntryOf } from "../../ledger/index.ts";
import { judge } from "../judge/index.ts";
import { caveatsOf } from "./caveats.ts";
import { describeAutomaticRestarts } from "./site.ts";

test.for([true, false])("mentions the start limit only if Drillbook has reset it: %s", (hasResetStartLimit) => {
  const restart: EntryOf<"own-restart"> = {
    kind: "own-restart",
    sinceMs: 1000,
    atMs: 3000,
    nodes: ["n1"],
    hasHealed: false,
    isExpected: false,
    hasResetStartLimit,
  };

  const [description] = describeAutomaticRestarts({ ...healthyLedger(), entries: [restart] });

  expect(description?.includes("reset the unit's start limit")).toBe(hasResetStartLimit);
});

test("says in the verdict which members Drillbook has started after their reboot", () => {
  const healthy = healthyLedger();
  const entries = healthy.entries.map((entry) =>
    entry.kind === "restart" && entry.node === "n2" ? { ...entry, startedByHarness: "kv" } : entry,
  );
  const ledger = { ...healthy, entries };

  expect(caveatsOf(ledger, judge(ledger), [])).toContainEqual({
    label: "note",
    value: expect.stringContaining("kv would not have started by itself after the reboot of n2,"),
    isInVerdict: true,
  });
});

function caveatsInVerdict(spec: Partial<DrillSpec>, dataBytes: number): string {
  const ledger = healthyLedger();
  const result = judge(ledger);
  const header = { ...ledger.header, spec: { ...ledger.header.spec, ...spec } };
  const measurements = { ...result.measurements, dataBytes };

  const caveats = caveatsOf({ ...ledger, header }, { ...result, measurements }, []);
  return caveats.flatMap(({ isInVerdict, value }) => (isInVerdict ? value : [])).join("\n");
}

test("suggests a size that is rounded up if the drill had less data than the site", () => {
  expect(caveatsInVerdict({ siteDatabaseBytes: 2 ** 28, generatedBytes: 0 }, 209_000)).toContain(
    "Your site records a database of 268 MB, but the drill had only 209 kB before the fault. To test your size, pass --size 0.269.",
  );
});

test.for<[string, Partial<DrillSpec>]>([
  ["the platform cannot generate data", { siteDatabaseBytes: 2 ** 28 }],
  ["the size is above the flag's limit", { siteDatabaseBytes: 2 ** 37, generatedBytes: 0 }],
])("suggests no flag if %s", ([, spec]) => {
  expect(caveatsInVerdict(spec, 209_000)).toMatch(/had only 209 kB before the fault\.$/m);
});

test.for<[string, Partial<DrillSpec>, number]>([
  ["the site records none", {}, 209_000],
  ["the drill had as much data", { siteDatabaseBytes: 2 ** 28 }, 269e6],
  ["the site's file is that of an empty etcd", { siteDatabaseBytes: 2 ** 24 }, 209_000],
])("does not mention the site's size if %s", ([, spec, dataBytes]) => {
  expect(caveatsInVerdict(spec, dataBytes)).not.toContain("Your site records");
});
