/** The one list of a runbook's commands that `read`, the verdict and the reports count. */
import type { PlannedCommand } from "./planned-command.ts";

/** A command as the runbook has it, however often and on however many machines it runs. */
export interface WrittenCommand extends Pick<PlannedCommand, "how" | "line"> {
  /** What the plan makes of it: one command for each entry of its block. */
  readonly planned: readonly PlannedCommand[];
}

/** Leaves out what the plan adds, such as Drillbook's snapshot. A step in prose counts as one command. */
export function writtenCommandsOf(plannedCommands: readonly PlannedCommand[]): readonly WrittenCommand[] {
  const commands: WrittenCommand[] = [];

  for (const planned of Map.groupBy(plannedCommands, ({ written }) => JSON.stringify(written)).values()) {
    const running = planned.filter(({ how }) => how !== "skipped");
    const first = running.find(({ how }) => how === "replaced") ?? running[0] ?? planned[0];
    if (first?.written === undefined) continue;

    commands.push(...first.written.lines.map((line) => ({ line, how: first.how, planned })));
  }
  return commands;
}
