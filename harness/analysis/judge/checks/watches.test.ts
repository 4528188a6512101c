/** Tests the check for missing, repeated and reordered watch events. */
import { describe, expect, test } from "vitest";
import {
  AT,
  mapEntries,
  entriesOf,
  healthyLedger,
  without,
  withEntries,
  type EntryOf,
} from "../../../../fixtures/builders/ledgers/build.ts";
import {
  expectText,
  registerPlantedBugTests,
  findingOf,
  findingText,
  type ExpectedText,
} from "../../../../fixtures/builders/ledgers/planted.ts";
import type { DrillSpec, Ledger, WatchEvent } from "../../../ledger/index.ts";
import type { Finding } from "../index.ts";

const healthy = healthyLedger();
const deliverWithinMs = 500;

const judgeWatches = (ledger: Ledger): Finding => findingOf(ledger, "watches-complete");
/** Changes a watcher's events, and updates its own count. */
function withEvents(
  watcher: string,
  change: (entry: EntryOf<"watch-events">, index: number) => readonly WatchEvent[],
  ledger = healthy,
): Ledger {
  let index = 0;
  const edited = mapEntries(ledger, "watch-events", (entry) =>
    entry.watcher === watcher ? { ...entry, events: change(entry, index++) } : entry,
  );
  return withRecountedEvents(edited);
}

/** Sets each watcher's own count to the number of its recorded events. */
function withRecountedEvents(ledger: Ledger): Ledger {
  return mapEntries(ledger, "watcher-stopped", (stop) => {
    const batches = entriesOf(ledger, "watch-events").filter(({ watcher }) => watcher === stop.watcher);
    return { ...stop, events: batches.flatMap(({ events }) => events).length };
  });
}

const batchesOf = (watcher: string): readonly EntryOf<"watch-events">[] =>
  entriesOf(healthy, "watch-events").filter((batch) => batch.watcher === watcher);
const batchesOfN2 = batchesOf("watcher-n2");
const reopenedN2 = entriesOf(healthy, "watch-open").findLast((entry) => entry.node === "n2") as EntryOf<"watch-open">;
const firstAfter = batchesOfN2.findIndex((entry) => entry.attempt === reopenedN2.attempt);
/** Of the event batches after n2's watch was reopened, keeps only those whose index `matches` accepts. */
const afterReopening = (matches: (index: number) => boolean): Ledger =>
  withEvents("watcher-n2", (entry, index) => (index < firstAfter || matches(index - firstAfter) ? entry.events : []));

const eventsOfN1 = batchesOf("watcher-n1").flatMap((entry) => entry.events);
const putThenDeleted = eventsOfN1.find(
  (entry, index) =>
    entry.op === "put" && eventsOfN1.slice(index).some((later) => later.key === entry.key && later.op === "delete"),
);

/** After the fault no member takes a watch any more. */
function withWatchesRefused(node: string | null = null): Ledger {
  const first = (entry: { readonly attempt: number; readonly watcher: string }): boolean =>
    entry.attempt === 1 || (node !== null && entry.watcher !== `watcher-${node}`);
  const refused = mapEntries(healthy, "watch-open", (entry) =>
    first(entry) ? entry : { ...entry, opened: false, revision: null, reason: "permission denied" },
  );
  const unheard = without(
    without(refused, "watch-events", (batch) => !first(batch)),
    "watch-end",
    (entry) => !first(entry),
  );

  return withRecountedEvents(unheard);
}

const specThatGoesBack = ({ header: { spec } }: Ledger): DrillSpec => ({
  ...spec,
  checks: spec.checks.map((check) =>
    check.id === "watches-complete" || check.id === "revision-monotonic" ? { ...check, mayGoBack: true } : check,
  ),
});

test("passes and describes each watcher when no event is missing", () => {
  const finding = judgeWatches(healthy);
  expect(finding.outcome).toBe("passed");
  expect(finding.summary).toMatch(/3 watchers received \d{3,} changes/);
  expect(finding.summary).toMatch("watcher-n1 lost its connection 2 times, was refused 2 times and resumed");
});

