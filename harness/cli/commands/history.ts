import type { Command } from "commander";
import { exitCodeOf, plural, printableLines } from "../../core/index.ts";
import { writeText } from "../../runner/terminal/index.ts";
import type { CommandContext } from "../command.ts";

export function addHistoryCommand(program: Command, { exitWith, terminal }: CommandContext): void {
  program
    .command("history")
    .summary("show trends in failures, recovery times and flakiness")
    .description(
      "Appends new runs to drill-history/ and prints each drill's trend. Writes history.html, and metrics.prom for Prometheus.",
    )
    .option(
      "--out <dir>",
      "directory that contains the runs; history.html and metrics.prom are written here",
      "reports",
    )
    .action(async ({ out }: { out: string }) => {
      const { updateHistory } = await import("../../runner/results/history.ts");
      const { cwd, stderr, stdout } = terminal;
      const note = (text: string): void => void stderr.write(`${printableLines(text)}\n`);
      const { addedCount, hasUnreadableRun, totalCount, trends } = await updateHistory({ out, cwd, note });

      await writeText(stdout, printableLines(trends));
      const added = addedCount === 0 ? "Found no new runs." : `Added ${plural(addedCount, "new run")}.`;
      note(`${added} The history has ${plural(totalCount, "run")}. Wrote history.html and metrics.prom to ${out}.`);
      if (hasUnreadableRun) exitWith(exitCodeOf("broken"));
    });
}
