/** Tells which sections of a runbook a plan runs. */
import { withPossibleCommands } from "../markdown/blocks.ts";
import { groupBySection, type Section } from "../markdown/sections.ts";
import type { RunbookSource } from "./plan-file.ts";
import { buildPlan } from "./plan.ts";
import { pageOf } from "./skipped-text.ts";

/** A section that has commands of its own. Those below a subheading belong to that subheading's section. */
export interface SectionCoverage extends Section {
  /** Whether the plan runs at least one step of the section, before or after the fault. */
  readonly isRun: boolean;
}

/**
 * Lists the sections that have commands, in the page's order. Commands above the first heading form a section
 * with the anchor `top` and no headings. A runbook without a plan runs none of its sections.
 */
export function sectionCoverage(source: RunbookSource): readonly SectionCoverage[] {
  const running = buildPlan(source).plannedCommands.filter(({ how }) => how !== "skipped");
  const runningLines = new Set(running.map(({ block }) => block));

  return [...groupBySection(pageOf(source).map(withPossibleCommands))]
    .filter(([, blocks]) => blocks.some(({ commands }) => commands.length > 0))
    .map(([section, blocks]) => ({ ...section, isRun: blocks.some(({ line }) => runningLines.has(line)) }));
}