describe("fails when", () => {
  test.each<readonly [string, Ledger, ExpectedText]>([
    [
      "a watch is accepted after the fault and stays silent",
      afterReopening(() => false),
      [/watcher-n2: .* was accepted, but received no events/, /received no events: \d+ acknowledged/],
    ],
    [
      "a watch falls silent later",
      afterReopening((index) => index < 6),
      /watcher-n2: .* received no events after revision \d+/,
    ],
    ["a resumed watch does not catch up", afterReopening((index) => index > 0), /watcher-n2: .* has a gap/],
    [
      "an event is missing in the middle of a watch",
      withEvents("watcher-n1", ({ events }, index) => (index === 9 ? events.slice(1) : events)),
      [/watcher-n1: .* has a gap: 1 /, "has a gap: 1 acknowledged write never arrived, the first is drillbook/key"],
    ],
    [
      "an event is missing before a disconnect",
      withEvents("watcher-n3", ({ events }, index) => (index === 3 ? events.slice(0, -1) : events)),
      /watcher-n3: .* has a gap: 1 /,
    ],
    [
      "an event arrives twice",
      withEvents("watcher-n1", ({ events }, index) => (index === 9 ? [...events, ...events.slice(-1)] : events)),
      /came twice/,
    ],
    [
      "the last event before a disconnect is repeated after it",
      withEvents("watcher-n2", ({ events }, index) =>
        index === firstAfter ? [...(batchesOfN2[firstAfter - 1]?.events.slice(-1) ?? []), ...events] : events,
      ),
      /watcher-n2: .* came twice/,
    ],
    [
      "events arrive out of order",
      withEvents("watcher-n1", ({ events }, index) => (index === 9 ? events.toReversed() : events)),
      /came after revision/,
    ],
    [
      "an event precedes the start revision",
      withEvents("watcher-n2", ({ events }, index) =>
        index === firstAfter ? [{ op: "put", key: "drillbook/key/old", revision: "3" }, ...events] : events,
      ),
      /at revision 3 came to a watch from revision \d+ on/,
    ],
    [
      "puts are delivered as deletes",
      withEvents("watcher-n1", ({ events }) => events.map((event) => ({ ...event, op: "delete" }))),
      /watcher-n1: delete of .* was acknowledged as a put/,
    ],
    [
      "a put is delivered as the later delete of its key",
      withEvents("watcher-n1", ({ events }) =>
        events.map((event) => (event === putThenDeleted ? { ...event, op: "delete" } : event)),
      ),
      /watcher-n1: delete of .* was acknowledged as a put/,
    ],
    [
      "an event names a key that nobody wrote",
      withEvents("watcher-n1", ({ events }, index) =>
        index === 9
          ? [...events, { op: "delete", key: "drillbook/key/foreign", revision: events.at(-1)?.revision ?? "" }]
          : events,
      ),
      /delete of .*foreign.* is for a key that no client wrote/,
    ],
  ])("%s", (_title, ledger, expectedText) => {
    const finding = judgeWatches(ledger);
    expect(finding.outcome).toBe("failed");
    expectText(finding, expectedText);
  });

  test("a watch waits for a future revision after a rollback, unless the drill allows it", () => {
    // Simulates a restore to an older snapshot: all writes after the runbook get revisions that n2's watcher has
    // already passed.
    const low = 1000n;
    const rewound = mapEntries(healthy, "operation", (operation) =>
      operation.revision !== null && operation.sentAtMs >= AT.runbookStarted
        ? { ...operation, revision: String((BigInt(operation.revision) % 100_000n) + low) }
        : operation,
    );
    const silent = ["watcher-n1", "watcher-n2", "watcher-n3"].reduce(
      (ledger, watcher) => withEvents(watcher, (entry) => (entry.atMs < AT.runbookStarted ? entry.events : []), ledger),
      rewound,
    );

    const finding = judgeWatches(silent);
    expect(finding.outcome).toBe("failed");
    expect(finding.details).toHaveLength(3);
    expectText(finding, [
      "watcher-n3 waited for a future revision after the revision rollback: ",
      /watcher-n3 .* revision rollback: \d+ acknowledged/,
    ]);

    const declared = { ...silent, header: { ...silent.header, spec: specThatGoesBack(silent) } };
    const allowed = judgeWatches(declared);
    expect(allowed.outcome).toBe("passed");

    // All three watchers miss the same writes, which count once.
    const [, missed] = /(\d+) acknowledged writes never arrived/.exec(finding.details[0] ?? "") ?? [];
    expect(finding.summary).toBe(`Watches missed ${missed} acknowledged writes because of a revision rollback.`);
    expect(allowed.allowed).toBe(`Watches missed ${missed} acknowledged writes after the revision rollback.`);
  });
});

