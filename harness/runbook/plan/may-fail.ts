/** Finds the entry by which a plan allows one command to fail. */
import { stringify } from "yaml";
import type { StepEntry } from "../../ledger/index.ts";
import { isDiagnosticCommand } from "../commands/diagnostic.ts";
import { entryAt, type Entry, type PlanPath, type RunbookSource } from "./plan-file.ts";
import { quoteOf } from "./quotes.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { pageOf } from "./skipped-text.ts";

/** An entry that holds for one command and no other. */
interface OwnEntry {
  readonly entry: Entry;
  /** Its path in the plan. If it is new, the path of the block's entry, after which it belongs. */
  readonly path: PlanPath;
  readonly isNew: boolean;
}

export function ownEntryOf(planned: PlannedCommand, source: RunbookSource): OwnEntry {
  const path = planned.commandPath ?? planned.path;
  const entry = entryAt(source.plan, path);

  const commands = pageOf(source).findLast(({ line }) => line === planned.block)?.commands ?? [];
  const command = commands.find(({ line }) => line === planned.line);
  const isShared = entry.block !== undefined && entry.run === undefined && commands.length > 1;
  if (!isShared || command === undefined) return { entry, path, isNew: false };

  return { entry: { command: quoteOf(command, commands) }, path, isNew: true };
}

/** The command's own entry with `mayFail`, as one line of YAML. Undefined if the plan has decided how it must end. */
export function mayFailEditFor(planned: PlannedCommand, source: RunbookSource): StepEntry["mayFailEdit"] {
  const { expect, mayFail, namesCluster, saveOutput } = planned.entry;
  const isOutputNeeded = namesCluster === true || saveOutput !== undefined;
  if (planned.part !== "recovery" || expect !== undefined || mayFail !== undefined || isOutputNeeded) return undefined;

  const { entry, isNew, path } = ownEntryOf(planned, source);
  const text = stringify({ ...entry, mayFail: true }, { collectionStyle: "flow", lineWidth: 0 });

  return {
    entry: text.trim().replaceAll(/\n\s*/g, " "),
    planLine: source.lineOf(path),
    isNew,
    isDiagnostic: isDiagnosticCommand({ text: planned.command }),
  };
}
