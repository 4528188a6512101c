/** Lists the commands that a plan skips, replaces, reorders or allows to fail. `compare` reports each new one. */
import type { Waiver } from "../../ledger/index.ts";
import type { RunbookSource } from "./plan-file.ts";
import type { PlannedCommand } from "./planned-command.ts";
import { skippedBlocks } from "./skipped-text.ts";
import { isPlaceholder } from "./values.ts";

export function waiversOfSkippedSections(source: RunbookSource): readonly Waiver[] {
  return skippedBlocks(source)
    .flatMap(({ commands }) => commands)
    .map((command) => ({ how: "skipped", command: command.text }));
}

export function waiversOfCommand(
  planned: PlannedCommand,
  source: RunbookSource,
  isInVariant: boolean,
): readonly Waiver[] {
  const { command, entry, how, quote = "" } = planned;
  if (how === "skipped") return [{ how, command: quote }];
  if (!isInVariant) return [{ how: "other-variant", command }];

  const waivers: Waiver[] = [];
  if (isReplacedByPlan(planned, source)) waivers.push({ how: "replaced", command });
  if (entry.mayFail === true) waivers.push({ how: "may-fail", command });
  if (entry.expect === "failure") waivers.push({ how: "must-fail", command });
  if (entry.retry !== undefined) waivers.push({ how: "retried", command });
  if (entry.reason !== undefined) waivers.push({ how: "reordered", command: `${command} (${entry.reason})` });
  return waivers;
}

/** False for Drillbook's own adaptations, such as the removal of `-t`. */
function isReplacedByPlan(
  { entry, how, quote = "", replacesOnlyNames }: PlannedCommand,
  { plan }: RunbookSource,
): boolean {
  // Otherwise every later edit of a command with that name would need consent.
  if (replacesOnlyNames) return false;

  const isPlansCommand = (entry.run ?? entry.snapshot) !== undefined;
  const isChangedByValue = Object.hasOwn({ ...plan.values, ...entry.with }, quote);
  return how === "replaced" && (isPlansCommand || isChangedByValue);
}

/** An operator fills in a placeholder, too. But replacing literal text can hide a typo or a hard-coded host. */
export function waiversOfSubstitutions({ plan, text }: RunbookSource): readonly Waiver[] {
  const entries = [...(plan.before ?? []), ...(plan.steps ?? [])];
  const values = [plan.values, ...entries.map((entry) => entry.with)].flatMap((record) => Object.entries(record ?? {}));
  const literalValues = values.filter(([key]) => !isPlaceholder(key, text));
  const substitutions = [...literalValues, ...Object.entries(plan.machines ?? {})];

  return substitutions.map(([key, value]) => ({ how: "substituted", command: `"${key}" with "${value}"` }));
}