describe("tolerates missing events when", () => {
  test("the watch is cancelled by a compaction and starts anew", () => {
    // The watcher misses the events between the two watches, but the cancellation has told it so.
    const missed = afterReopening((index) => index > 0);
    const open = { ...reopenedN2, attempt: reopenedN2.attempt + 1, atMs: reopenedN2.atMs + 300, fromRevision: null };
    const skipped = batchesOfN2[firstAfter + 1]?.atMs ?? 0;
    const moved = mapEntries(
      mapEntries(missed, "watch-events", (batch) =>
        batch.watcher === "watcher-n2" && batch.attempt === reopenedN2.attempt
          ? { ...batch, attempt: open.attempt, events: batch.atMs <= skipped ? [] : batch.events }
          : batch,
      ),
      "watch-end",
      (entry) =>
        entry.watcher === "watcher-n2" && entry.how === "ended" ? { ...entry, attempt: open.attempt } : entry,
    );

    const ledger = withEntries(
      mapEntries(withRecountedEvents(moved), "watcher-stopped", (stop) =>
        stop.watcher === "watcher-n2" ? { ...stop, attempts: open.attempt } : stop,
      ),
      [
        {
          kind: "watch-end",
          atMs: reopenedN2.atMs + 1,
          watcher: "watcher-n2",
          attempt: reopenedN2.attempt,
          how: "cancelled",
          compactRevision: "9007199254742000",
          reason: "compacted",
        },
        { ...open, sentAtMs: open.atMs - 1 },
      ],
    );

    const finding = judgeWatches(ledger);
    expect(findingText(finding)).toMatch(/watcher-n2 .*hit a compacted revision 1 time/);
    expect(finding.outcome).toBe("passed");
  });

  test("they precede a declared reset of the revisions", () => {
    // The last events before the fault never arrive, and the watch resumes after the last one that did. The store then
    // restarts from a lower revision.
    const before = batchesOfN2.slice(0, firstAfter).flatMap((entry) => entry.events);
    const cut = new Set(before.slice(-3));
    const asked = String(BigInt(before.at(-4)?.revision ?? 0) + 1n);
    const lower = (revision: string): string => String(BigInt(revision) - 60n);
    const anew = mapEntries(healthy, "operation", (operation) =>
      operation.revision !== null && operation.sentAtMs >= AT.runbookStarted
        ? { ...operation, revision: lower(operation.revision) }
        : operation,
    );

    const resumed = mapEntries(anew, "watch-open", (entry) =>
      entry.node === "n2" && entry.attempt > 1 ? { ...entry, fromRevision: asked } : entry,
    );
    const cutShort = withEvents(
      "watcher-n2",
      ({ attempt, events }) =>
        attempt === 1
          ? events.filter((event) => !cut.has(event))
          : events
              .map((event) => ({ ...event, revision: lower(event.revision) }))
              .filter((entry) => BigInt(entry.revision) >= BigInt(asked)),
      resumed,
    );

    const others = withoutWatcher("watcher-n1", withoutWatcher("watcher-n3", cutShort));
    expect(findingText(judgeWatches(others))).toMatch(/has a gap/);

    const finding = judgeWatches({ ...others, header: { ...others.header, spec: specThatGoesBack(others) } });
    expect(findingText(finding)).not.toMatch(/has a gap/);
    expect(finding.outcome).not.toBe("failed");
  });

  test("a delete after the runbook may have found its key already lost", () => {
    const puts = entriesOf(healthy, "operation").filter(
      (operation) => operation.op === "put" && operation.outcome === "acknowledged",
    );
    const after = puts.findLast((put) => put.sentAtMs > AT.runbookEnded && put.transaction === null);
    const ofClient = puts.filter((put) => put.client === after?.client && put !== after);
    const keys = Map.groupBy(ofClient, (entry) => entry.key);
    const deletes = (isBefore: boolean): Ledger => {
      const key = ofClient.findLast(
        (entry) =>
          entry.atMs < AT.runbookStarted === isBefore &&
          keys.get(entry.key)?.length === 1 &&
          entry.id < (after?.id ?? 0),
      )?.key;

      expect(key).toBeDefined();

      const ledger = mapEntries(healthy, "operation", (operation) =>
        operation.id === after?.id ? { ...operation, op: "delete", key: key ?? "", valueHash: null } : operation,
      );
      return ["watcher-n1", "watcher-n2", "watcher-n3"].reduce(
        (edited, watcher) =>
          withEvents(watcher, ({ events }) => events.filter((event) => event.revision !== after?.revision), edited),
        ledger,
      );
    };

    expect(judgeWatches(deletes(true)).outcome).toBe("passed");
    expect(findingText(judgeWatches(deletes(false)))).toMatch(/has a gap: 1 acknowledged/);
  });

  test("their writes came after the recovery point", () => {
    // n3's watch broke before it delivered the last writes, and the recovery point is before those writes.
    const last = batchesOf("watcher-n3")
      .findLast((entry) => entry.atMs < AT.injecting)
      ?.events.at(-1);
    const lost = mapEntries(healthy, "recovery-point", (entry) => ({
      ...entry,
      revision: String(BigInt(last?.revision ?? 0) - 1n),
    }));
    const n3 = entriesOf(healthy, "watch-open").findLast((entry) => entry.node === "n3")?.attempt;

    const ledger = mapEntries(
      withEvents("watcher-n3", ({ events }) => events.filter((event) => event !== last), lost),
      "watch-open",
      (entry) =>
        entry.node === "n3" && entry.attempt === n3 ? { ...entry, fromRevision: last?.revision ?? null } : entry,
    );

    expect(judgeWatches(ledger).outcome).toBe("passed");

    const promised = mapEntries(ledger, "recovery-point", (entry) => ({ ...entry, revision: last?.revision ?? null }));
    expect(judgeWatches(promised).outcome).toBe("failed");
  });
});

