/** Tells the starts and stops that the site's own automation has asked for from those of the runbook. */
import { entriesOf, type Ledger, type ProcessEntry } from "../../ledger/index.ts";
import { timerThatStarted } from "./timer-changes.ts";

/** The timer or the service of the site that has caused this event, such as `watchdog.service`. */
export function watchdogBehind(ledger: Ledger, entry: ProcessEntry): string | undefined {
  return timerThatStarted(ledger, entry) ?? serviceThatRequested(ledger, entry);
}

/** A service that a step has started acts for the runbook. */
function serviceThatRequested(ledger: Ledger, { actor, atMs, node, requestedBy }: ProcessEntry): string | undefined {
  if (requestedBy === undefined || actor !== "runbook") return undefined;

  const recovery = entriesOf(ledger, "runbook").find(({ event, part }) => part === "recovery" && event === "started");
  const lastStart = [...entriesOf(ledger, "process"), ...(ledger.otherServices ?? [])]
    .filter((entry) => entry.event === "started" && entry.node === node && entry.process === requestedBy)
    .findLast((entry) => (entry.startedAtMs ?? entry.atMs) <= atMs);
  if (lastStart === undefined) return undefined;

  const isStartedByStep = lastStart.actor === "runbook" && lastStart.atMs >= (recovery?.atMs ?? Infinity);
  return isStartedByStep ? undefined : `${requestedBy}.service`;
}
