/** Separates the members' processes from those of other services on their machines, such as an exporter or a backup job. */
import { memoize } from "../core/index.ts";
import type { LedgerEntry, ProcessEntry } from "./entries.ts";
import { withExecsInStarts } from "./execs.ts";
import { entriesOf, type Ledger } from "./reader.ts";

/**
 * Moves the `process` entries of other services from `entries` to `otherServices`. The judge and the reports start with
 * this, so that no check can mistake such a service for a member.
 */
export const separateOtherServices = memoize((recorded: Ledger): Ledger => {
  // Only the program behind a wrapper shows whether a service is a member.
  const ledger = withExecsInStarts(recorded);
  const memberNames = memberProcessNamesOf(ledger);
  const isOfOtherService = (entry: LedgerEntry): entry is ProcessEntry =>
    entry.kind === "process" && !memberNames.has(entry.process);

  const otherServices = ledger.entries.filter(isOfOtherService);
  if (otherServices.length === 0 || memberNames.size === 0) return ledger;

  return { ...ledger, entries: ledger.entries.filter((entry) => !isOfOtherService(entry)), otherServices };
});

function memberProcessNamesOf(ledger: Ledger): ReadonlySet<string> {
  const { environment, spec, storeProgram } = ledger.header;

  // A runbook can start a member under another name, as with `systemd-run`. Without a list of the members' services,
  // every program that Drillbook supplied counts, so that an API server does.
  const programs = spec.memberServices === undefined ? environment.programs.map(({ name }) => name) : [storeProgram];
  const starts = entriesOf(ledger, "process").filter(({ command }) =>
    programs.includes(command?.[0]?.split("/").at(-1) ?? ""),
  );

  const entries = [...entriesOf(ledger, "member-state"), ...entriesOf(ledger, "log-scan"), ...starts];
  return new Set([...(spec.memberServices ?? []), ...entries.map(({ process }) => process)]);
}
