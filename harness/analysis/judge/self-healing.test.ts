/** Edits the recording of a cluster that healed while its runbook waited, and then lost writes to the restore. */
import { expect, test } from "vitest";
import {
  entriesOf,
  mapEntries,
  patchEntries,
  withEntries,
  without,
  withSpec,
} from "../../../fixtures/builders/ledgers/build.ts";
import { fileChange } from "../../../fixtures/builders/ledgers/file-entries.ts";
import { readRecording } from "../../../fixtures/suites/verdicts/recordings.ts";
import type { Ledger } from "../../ledger/index.ts";
import { proven } from "./check.ts";
import { evidenceOf } from "./evidence.ts";
import { judge } from "./judge.ts";
import { applyExcuses } from "./outcome.ts";

const HEALED = await readRecording("heals-during-health-check");

const FAULT = entriesOf(HEALED, "fault").find(({ event }) => event === "injected") ?? expect.unreachable();
const [WIPED_NODE = ""] = FAULT.targets;
const HEALTH_CHECK = entriesOf(HEALED, "step").find(({ part }) => part === "recovery") ?? expect.unreachable();
const CHECK_START_MS = HEALTH_CHECK.startMs ?? 0;

const isAfterFault = ({ sentAtMs }: { readonly sentAtMs: number }): boolean => sentAtMs > FAULT.atMs;
const withoutRestarts = (ledger: Ledger): Ledger =>
  without(without(ledger, "own-restart"), "process", ({ actor, event }) => actor === null && event === "started");

function withLiftedFault(ledger: Ledger): Ledger {
  return withEntries(withoutRestarts(ledger), [{ ...FAULT, event: "lifted", atMs: CHECK_START_MS }]);
}

function withHealingExpected(ledger: Ledger): Ledger {
  const { needsRunbook: _needsRunbook, ...spec } = ledger.header.spec;

  return patchEntries({ ...ledger, header: { ...ledger.header, spec } }, "own-restart", {}, { isExpected: true });
}

function withEmptySurvivor(ledger: Ledger): Ledger {
  const start = entriesOf(ledger, "member-state").find(({ when }) => when === "start") ?? expect.unreachable();
  const survivor = entriesOf(ledger, "node").find(({ node }) => !FAULT.targets.includes(node)) ?? expect.unreachable();

  return withEntries(ledger, [{ ...start, node: survivor.node }]);
}

test("excuses the lost writes of a runbook that ran on a healed cluster", () => {
  const { findings, outcome } = judge(HEALED);

  expect(outcome).toBe("inconclusive");
  expect(findings.find(({ checkId }) => checkId === "loss-within-objective")).toMatchObject({ isExcused: true });
});

test("names no mistake in a runbook that ran on a healed cluster", () => {
  expect(judge(HEALED).causes).toBeUndefined();
});

test("advises against `temporary` if the fault was lifted before the first change", () => {
  const { notes, outcome } = judge(withLiftedFault(HEALED));

  expect(outcome).toBe("inconclusive");
  expect(notes.join()).toContain("Remove `temporary`");
});

test("ignores a file that the health check wrote on the workstation", () => {
  const log = fileChange(CHECK_START_MS + 1, { node: "workstation" });

  expect(judge(withEntries(HEALED, [log])).outcome).toBe("inconclusive");
});

test.for<[string, Ledger]>([
  ["the drill expects the cluster to heal", withHealingExpected(HEALED)],
  ["a step changed a file first", withEntries(HEALED, [fileChange(CHECK_START_MS + 1, { node: WIPED_NODE })])],
  ["the change log may have missed a change", without(HEALED, "change-log")],
  ["nothing shows that the fault ended by itself", withoutRestarts(HEALED)],
  ["an application may still be down", withSpec(withLiftedFault(HEALED), { application: "orders" })],
  [
    "one member did not serve again",
    mapEntries(HEALED, "service-probe", (probe) =>
      probe.node === WIPED_NODE && isAfterFault(probe) && probe.sentAtMs < HEALTH_CHECK.atMs + 2000
        ? { ...probe, ok: false }
        : probe,
    ),
  ],
  [
    "one member did not rejoin, although its node took writes",
    mapEntries(HEALED, "cluster-probe", (probe) => ({
      ...probe,
      statuses: probe.statuses.filter(({ node }) => node !== WIPED_NODE),
    })),
  ],
  ["all members started without data", withEmptySurvivor(HEALED)],
  [
    "the cluster that served had another ID",
    mapEntries(HEALED, "cluster-probe", (probe) =>
      isAfterFault(probe)
        ? { ...probe, statuses: probe.statuses.map((status) => ({ ...status, clusterId: "1" })) }
        : probe,
    ),
  ],
  [
    "the cluster that served counted its revisions from the start",
    mapEntries(HEALED, "operation", (write) =>
      isAfterFault(write) && write.op === "put" && write.revision !== null ? { ...write, revision: "2" } : write,
    ),
  ],
])("counts a proven loss if %s", ([, ledger]) => {
  expect(applyExcuses(evidenceOf(ledger), "loss-within-objective", proven("Writes are lost.")).outcome).toBe("failed");
});

test("counts a defect of the backup although the cluster has healed", () => {
  expect(applyExcuses(evidenceOf(HEALED), "backup-usable", proven("It is empty.")).outcome).toBe("failed");
});

test("counts a service that failed during a temporary fault", async () => {
  const ledger = withSpec(await readRecording("two-members-promise-failover"), { needsRunbook: true });

  expect(judge(ledger)).toMatchObject({ outcome: "failed", notes: [expect.stringContaining("healed by itself")] });
});

test("does not credit a runbook that only writes a note while a timer starts the member", async () => {
  // The recording's timer fires only once. A real watchdog is still active after the recovery.
  const stillActive = { activeTimers: ["watchdog.timer"], jobs: [] };
  const recorded = patchEntries(await readRecording("started-by-site-timer"), "machine-state", {}, stillActive);
  const wait = entriesOf(recorded, "step").find(({ part }) => part === "recovery") ?? expect.unreachable();
  const note = fileChange((wait.startMs ?? 0) + 1, { node: wait.node ?? "", path: "/tmp/incident.txt" });

  const { notes, outcome } = judge(withEntries(recorded, [note]));

  expect(outcome).toBe("inconclusive");
  expect(notes.join()).toContain("Your site's watchdog.timer started etcd");
});

test("credits the runbook with a start by a service that a step has started", async () => {
  const recorded = await readRecording("started-by-site-service");
  const wait = entriesOf(recorded, "step").find(({ part }) => part === "recovery") ?? expect.unreachable();
  const start = entriesOf(recorded, "process").find(
    ({ node, process }) => node === wait.node && process === "watchdog",
  );
  const atMs = (wait.startMs ?? 0) + 1;
  const startByStep = { ...(start ?? expect.unreachable()), actor: "runbook", atMs, startedAtMs: atMs } as const;

  expect(judge(recorded).outcome).toBe("inconclusive");
  expect(judge(withEntries(recorded, [startByStep])).outcome).toBe("passed");
});
