import { expect, test } from "vitest";
import { healthyLedger, processExited, processStarted } from "../../../fixtures/builders/ledgers/build.ts";
import { entriesOf } from "../../ledger/index.ts";
import {
  lastFullStopMs,
  memberEventsUntil,
  shutdownAfter,
  stoppedMembersAt,
  type MemberEvent,
} from "./member-stops.ts";

const EVENT_BY_SIGN: Readonly<Record<string, MemberEvent["event"]>> = { "-": "exited", "+": "started", "!": "served" };

/** The members a, b and c run from 0 ms on. Then one event follows each millisecond: `-a` at 1 ms, for example. */
function eventsOf(history: string): readonly MemberEvent[] {
  const firstStarts = ["a", "b", "c"].map((node) => ({ atMs: 0, node, event: "started" }) as const);

  const later = history.split(" ").map(([sign = "", node = ""], index) => {
    return { atMs: index + 1, node, event: EVENT_BY_SIGN[sign] ?? "served" };
  });
  return [...firstStarts, ...later];
}

test.for([
  { runbook: "stops all members, and restores them", history: "-a -b -c +a +b +c !a", shutdownMs: 3 },
  { runbook: "stops all members, and starts none", history: "-a -b -c", shutdownMs: 3 },
  { runbook: "restores one member after another", history: "-a +a !c -b +b !a -c +c", shutdownMs: 4 },
  { runbook: "begins while a member is in a crash loop", history: "-c +c -c +c -c -a -b +a +b +c", shutdownMs: 7 },
  { runbook: "restarts two members before the restore", history: "-a +a !a -b +b !b -a -b -c +a", shutdownMs: 9 },
  { runbook: "restores twice", history: "-a -b -c +a +b +c !a !b !c -a -b -c +a +b +c", shutdownMs: 3 },
  { runbook: "stops the survivor after it has restored the others", history: "-a -b +a +b !a -c +c", shutdownMs: 2 },
  { runbook: "stops a member whose last answer arrives late", history: "-a +a -a !a -b +a", shutdownMs: 5 },
  { runbook: "only restarts one member after another", history: "-a +a !a -b +b !b -c +c", shutdownMs: undefined },
  { runbook: "restores only one member", history: "-a +a", shutdownMs: undefined },
])("finds the old cluster's shutdown if the runbook $runbook", ({ history, shutdownMs }) => {
  expect(shutdownAfter(0, eventsOf(history))).toBe(shutdownMs);
});

test("ignores a stop before the cluster last served, such as that of a cold backup", () => {
  expect(shutdownAfter(7, eventsOf("-a -b -c +a +b +c !a -a -b -c +a"))).toBe(10);
});

test("dates each stopped member by its last accepted write", () => {
  const events = eventsOf("!a !b !c -a -b +b !c -c");

  expect(stoppedMembersAt(7, events)).toEqual([{ servedAtMs: 1, exitedAtMs: 4 }]);
});

test("finds the last moment at which no member ran", () => {
  expect(lastFullStopMs(eventsOf("-a -b -c +a -a +a +b -a"))).toBe(5);
  expect(lastFullStopMs(eventsOf("-a -b"))).toBe(-Infinity);
});

test("lists the members' starts, exits and accepted probes in the order of time", () => {
  const ledger = healthyLedger();
  const probe = entriesOf(ledger, "service-probe").find(({ node }) => node === "n1") ?? expect.unreachable();
  const entries = [
    ...entriesOf(ledger, "log-scan"),
    processStarted("n1", 1, "runbook"),
    { ...probe, atMs: 2, ok: false },
    { ...probe, atMs: 3, ok: true },
    { ...processExited("n1", 4, "runbook", 0, null), process: "exporter" },
    { ...processExited("n1", 5, "runbook", null, "SIGTERM"), event: "signalled" as const },
    processExited("n1", 6, "runbook", 0, null),
    processStarted("n1", 7, "runbook"),
  ];

  expect(memberEventsUntil({ ...ledger, entries }, 6)).toEqual([
    { atMs: 1, node: "n1", event: "started" },
    { atMs: 3, node: "n1", event: "served" },
    { atMs: 6, node: "n1", event: "exited" },
  ]);
});
