/** Finds out what the user's application has lost, and when it was back. This is Jepsen's set test, across a recovery. */
import type { DrillSpec, EntryOf, LedgerEntry, ProbeSchedule } from "../../ledger/index.ts";
import { declaredBackupSteps, inspectionMsSince } from "./backups.ts";

export const APPLICATION_WRITES: ProbeSchedule = { periodMs: 200, timeoutMs: 2000 };

/** A failed call is an outage if it lasts this long, or if another call of the same function fails within this time. */
export const OUTAGE_WINDOW_MS = 5000;

type Write = EntryOf<"application-write">;
type Read = EntryOf<"application-read">;

/** Names a read beside which nothing writes. */
export type ApplicationPass = NonNullable<Read["pass"]>;

/** What the application has been given. */
export interface ApplicationHistory {
  /** By the time at which they were sent. */
  readonly acknowledged: readonly Write[];
  /** How many ids it had before the first write. */
  readonly earlierCount: number;
  /** When the latest backup began. Infinity without one, so that every write must survive. */
  readonly backupAtMs: number;
  /** Infinity before the fault. */
  readonly faultAtMs: number;
  /** When the user last had the fault repeated, with `--debug`. */
  readonly repeatedAtMs: number | undefined;
  readonly inspections: readonly EntryOf<"inspection">[];
  readonly rpoMs: number;
}

/** What one read lacks. Writes that were not acknowledged when it began do not count. */
export interface ApplicationLoss {
  /** The writes from before the backup. */
  readonly required: readonly Write[];
  /** The writes that count against the RPO. */
  readonly later: readonly Write[];
  /** How many of the ids from before the first write. */
  readonly earlierCount: number;
  /** Whether the application has its data: only later writes are missing, within the RPO. */
  readonly isAllowed: boolean;
}

const HISTORY_KINDS = ["application-read", "application-write", "fault", "inspection", "resumed", "step"] as const;

/** Whether `applicationHistoryOf` reads this entry. It sees no others, so the live client needs to keep only these. */
export function isInApplicationHistory(entry: LedgerEntry): entry is EntryOf<(typeof HISTORY_KINDS)[number]> {
  return HISTORY_KINDS.some((kind) => kind === entry.kind);
}

/** Collects the facts by which both the live client and the judge decide whether a loss is allowed. */
export function applicationHistoryOf(
  allEntries: readonly LedgerEntry[],
  { objectives, recoveryPoint }: Pick<DrillSpec, "objectives" | "recoveryPoint">,
): ApplicationHistory {
  const entries = allEntries.filter(isInApplicationHistory);

  const writes = entries.filter((entry) => entry.kind === "application-write");
  const firstRead = entries.filter((entry) => entry.kind === "application-read").find(({ found }) => found !== null);
  const injection = entries.find((entry) => entry.kind === "fault" && entry.event === "injecting");
  const repetition = entries.findLast((entry) => entry.kind === "resumed" && entry.choice === "repeat-fault");

  // A dump may lie in a pod or a bucket, where no file shows which step took it.
  const steps = recoveryPoint.kind === "backup" ? entries.filter((entry) => entry.kind === "step") : [];
  const backupAtMs = Math.min(...declaredBackupSteps(steps).flatMap(({ startMs }) => startMs ?? []));

  return {
    acknowledged: writes.filter(({ outcome }) => outcome === "acknowledged").sort((a, b) => a.sentAtMs - b.sentAtMs),
    earlierCount: firstRead?.found?.earlierCount ?? 0,
    backupAtMs,
    faultAtMs: injection?.atMs ?? Infinity,
    inspections: entries.filter((entry) => entry.kind === "inspection"),
    repeatedAtMs: repetition?.atMs,
    // A repeated fault also destroys the writes of the earlier attempts, and of the pauses between them.
    rpoMs: repetition === undefined ? (objectives.rpoMs ?? Infinity) : Infinity,
  };
}

export function isBeforeReboot({ pass }: Read): boolean {
  return pass === undefined || pass === "after-convergence";
}

/** How many acknowledged writes are from before the backup. */
export function countRequiredWrites({ acknowledged, backupAtMs }: ApplicationHistory): number {
  return acknowledged.filter(({ atMs }) => atMs < backupAtMs).length;
}

export function hasWrite({ found }: Read, { number }: Write): boolean {
  return found?.writes.some(([first, last]) => first <= number && number <= last) === true;
}

/** Undefined if the read has failed. */
export function lossIn(read: Read, history: ApplicationHistory): ApplicationLoss | undefined {
  if (read.found === null) return undefined;

  const missing = history.acknowledged.filter((write) => write.atMs <= read.sentAtMs && !hasWrite(read, write));
  const required = missing.filter(({ atMs }) => atMs < history.backupAtMs);
  const later = missing.filter(({ atMs }) => atMs >= history.backupAtMs);
  const earlierCount = history.earlierCount - read.found.earlierCount;

  const isAllowed = required.length === 0 && earlierCount === 0 && lostSpanMs(later, history) <= history.rpoMs;
  return { required, later, earlierCount, isAllowed };
}

