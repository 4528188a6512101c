/** Describes a drill and its plan as data, for the comparison of two versions. */
import type { DescribedEntry, DescribedVariant } from "../../analysis/compare/index.ts";
import { runSecrets } from "../../core/index.ts";
import type { Drill } from "../../drill/phases/index.ts";
import { blocksOf, buildPlan, type LocatedEntry, type RunbookSource } from "../../runbook/index.ts";
import type { Flattener } from "./flatten.ts";

/** @param source undefined unless the runbook is Markdown. */
export async function describeVariant(
  drill: Drill,
  source: RunbookSource | undefined,
  flattener: Flattener,
): Promise<DescribedVariant> {
  const { platform, ...options } = drill;
  const { code, expected, fault, objectives } = drill;
  const { before: _before, steps: _steps, promises = {}, ...plan } = source?.plan ?? {};

  // These promises replace the drill's own values.
  const { deletes = drill.mayDelete, rpo = objectives.rpo, rto = objectives.rto, ...otherPromises } = promises;

  const fields = await flattener.fieldsOf({
    ...options,
    cluster: platform,
    // `on` has fitted the fault to the platform, and leads to the call that made it.
    fault: fault.on ?? fault,
    // A function is the runbook itself, and the corrected runbook is a variant of its own.
    code: code?.run === undefined ? code : undefined,
    expected: { ...expected, corrected: undefined },
    objectives: { ...objectives, rto, rpo },
    mayDelete: deletes,
    ...withPrefix("plan.", plan),
    ...withPrefix("plan.promises.", otherPromises),
  });
  if (source === undefined) return { fields, entries: [], texts: [] };

  const blocks = blocksOf(source.text, source.file);
  const texts = blocks.flatMap((block) => [block, ...block.commands, ...block.comments]).map(({ text }) => text);
  return { fields, entries: await describeEntries(source, flattener), texts };
}

/** Leaves out empty records and lists, which mean nothing in a plan. */
function withPrefix(prefix: string, record: object): object {
  const entries = Object.entries(record).filter(
    ([, value]) => typeof value !== "object" || Object.keys(value).length > 0,
  );
  return Object.fromEntries(entries.map(([name, value]) => [prefix + name, value]));
}

async function describeEntries(source: RunbookSource, flattener: Flattener): Promise<readonly DescribedEntry[]> {
  const { entries, plannedCommands } = buildPlan(source);
  runSecrets.addFrom(source.text);

  async function describeEntry({ block, entry, parts, path }: LocatedEntry): Promise<DescribedEntry> {
    const { block: blockQuote, command, text, ...fields } = entry;
    const quote = blockQuote ?? command ?? text ?? "";
    const selectedCommand = plannedCommands.find(({ commandPath }) => commandPath === path)?.written;

    return {
      list: String(path[0]),
      kind: (["block", "command", "text"] as const).find((name) => name in entry) ?? "own",
      quote,
      selected: (block ?? selectedCommand)?.text ?? quote,
      fields: await flattener.fieldsOf(fields),
      parts: await Array.fromAsync(parts, describeEntry),
    };
  }

  return Array.fromAsync(entries, describeEntry);
}
