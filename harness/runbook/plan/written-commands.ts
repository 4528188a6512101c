/** The one list of a runbook's commands that `read`, the verdict and the reports count. */
import type { PlannedCommand } from "./planned-command.ts";

/** A command as the runbook has it, however often and on however many machines it runs. */
export interface WrittenCommand extends Pick<PlannedCommand, "how" | "line"> {
  /** What the plan makes of it: one command, and one more for each `repeat`. */
  readonly planned: readonly PlannedCommand[];
}

/** Leaves out what the plan adds, such as Drillbook's snapshot. A step in prose counts as one command. */
export function writtenCommandsOf(plannedCommands: readonly PlannedCommand[]): readonly WrittenCommand[] {
  const commands: WrittenCommand[] = [];

  for (const [written, planned] of Map.groupBy(plannedCommands, (command) => command.written)) {
    const first = planned.find(({ how }) => how === "replaced") ?? planned[0];
    if (written === undefined || first === undefined) continue;

    commands.push(...written.lines.map((line) => ({ line, how: first.how, planned })));
  }
  return commands;
}