test("requires an open watch at the end only on nodes that still have a member", () => {
  const gone = (ledger: Ledger, node: string): Ledger =>
    mapEntries(ledger, "cluster-probe", (probe) => ({
      ...probe,
      statuses: probe.statuses.map((status) => ({
        ...status,
        members: status.members?.filter(({ name }) => name !== node) ?? null,
        memberId: status.node === node ? null : status.memberId,
      })),
    }));

  const refusedAtN1 = withWatchesRefused("n1");
  expect(judgeWatches(refusedAtN1)).toMatchObject({ outcome: "inconclusive" });
  expect(judgeWatches(gone(refusedAtN1, "n1")).outcome).toBe("passed");
  expect(judgeWatches(gone(refusedAtN1, "n2"))).toMatchObject({ outcome: "inconclusive" });
});

describe("does not blame the runbook when", () => {
  const lagging = (ledger: Ledger): Ledger =>
    mapEntries(ledger, "loop-lag", (entry) => ({ ...entry, maxLagMs: deliverWithinMs }));

  test.each<readonly [string, Ledger, RegExp]>([
    [
      "no watch is accepted after the fault",
      withWatchesRefused(),
      /watcher-n1 could not watch again once the runbook was over/,
    ],
    ["a member was not watched", withoutWatcher("watcher-n2"), /n2 was not watched/],
    ["a watch is silent while the harness stalls", lagging(afterReopening(() => false)), /Drillbook itself stalled/],
    [
      "a watch is silent, and the event loop was not measured",
      without(
        afterReopening(() => false),
        "loop-lag",
      ),
      /delays were not measured/,
    ],
    [
      "a watcher was opened only after the fault",
      mapEntries(healthy, "watch-open", (entry) =>
        entry.attempt === 1 ? { ...entry, opened: false, revision: null, reason: "deadline" } : entry,
      ),
      /belong to no watch/,
    ],
    [
      "the record of a watcher has no end",
      without(healthy, "watcher-stopped", (entry) => entry.watcher === "watcher-n1"),
      /did not stop cleanly/,
    ],
    [
      "the record ends before the watches do",
      without(
        without(
          afterReopening((index) => index < 6),
          "watcher-stopped",
        ),
        "watch-end",
        (entry) => entry.how === "ended",
      ),
      /did not stop cleanly/,
    ],
  ])("%s", (_title, ledger, expectedText) => {
    const finding = judgeWatches(ledger);
    expect(["inconclusive", "broken"]).toContain(finding.outcome);
    expect(findingText(finding)).toMatch(expectedText);
  });

  test("no watch was open before the fault", () => {
    const late = without(
      without(healthy, "watch-events", (batch) => batch.attempt === 1),
      "watch-end",
      (entry) => entry.attempt === 1,
    );
    const refused = mapEntries(late, "watch-open", (entry) =>
      entry.attempt === 1 ? { ...entry, opened: false, revision: null, reason: "deadline" } : entry,
    );
    const finding = judgeWatches(withRecountedEvents(refused));

    expect(finding.outcome).toBe("inconclusive");
    expect(findingText(finding)).toMatch(/watcher-n2 was not open before the fault/);
  });

  test.each(["watch-open", "watch-events", "watch-end"] as const)("any one entry of %s is missing", (kind) => {
    const count = entriesOf(healthy, kind).length;
    for (let index = 0; index < count; index += Math.ceil(count / 12)) {
      let at = 0;
      const outcome = judgeWatches(without(healthy, kind, () => at++ === index)).outcome;
      expect(["broken", "inconclusive"]).toContain(outcome);
    }
  });

  test("a write loses its reply", () => {
    const writes = entriesOf(healthy, "operation").filter(
      (operation) => operation.op !== "get" && operation.outcome === "acknowledged",
    );
    for (const write of writes.filter((_write, index) => index % 25 === 0)) {
      const ledger = mapEntries(healthy, "operation", (operation) =>
        operation.id === write.id
          ? { ...operation, outcome: "unknown", revision: null, reason: "deadline" }
          : operation,
      );
      expect(judgeWatches(ledger).outcome).not.toBe("failed");
    }
  });
});

