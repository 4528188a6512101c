/** Tells the starts that a step caused from those that systemd made because of `Restart=`. */
import { entriesOf, type EntryOf, type Ledger } from "../../ledger/index.ts";
import type { MemberState } from "./recorded-run.ts";

/** The kernel keeps the start of a process in ticks of 10 ms. */
const TICK_MS = 10;

/** Whether systemd restarted the member by itself. False if the ledger does not tell. */
export function isAutomaticStart(ledger: Ledger, start: MemberState): boolean {
  const isService = start.settingFiles.some(({ path }) => path.endsWith(".service"));
  const [event] = startEventsOf(ledger, start);
  if (!isService || event === undefined) return false;

  // A process that exits at once has no event, so this one may be of the next start.
  const isSameProcess = (event.startedAtMs ?? start.startedAtMs) <= start.startedAtMs + TICK_MS;
  return isSameProcess && event.actor === null;
}

/** The start itself, and each later one by a step that has no entry of its own because it found the same state. */
export function withRepeatsBySteps(ledger: Ledger, start: MemberState): readonly MemberState[] {
  const repeats = startEventsOf(ledger, start)
    .slice(1)
    .filter(({ actor }) => actor === "runbook");
  return [start, ...repeats.map((event) => ({ ...start, startedAtMs: startTimeOf(event) }))];
}

/** When the process started or, if the entry does not say, when the entry was recorded. */
export function startTimeOf({ atMs, startedAtMs }: EntryOf<"process">): number {
  return startedAtMs ?? atMs;
}

/** The starts of the member's process from this state until its next one. */
function startEventsOf(ledger: Ledger, { node, process, startedAtMs }: MemberState): readonly EntryOf<"process">[] {
  const next = entriesOf(ledger, "member-state").find(
    (state) => state.node === node && state.startedAtMs > startedAtMs,
  );
  const fromMs = startedAtMs - TICK_MS;
  const untilMs = (next?.startedAtMs ?? Infinity) - TICK_MS;

  return entriesOf(ledger, "process")
    .filter((entry) => entry.node === node && entry.process === process && entry.event === "started")
    .filter((entry) => fromMs <= startTimeOf(entry) && startTimeOf(entry) < untilMs);
}
