import { expect, test } from "vitest";
import { healthyLedger } from "../../fixtures/builders/ledgers/build.ts";
import { KnownSecrets } from "../core/index.ts";
import { entriesOf, LEFT_OUT, RunFilter, type LedgerEntry, type StepEntry } from "./index.ts";

const healthy = healthyLedger();
const [STEP] = entriesOf(healthy, "step") as [StepEntry];
const PRINTED = { outputTail: "63616e617279\nreason\n", stderrTail: "reason\n" };

/** Returns the last entry as a run with outside secrets records it. */
function recordLast(...entries: LedgerEntry[]): LedgerEntry | undefined {
  const filter = new RunFilter({ secrets: new KnownSecrets(), hidesData: false });
  filter.header({ ...healthy.header, secretSources: ["vault"] });

  return entries.map((entry) => filter.entry(entry)).at(-1);
}

test.for<readonly [string, Partial<StepEntry>, string]>([
  ["has succeeded", { exitCode: 0 }, LEFT_OUT],
  ["has failed", { exitCode: 1 }, "reason\n"],
  ["has timed out", { exitCode: null, status: "timed-out" }, "reason\n"],
  ["may fail, and has", { exitCode: 1, expect: "any" }, "reason\n"],
  ["has failed without a word on stderr", { exitCode: 1, stderrTail: "" }, LEFT_OUT],
])("keeps at most the stderr of a step that %s", ([, fields, outputTail]) => {
  const recorded = recordLast({ ...STEP, ...PRINTED, ...fields });

  expect(recorded).toMatchObject({ outputTail, outputFile: null });
  expect(recorded).not.toHaveProperty("stderrTail");
});

test("notes etcdctl's confirmation in the output that it leaves out", () => {
  const recorded = recordLast({ ...STEP, outputTail: "Member 8e9e removed from cluster cdf8\n" });

  expect(recorded).toMatchObject({ outputTail: LEFT_OUT, confirmations: ["member-removed"] });
});

test("keeps a restored path only if the change log has it", () => {
  const restore = { ...STEP, outputTail: '{"path": "/srv/a.db"}' };
  const change = { kind: "file-change", atMs: 1, node: "n1", path: "/srv/a.db", change: "created" } as const;

  expect(recordLast(restore)).not.toHaveProperty("restoredPath");
  expect(recordLast(change, restore)).toHaveProperty("restoredPath", "/srv/a.db");
});

test("keeps what a service has logged", () => {
  const entry = { kind: "log-line", atMs: 1, notBeforeMs: 0, node: "n1", process: "etcd", line: "no WAL" } as const;

  expect(recordLast(entry)).toEqual(entry);
});

test("keeps only the server of a download", () => {
  const url = "https://files.example.test/63616e617279";
  const download = { atMs: 1, startMs: 0, method: "GET", url, status: 200, bytes: 1, isCached: false } as const;

  expect(recordLast({ kind: "download", ...download })).toMatchObject({ url: "https://files.example.test" });
});
