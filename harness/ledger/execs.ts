import type { EntryOf, LedgerEntry } from "./entries.ts";
import { entriesOf, type Ledger } from "./reader.ts";

/** Merges each `exec` entry into the start of its process, which then has the program's command instead of its wrapper's. */
export function withExecsInStarts(ledger: Ledger): Ledger {
  if (entriesOf(ledger, "exec").length === 0) return ledger;

  const lastExecs = new Map<string, EntryOf<"exec">>();
  const entries: LedgerEntry[] = [];

  for (const entry of ledger.entries.toReversed()) {
    if (entry.kind === "exec") {
      if (!lastExecs.has(keyOf(entry))) lastExecs.set(keyOf(entry), entry);
    } else if (entry.kind === "process" && entry.event === "started") {
      entries.push(withCommandOf(entry, lastExecs.get(keyOf(entry))));
      lastExecs.delete(keyOf(entry));
    } else {
      entries.push(entry);
    }
  }
  return { ...ledger, entries: entries.reverse() };
}

function keyOf({ node, pid, process }: EntryOf<"exec" | "process">): string {
  return `${node}/${process}/${pid}`;
}

function withCommandOf(start: EntryOf<"process">, exec: EntryOf<"exec"> | undefined): EntryOf<"process"> {
  if (exec === undefined) return start;

  const { command, configuration, variables } = exec;
  const { configuration: _ofWrapper, ...fields } = start;
  return { ...fields, command, variables, ...(configuration !== undefined && { configuration }) };
}
