import { Option, type Command } from "commander";
import { exitCodeOf, plural, printableLines } from "../../core/index.ts";
import { writeText } from "../../runner/terminal/index.ts";
import type { CommandContext } from "../command.ts";
import { parseDuration } from "../options.ts";

interface HistoryFlags {
  readonly out: string;
  readonly format: "markdown" | "text";
  readonly maxAge?: number;
}

export function addHistoryCommand(program: Command, { exitWith, terminal }: CommandContext): void {
  program
    .command("history")
    .summary("show whether you are ready for each disaster, and the trends")
    .description(
      "Appends new runs to drill-history/ and prints each drill's state, what is not drilled, and the trends. Writes history.html, and metrics.prom for Prometheus.",
    )
    .option(
      "--out <dir>",
      "directory that contains the runs; history.html and metrics.prom are written here",
      "reports",
    )
    .option("--max-age <duration>", "a drill whose last run is older is stale, e.g. 8d (default: 36h)", parseDuration)
    .addOption(new Option("--format <format>", "how to print it").choices(["text", "markdown"]).default("text"))
    .action(async ({ format, maxAge: maxAgeMs, out }: HistoryFlags) => {
      const { updateHistory } = await import("../../runner/results/history.ts");
      const { renderAnswerMarkdown, renderAnswerText } = await import("../../analysis/history/index.ts");
      const { cwd, stderr, stdout } = terminal;
      const note = (text: string): void => void stderr.write(`${printableLines(text)}\n`);
      const { addedCount, answer, hasUnreadableRun, totalCount } = await updateHistory({ out, cwd, maxAgeMs, note });

      const render = format === "markdown" ? renderAnswerMarkdown : renderAnswerText;
      await writeText(stdout, printableLines(render(answer)));
      const added = addedCount === 0 ? "Found no new runs." : `Added ${plural(addedCount, "new run")}.`;
      note(`${added} The history has ${plural(totalCount, "run")}. Wrote history.html and metrics.prom to ${out}.`);
      if (hasUnreadableRun) exitWith(exitCodeOf("broken"));
    });
}
