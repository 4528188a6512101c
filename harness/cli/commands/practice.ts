import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { pathForDisplay, printableLines, PROGRAM, shellJoin } from "../../core/index.ts";
import type { RunEnd } from "../../runner/reporter.ts";
import type { RunOptions } from "../../runner/options.ts";
import type { Terminal } from "../../runner/terminal/index.ts";
import type { CommandContext } from "../command.ts";
import { addRunOptions } from "../options.ts";
import { run } from "./run.ts";

export function addPracticeCommand(program: Command, { exitWith, overrides, terminal }: CommandContext): void {
  addRunOptions(program.command("practice"))
    .summary("recover a broken cluster by hand")
    .description(
      "Takes the drill's backup, breaks its cluster, and opens a shell in which you can recover it. " +
        "When you exit the shell, Drillbook checks the recovery and saves your commands as a draft runbook. " +
        "Even a successful recovery exits with code 4 (inconclusive), because no runbook was tested. Requires an interactive terminal.",
    )
    .argument("<drill>", "the drill's name, or the path of its drill.ts")
    .action(async (selector: string, flags: RunOptions) => {
      const suiteRun = await run([selector], { ...flags, ...overrides, practice: true }, terminal);

      for (const endedRun of suiteRun.summary.runs) await printDraft(selector, endedRun, terminal);
      exitWith(suiteRun.exitCode);
    });
}

async function printDraft(selector: string, { reportDir, result }: RunEnd, { cwd, stdout }: Terminal): Promise<void> {
  const { DRAFT_FILE } = await import("../../drill/debug/draft.ts");
  const path = join(reportDir, DRAFT_FILE);
  if (!existsSync(path)) return;

  // The draft names its machines, and the seed chooses those that the fault hits.
  const command = `${PROGRAM} run ${shellJoin([selector, "--seed", String(result.seed), "--runbook", pathForDisplay(path, cwd)])}`;
  stdout.write(
    `\nYour commands were saved as a draft runbook. Review it, then test it with:\n  ${printableLines(command)}\n`,
  );
}
