/** The starts, stops and errors of the members, as reports show them. */
import { formatProbed } from "../../core/index.ts";
import type { DrillResult } from "../judge/index.ts";
import { hostName, type Ledger, type LedgerEntry } from "../../ledger/index.ts";
import { plainText } from "./plain-text.ts";

interface MemberEvent {
  readonly atMs: number;
  readonly node: string;
  readonly type: "start" | "stop" | "error";
  readonly text: string;
}

/** Converts a ledger entry into a member's start, stop or error event. Returns null for other entries. */
export function toMemberEvent(ledger: Ledger, entry: LedgerEntry): MemberEvent | null {
  if (entry.kind === "cluster-id-mismatch") {
    return {
      ...entry,
      type: "error",
      text: `${hostName(ledger, entry.node)} logged: cluster ID mismatch (its own is ${entry.clusterId})`,
    };
  }
  if (entry.kind !== "log-line" && entry.kind !== "process") return null;

  const event = (type: MemberEvent["type"], text: string): MemberEvent => ({
    ...entry,
    type,
    text: `${entry.process} on ${hostName(ledger, entry.node)} ${text}`,
  });
  if (entry.kind === "log-line") {
    return event("error", `exited: ${plainText(entry.line) || entry.line}`);
  }
  if (entry.event !== "exited") return entry.event === "started" ? event("start", "started") : null;
  if (entry.actor !== null) return event("stop", `was stopped by the ${entry.actor}`);

  const status = entry.signal ?? entry.exitCode;
  return status === null || status === 0 ? event("stop", "exited") : event("error", `exited with status ${status}`);
}

export function lastMemberErrors(ledger: Ledger, { timeline }: DrillResult): readonly string[] {
  const lastErrorByKindAndNode = new Map<string, MemberEvent>();
  const lastWriteMs = new Map<string, number>();
  let expectsErrors = false;
  for (const entry of ledger.entries) {
    // Ignore the phases in which errors are expected: teardown, and restarting a lost member on its pre-fault data.
    if (entry.kind === "phase") expectsErrors = entry.phase === "rejoin" || entry.phase === "teardown";
    const event = expectsErrors ? null : toMemberEvent(ledger, entry);

    // The key includes the entry's kind, so that an exit code does not replace the log line that explains the exit.
    if (event?.type === "error") lastErrorByKindAndNode.set(`${entry.kind} ${event.node}`, event);
    if (entry.kind === "service-probe" && entry.ok === true) lastWriteMs.set(entry.node, entry.sentAtMs);
  }

  const faultAtMs = timeline.injectedAtMs ?? 0;
  // An earlier error describes the fault, not the current state.
  const runbookStartMs = timeline.runbookStartedAtMs ?? 0;

  return [...lastErrorByKindAndNode.values()]
    .filter(({ atMs }) => atMs >= runbookStartMs)
    .filter(({ atMs, node }) => atMs >= (lastWriteMs.get(node) ?? 0))
    .toSorted((a, b) => a.atMs - b.atMs)
    .map(({ atMs, text }) => `${atMs < faultAtMs ? "" : "+"}${formatProbed(atMs - faultAtMs, "up")}  ${text}`);
}
