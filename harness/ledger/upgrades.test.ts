import { expect, test } from "vitest";
import { recordingFile } from "../../fixtures/suites/verdicts/recordings.ts";
import { judge } from "../analysis/judge/index.ts";
import { ledgerDigest, readLedger } from "./index.ts";
import { upgradeLedger, type Upgrade } from "./upgrades.ts";

const UPGRADES: readonly Upgrade[] = [
  { entry: (entry) => (entry["kind"] === "old" ? { kind: "new" } : entry) },
  {
    header: (header, entries) => ({ ...header, kinds: entries.map(({ kind }) => kind) }),
    entry: (entry) => (entry["kind"] === "new" ? undefined : entry),
  },
];
const ENTRIES = [{ kind: "old" }, { kind: "end" }];

test("applies the upgrades in order, and keeps the place of a dropped entry", () => {
  expect(upgradeLedger({ header: { schemaVersion: 11 }, entries: ENTRIES }, UPGRADES)).toEqual({
    header: { schemaVersion: 13, kinds: ["new", "end"] },
    entries: [undefined, { kind: "end" }],
  });
});

test("skips the upgrades that are older than the ledger", () => {
  expect(upgradeLedger({ header: { schemaVersion: 12 }, entries: ENTRIES }, UPGRADES)).toEqual({
    header: { schemaVersion: 13, kinds: ["old", "end"] },
    entries: ENTRIES,
  });
});

test("turns a run of --interrupt into a broken run", () => {
  const checks = [{ id: "converged" }, { id: "second-start-harmless", afterUnit: 1 }];
  const entries = [{ kind: "phase", phase: "preflight" }, { kind: "step", again: true }, { kind: "copies" }];

  const upgraded = upgradeLedger({ header: { schemaVersion: 14, spec: { checks } }, entries });

  expect(upgraded.header["spec"]).toEqual({ checks: [{ id: "converged" }] });
  expect(upgraded.entries).toEqual([
    expect.objectContaining({ kind: "run-error", outcome: "broken" }),
    { kind: "step" },
    undefined,
  ]);
});

test("keeps a missing dependency of 0.5.0 only if it was found before the fault", () => {
  const entries = [
    { kind: "lack", effect: "refused", name: "jq" },
    { kind: "lack", effect: "went-on", name: "figlet" },
  ];

  const upgraded = upgradeLedger({ header: { schemaVersion: 14, spec: { checks: [] } }, entries });

  expect(upgraded.entries).toEqual([{ kind: "missing-dependency", name: "jq" }, undefined]);
});

test.for([
  { enabledUnits: ["etcd.service"], isReboot: true },
  { enabledUnits: [], isReboot: undefined },
])("marks an old restart as a reboot only if the member is a unit: $enabledUnits", ({ enabledUnits, isReboot }) => {
  const entries = [
    { kind: "restart", event: "restarted", node: "n1" },
    { kind: "machine-state", enabledUnits },
    { kind: "process", process: "etcd" },
  ];

  const upgraded = upgradeLedger({ header: { schemaVersion: 17 }, entries });

  expect(upgraded.entries[0]?.["isReboot"]).toBe(isReboot);
});

test("gives the steps of 0.6.0 their text, and does not list an added command as a replacement", () => {
  const exceptions = [
    { line: 1, quote: "before" },
    { line: 3, quote: "rm" },
  ];
  const runbook = { text: "# Restore\n  ls\n  rm \\\n    <file>\n  pwd", plan: { exceptions } };
  const entries = [
    { kind: "step", part: "preparation", line: 1, planLine: 4, command: "touch a" },
    { kind: "step", part: "recovery", line: 2, command: "ls" },
    { kind: "step", part: "recovery", line: 3, command: "rm a" },
  ];

  const upgraded = upgradeLedger({ header: { schemaVersion: 17, runbook }, entries });

  expect(upgraded.entries.map((step) => step?.["written"])).toEqual([undefined, "ls", "rm \\\n  <file>"]);
  expect(upgraded.header["runbook"]).toMatchObject({ plan: { exceptions: [{ line: 3 }] } });
});

// If this fails, add an upgrade. Users have archived such files, so the recording must stay as it is.
test("reads and judges a ledger as Drillbook 0.4.0 wrote it", async () => {
  const path = recordingFile("microk8s-reinstall-dbctl.failed");
  expect(await ledgerDigest(path)).toBe("00fb075fee82743c71565190fca1074e5a6f512125d4d087aee5e262a1f3a37e");

  const ledger = await readLedger(path);
  expect(ledger.header.environment.drillbook).toBe("0.4.0");
  expect(judge(ledger).outcome).toBe("failed");
});
