import { expect, test } from "vitest";
import { healthyLedger, mapEntries, patchEntries, withEntries } from "../../../../fixtures/builders/ledgers/build.ts";
import { entriesOf, type EntryOf, type Ledger } from "../../../ledger/index.ts";
import { runReport } from "../../report/run-report.ts";
import { judge } from "../judge.ts";

const STEP = { id: "replace-first" };
const healthy = healthyLedger();
const stopped = patchEntries(healthy, "step", STEP, { exitCode: 7 });
const startMs = entriesOf(healthy, "step").find(({ id }) => id === STEP.id)?.startMs ?? NaN;

function withRequest(ledger: Ledger, atMs: number, destinationId = 0): Ledger {
  const request = { kind: "blocked-request", atMs, destination: "hooks.example.test", destinationId } as const;
  return { ...ledger, entries: [...ledger.entries, request].toSorted((left, right) => left.atMs - right.atMs) };
}

test("does not blame a step that fails after a blocked request, despite other background traffic", () => {
  const result = judge(withRequest(withRequest(stopped, 0, 1), startMs));

  expect(result.outcome).toBe("broken");
  expect(result.blockedDestinations).toEqual(["hooks.example.test"]);
});

test("fails a step if the same destination was also requested while no step ran", () => {
  expect(judge(withRequest(withRequest(stopped, 0), startMs)).outcome).toBe("failed");
});

test("fails a step if the request came before it", () => {
  expect(judge(withRequest(stopped, startMs - 1)).outcome).toBe("failed");
});

test("fails a step that went on long after the request", () => {
  const slow = patchEntries(stopped, "step", STEP, { endMs: startMs + 6000 });

  expect(judge(withRequest(slow, startMs)).outcome).toBe("failed");
});

test("passes a runbook that continues after a blocked request, and names the request", () => {
  expect(judge(withRequest(healthy, startMs))).toMatchObject({
    outcome: "passed",
    blockedDestinations: ["hooks.example.test"],
  });
});

test("fails a script that ignores a blocked request, and stops at a later line", () => {
  const lastStep = entriesOf(healthy, "step").at(-1);
  const ledger = mapEntries(healthy, "step", (step) =>
    step === lastStep ? { ...step, number: 9, exitCode: 1 } : step,
  );

  expect(judge(withRequest(ledger, startMs)).outcome).toBe("failed");
});

test("fails a step if the request was a node's attempt to pull an image for another pod", () => {
  const pull = { kind: "missing-images", atMs: startMs, images: ["hooks.example.test/tools:1"] } as const;

  expect(judge(withEntries(withRequest(stopped, startMs), [pull])).outcome).toBe("failed");
});

function withRefusedCall(ledger: Ledger, atMs: number): Ledger {
  return withEntries(ledger, [
    { kind: "refused-call", atMs, resource: "clock", command: "date -s 12:00", commandId: 0 },
  ]);
}

test("does not blame a step that fails after a refused system call", () => {
  expect(judge(withRefusedCall(stopped, startMs)).outcome).toBe("broken");
});

test("fails a step if a service makes the same refused call while no step runs", () => {
  expect(judge(withRefusedCall(withRefusedCall(stopped, 0), startMs)).outcome).toBe("failed");
});

test("passes a runbook that continues after a refused system call, and names its command", () => {
  expect(judge(withRefusedCall(healthy, startMs))).toMatchObject({
    outcome: "passed",
    refusedCommands: [expect.stringContaining("`date -s 12:00`, because it would set the clock")],
  });
});

type Download = NonNullable<EntryOf<"blocked-request">["download"]>;

function afterRefusedDownload(download: Download, durationMs = 1): Ledger {
  const request = { kind: "blocked-request", atMs: startMs, destination: "b.example.test", destinationId: 0 } as const;
  const ledger = patchEntries(stopped, "step", STEP, { endMs: startMs + durationMs });
  return withEntries(ledger, [{ ...request, download }]);
}

test("gives the whole line for site.yaml, once, if a refused download stops a step", () => {
  const ledger = afterRefusedDownload({ reason: "not-listed", listed: ["*.a.example.test"] });

  const { summary, verdict } = runReport(ledger, judge(ledger));

  expect(verdict).toBe("broken");
  expect(summary.split('downloads: ["*.a.example.test", b.example.test]')).toHaveLength(2);
  expect(summary.split("blocked a request")).toHaveLength(2);
});

test.for([
  ["not-listed", 13_000, "broken"],
  ["not-listed", 16_000, "failed"],
  ["unreachable", 60_000, "broken"],
] as const)("judges a step whose download was %s, and that failed %i ms later, as %s", ([reason, delayMs, outcome]) => {
  expect(judge(afterRefusedDownload({ reason }, delayMs)).outcome).toBe(outcome);
});

test("fails a step that stops after a server has answered 404", () => {
  const answer = { method: "GET", url: "https://b.example.test/gone", status: 404, bytes: 0, isCached: false } as const;

  expect(judge(withEntries(stopped, [{ kind: "download", atMs: startMs, startMs, ...answer }])).outcome).toBe("failed");
});