/** From the oldest of these lost writes to the fault or, if the restore has also discarded later ones, to the newest. */
export function lostSpanMs(lost: readonly Write[], { faultAtMs, inspections }: ApplicationHistory): number {
  const oldest = lost[0];
  const newest = lost.at(-1);
  if (oldest === undefined || newest === undefined) return 0;

  const spanMs = Math.max(newest.atMs, faultAtMs) - oldest.sentAtMs;
  return Math.round(spanMs - inspectionMsSince(oldest.sentAtMs, inspections));
}

/** When the application was back. */
export interface ApplicationReturn {
  /** When the last request was sent that was part of an outage, lacked data, or was discarded later. */
  readonly lowMs: number;
  /** From when on the application took writes and had its data. Null if it did not by the end of the wait. */
  readonly highMs: number | null;
  /** Until when both `write` and `readAll` were seen to work. -Infinity if `highMs` is null. */
  readonly workedUntilMs: number;
}

/** @param waitEntries those from the fault until the end of the wait for the recovery. */
export function applicationReturnOf(
  waitEntries: readonly LedgerEntry[],
  history: ApplicationHistory,
): ApplicationReturn {
  const writes = waitEntries.filter((entry) => entry.kind === "application-write");
  const reads = waitEntries.filter((entry) => entry.kind === "application-read");
  const lastAnswer = reads.findLast(({ found }) => found !== null);

  const failures = [
    ...findCallsInOutages(writes),
    ...findCallsInOutages(reads),
    ...reads.filter((read) => lossIn(read, history)?.isAllowed === false),
    // A write that is discarded shows that the restore was still to come.
    ...((lastAnswer && lossIn(lastAnswer, history)?.later) ?? []),
  ];
  const lowMs = lastSendTimeOf(failures);

  const hasWorkedSince = ({ error, sentAtMs }: Read | Write): boolean => error === null && sentAtMs > lowMs;
  const laterWrites = writes.filter(hasWorkedSince);
  const laterReads = reads.filter(hasWorkedSince);
  const workedUntilMs = Math.min(lastSendTimeOf(laterWrites), lastSendTimeOf(laterReads));

  const [firstWrite] = laterWrites;
  const [firstRead] = laterReads;
  if (firstWrite === undefined || firstRead === undefined) return { lowMs, highMs: null, workedUntilMs };

  const wasNeverDown = lowMs === -Infinity;
  const highMs = wasNeverDown ? history.faultAtMs : Math.max(firstWrite.atMs, firstRead.atMs);
  return { lowMs, highMs, workedUntilMs };
}

/** How long the application has worked since `startMs`, or since its last outage if that was later. */
export function heldForMs({ lowMs, workedUntilMs }: ApplicationReturn, startMs: number): number {
  return Math.max(0, workedUntilMs - Math.max(lowMs, startMs));
}

/** How many calls have failed since `startMs` without being part of an outage. */
export function countIsolatedFailures(waitEntries: readonly LedgerEntry[], startMs: number): number {
  const writes = waitEntries.filter((entry) => entry.kind === "application-write");
  const reads = waitEntries.filter((entry) => entry.kind === "application-read");
  const inOutages = new Set([...findCallsInOutages(writes), ...findCallsInOutages(reads)]);

  const failures = [...writes, ...reads].filter(({ error, sentAtMs }) => error !== null && sentAtMs >= startMs);
  return failures.filter((call) => !inOutages.has(call)).length;
}

/** The failed calls of one function, except for single ones, which a healthy application has too. */
function findCallsInOutages(calls: readonly (Read | Write)[]): readonly (Read | Write)[] {
  const failures = calls.filter(({ error }) => error !== null).toSorted((a, b) => a.sentAtMs - b.sentAtMs);

  return failures.filter(({ atMs, sentAtMs }, index) => {
    const sincePreviousMs = sentAtMs - (failures[index - 1]?.atMs ?? -Infinity);
    const untilNextMs = (failures[index + 1]?.sentAtMs ?? Infinity) - atMs;
    const durationMs = atMs - sentAtMs;

    return Math.min(sincePreviousMs, untilNextMs) < OUTAGE_WINDOW_MS || durationMs >= OUTAGE_WINDOW_MS;
  });
}

function lastSendTimeOf(calls: readonly (Read | Write)[]): number {
  return calls.reduce((latestMs, { sentAtMs }) => Math.max(latestMs, sentAtMs), -Infinity);
}
