import { expect, test, vi } from "vitest";
import { baselineDrill } from "../../../fixtures/suites/defects/baseline.ts";
import { rewriteLedger, withDrill, withLedgerOverrides, type Mutator } from "../../../fixtures/suites/defects/plant.ts";
import { runInMemory, type MemoryRun } from "../../../fixtures/fakes/in-memory/drive.ts";
import { processExited } from "../../../fixtures/builders/ledgers/build.ts";
import type { Clock, RunContext } from "../../core/index.ts";
import { entriesOf } from "../../ledger/index.ts";
import { backupStartOf } from "../../analysis/measure/index.ts";
import { leaderAndReplacements } from "../../sandbox/store/index.ts";
import { BackupSearch } from "./backups.ts";

const BEFORE = "```sh name=save on=survivor before=true\nCOMMAND\n```\n\n";

/** The survivor drill with a preparation of one command before its runbook. */
async function prepared(
  command: string,
  settings = {},
  plant: Mutator = (drill) => drill,
  onRun?: (run: RunContext) => unknown,
): Promise<MemoryRun> {
  return runInMemory((world, run) => {
    onRun?.(run);
    const sound = plant(baselineDrill("survivor", world, run));
    return {
      ...sound,
      // The recovery binds the same words to what it sees then: those of the preparation have names of their own.
      drill: {
        ...sound.drill,
        preparation: (statuses) => leaderAndReplacements(statuses).slice(0, 1).map(asSaved),
        settings,
      },
      runbookText: BEFORE.replace("on=survivor", "on=saved").replace("COMMAND", command) + sound.runbookText,
    };
  });
}

const asSaved = <T extends { readonly role: string }>(binding: T): T => ({ ...binding, role: "saved" });

const outcomeOf = ({ result }: MemoryRun, id: string): string | undefined =>
  result.findings.find((finding) => finding.checkId === id)?.outcome;

test("records the preparation before the fault, outside the recovery time", async () => {
  const driven = await prepared("true");
  const { entries } = driven.ledger;
  expect(driven.result.outcome).toBe("passed");
  expect(driven.result.runbook?.steps[0]).toMatchObject({ part: "preparation" });
  expect(driven.result.runbook?.steps[0]).toMatchObject({ id: "save", part: "preparation", status: "ran" });
  const at = (kind: string, part: string): number =>
    entries.findIndex((entry) => entry.kind === kind && "part" in entry && entry.part === part);
  const injecting = entries.findIndex((entry) => entry.kind === "fault" && entry.event === "injecting");
  expect(at("step", "preparation")).toBeLessThan(injecting);
  expect(at("step", "recovery")).toBeGreaterThan(injecting);
  const steps = driven.result.measurements.parts.flatMap((part) => part.steps.map((step) => step.id));
  expect(steps).not.toContain("save");
  expect(driven.result.timeline.runbookStartedAtMs).toBeGreaterThan(driven.result.timeline.injectedAtMs ?? Infinity);
});

test("fails without injecting the fault when a preparation step fails", async () => {
  const driven = await prepared("false");
  expect(driven.ledger.entries.some((entry) => entry.kind === "fault")).toBe(false);
  expect(driven.ledger.entries.some((entry) => entry.kind === "detection")).toBe(false);
  expect(outcomeOf(driven, "every-step-ran")).toBe("failed");
  expect(outcomeOf(driven, "converged")).toBe("inconclusive");
  expect(driven.result.outcome).toBe("failed");
});

test("runs the backup steps twice with earlierBackup, and counts from the second run", async () => {
  const twice = withDrill({ earlierBackup: true });
  const { ledger, result } = await runInMemory((world, run) => twice(baselineDrill("restore", world, run)));

  const backups = entriesOf(ledger, "step").filter(({ backup }) => backup);
  expect(backups.map(({ repeated }) => repeated)).toEqual([undefined, true]);
  expect(backupStartOf(ledger)).toBe(backups[1]?.startMs);
  expect(result.outcome).toBe("passed");
});

test.for([
  { searchMs: 0, inspections: 0 },
  { searchMs: 6000, inspections: 1 },
])(
  "keeps a wait for frozen members out of the RPO only if reading the backup for $searchMs ms explains it",
  async ({ inspections, searchMs }) => {
    const unhealthyMs = 6000;
    let clock: Clock | undefined;
    using search = vi.spyOn(BackupSearch.prototype, "search");
    search.mockImplementationOnce(async () => clock?.sleep(searchMs, new AbortController().signal));

    let backupEndMs = Infinity;
    const failProbes = rewriteLedger((entry) => {
      if (entry.kind === "runbook" && entry.part === "preparation" && entry.event === "ended") backupEndMs = entry.atMs;
      if (entry.kind !== "service-probe") return entry;

      const isUnhealthy = entry.sentAtMs > backupEndMs && entry.sentAtMs < backupEndMs + unhealthyMs;
      return isUnhealthy ? { ...entry, ok: false, reason: "deadline" } : entry;
    });

    const { ledger } = await prepared("true", {}, failProbes, (run) => (clock = run.clock));

    expect(entriesOf(ledger, "inspection")).toHaveLength(inspections);
  },
);

test.for([
  { when: "during its step", delayMs: 0 },
  { when: "in the background", delayMs: 1000 },
])("counts the wait for a member against the RPO if the backup stops it $when", async ({ delayMs }) => {
  let stopAtMs = Infinity;
  let hasStopped = false;
  const stopMember = withLedgerOverrides((ledger) => ({
    record: (entry) => {
      if (entry.kind === "step" && entry.part === "preparation") stopAtMs = entry.atMs + delayMs;

      if (!hasStopped && entry.atMs >= stopAtMs) {
        hasStopped = true;
        ledger.record({ ...processExited("n3", entry.atMs, "runbook", 0, null), process: "memory" });
      }

      const isRefused = hasStopped && entry.atMs < stopAtMs + 6000 && entry.kind === "service-probe";
      ledger.record(isRefused ? { ...entry, ok: false, reason: "deadline" } : entry);
    },
  }));

  const { ledger, result } = await prepared("true", {}, stopMember);

  expect(result.timeline.injectedAtMs).toBeGreaterThan(stopAtMs + 6000);
  expect(entriesOf(ledger, "inspection")).toEqual([]);
});
