/** Compares the service in each measurement window with the promise. */
import { expect, test } from "vitest";
import { localReadsLedger, MEASUREMENT_WINDOW } from "../../../../fixtures/builders/ledgers/shrinking.ts";
import { mapEntries, withEntries, without } from "../../../../fixtures/builders/ledgers/edit.ts";
import type { Ledger, PromisedService, ServiceReadEntry } from "../../../ledger/index.ts";
import { judge } from "../judge.ts";
import type { Finding } from "../result/result.ts";

function judgeService(ledger: Ledger): Pick<Finding, "outcome" | "details"> {
  const finding = judge(ledger).findings.find(({ checkId }) => checkId === "service-as-promised");
  if (finding === undefined) throw new Error("the spec has no such check");
  return finding;
}

const promising = (...services: PromisedService["service"][]): Ledger =>
  localReadsLedger(services.map((service, index) => ({ lost: 3 - services.length + index, service })));

const reads = (ledger: Ledger, change: (entry: ServiceReadEntry) => Partial<ServiceReadEntry>): Ledger =>
  mapEntries(ledger, "service-read", (read) => ({ ...read, ...change(read) }));
const onSurvivor = (read: ServiceReadEntry["read"], change: Partial<ServiceReadEntry>): Ledger =>
  reads(localReadsLedger(), (entry) => (entry.node === "n1" && entry.read === read ? change : {}));

test("passes when the survivor gives the promised service", () => {
  expect(judgeService(localReadsLedger()).outcome).toBe("passed");
  expect(judge(localReadsLedger()).outcome).toBe("passed");
});

test.each<[string, Ledger, RegExp]>([
  ["promised writes fail", promising("writable"), /expected writable: writes through n1 failed/],
  [
    "promised local reads fail",
    onSurvivor("local", { ok: false, reason: "deadline" }),
    /local reads through n1 failed 5 times of 5/,
  ],
  [
    "a single local read fails",
    reads(localReadsLedger(), (entry) =>
      entry.node === "n1" && entry.read === "local" && entry.sentAtMs === MEASUREMENT_WINDOW.fromMs
        ? { ok: false }
        : {},
    ),
    /local reads through n1 failed 1 times of 5/,
  ],
  [
    "a linearizable read succeeds without a quorum",
    onSurvivor("linearizable", { ok: true, atMs: MEASUREMENT_WINDOW.fromMs + 300 }),
    /linearizable reads through n1 were answered 5 times/,
  ],
  ["a member answers although all should be down", promising("down"), /local reads through n1 were answered/],
])("fails when %s", (_title, ledger, detail) => {
  const { outcome, details } = judgeService(ledger);
  expect(outcome).toBe("failed");
  expect(details.join("\n")).toMatch(detail);
});

test.each<[string, Ledger]>([
  ["a measurement window is missing", promising("writable", "readable")],
  [
    "a measurement window has no end",
    without(localReadsLedger(), "measurement-window", (entry) => entry.event === "ends"),
  ],
  ["no read is recorded", without(localReadsLedger(), "service-read")],
  [
    "no write is recorded",
    without(
      localReadsLedger(),
      "service-probe",
      (probe) => probe.node === "n1" && probe.sentAtMs > 10_000 && probe.sentAtMs < 11_200,
    ),
  ],
  ["nothing was promised", localReadsLedger([])],
])("is inconclusive when %s", (_title, ledger) => {
  expect(judgeService(ledger).outcome).toBe("inconclusive");
});

test("ignores requests that cross the edge of the measurement window", () => {
  const late = { kind: "service-read", node: "n1", read: "linearizable", ok: true, reason: null } as const;
  const ledger = withEntries(localReadsLedger(), [
    { ...late, sentAtMs: MEASUREMENT_WINDOW.fromMs - 10, atMs: MEASUREMENT_WINDOW.fromMs + 5 },
    { ...late, sentAtMs: MEASUREMENT_WINDOW.untilMs - 5, atMs: MEASUREMENT_WINDOW.untilMs + 5 },
  ]);
  expect(judgeService(ledger).outcome).toBe("passed");
});