test("is skipped with the reason when the store has no watches", () => {
  const none = without(healthy, ["watch-open", "watch-events", "watch-end", "watcher-stopped"]);
  const reason = "the system under recovery has no watches";
  const finding = judgeWatches(withEntries(none, [{ kind: "no-watches", atMs: AT.workload, reason }]));
  expect(finding).toMatchObject({ outcome: "skipped", summary: `There are no watches: ${reason}.` });
});

function withoutWatcher(watcher: string, ledger = healthy): Ledger {
  const kinds = ["watch-open", "watch-events", "watch-end", "watcher-stopped"] as const;
  return without(ledger, kinds, (entry) => entry.watcher === watcher);
}

test("expects no events from a watch that opened just before the end", () => {
  // Simulates a run that ends while a newly joined member is still delivering the events that its watcher missed.
  const late = mapEntries(
    afterReopening(() => false),
    "watch-open",
    (open) => {
      const end = entriesOf(healthy, "watch-end").findLast((entry) => entry.watcher === open.watcher);
      return open === reopenedN2 && end !== undefined ? { ...open, atMs: end.atMs - 400 } : open;
    },
  );

  expect(judgeWatches(late).outcome).not.toBe("failed");
});

/** The healthy ledger, except that n1's watch misses one event. The watcher's own count is adjusted to match. */
const missingOneEvent = mapEntries(
  mapEntries(healthy, "watch-events", (batch, index) =>
    index === 20 ? { ...batch, events: batch.events.slice(1) } : batch,
  ),
  "watcher-stopped",
  (entry) =>
    entry.watcher === entriesOf(healthy, "watch-events")[20]?.watcher ? { ...entry, events: entry.events - 1 } : entry,
);

registerPlantedBugTests([
  ["watches-complete", "a change is left out", missingOneEvent, "failed", /has a gap: 1 acknowledged/],
  [
    "watches-complete",
    "an entry of a watcher is missing",
    without(healthy, "watch-events", (batch) => batch === entriesOf(healthy, "watch-events")[20]),
    "broken",
    /it saw \d+ events, and \d+ are recorded/,
  ],
]);
