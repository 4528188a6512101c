import { Option, type Command } from "commander";
import type { CompareOptions } from "../../runner/series/compare.ts";
import { TerminalReporter } from "../../runner/terminal/index.ts";
import type { CommandContext } from "../command.ts";
import { confirmAt } from "../confirm.ts";
import { watchInterrupts } from "../interrupts.ts";
import { addRunOptions, jobsOption } from "../options.ts";

interface CompareFlags extends CompareOptions {
  readonly failOn?: "worse";
}

export function addCompareCommand(program: Command, { exitWith, overrides, terminal }: CommandContext): void {
  addRunOptions(program.command("compare"))
    .summary("check whether a change breaks a recovery")
    .description(
      "Runs a drill on the old and the new version of your repository, to check that the runbook still works. Both runs get the same workload and the same fault. Prints the result to stdout as a Markdown comment for your pull request.",
    )
    .argument(
      "[drill]",
      "the drill to run (default: the drill that uses --runbook, or else every drill that the change may affect)",
    )
    .option(
      "--runbook <file>",
      "the runbook, script or playbook to compare, or its NAME.plan.yaml (default: the drill's runbook)",
    )
    .requiredOption("--base <ref>", "git ref of the old version")
    .option("--head <ref>", "git ref of the new version (default: the working tree)")
    .addOption(
      new Option(
        "--each-member [drills]",
        'for a fault with targets: "one", run the new version once for each member. With without-docker, drills that need Docker still try only one',
      ).choices(["without-docker"]),
    )
    .option(
      "--accept-weakened",
      "accept the changes to the drills themselves, such as a new mayFail, an edited site or a removed drill. A failure is never accepted",
    )
    .addOption(
      new Option(
        "--fail-on <verdict>",
        "exit with code 1 if the new version is worse, or 4 if the result is inconclusive, both versions fail, or a change to a drill needs consent",
      ).choices(["worse"]),
    )
    .addOption(jobsOption())
    .action(async (drill: string | undefined, { failOn, ...flags }: CompareFlags) => {
      const { compareAffectedDrills, compareOneDrill } = await import("../compare.ts");
      const { exitCodeOfComparison } = await import("../../analysis/compare/index.ts");
      using interrupts = watchInterrupts();
      const reporters = [new TerminalReporter(terminal, { output: terminal.stderr })];
      const caller = { cwd: terminal.cwd, reporters, interrupts, confirm: confirmAt(terminal) };

      const options = { ...flags, ...overrides };
      const { comment, ...drills } =
        drill === undefined && options.runbook === undefined
          ? await compareAffectedDrills(options, { caller, terminal })
          : await compareOneDrill(drill, options, { caller, terminal });

      terminal.stdout.write(comment);
      exitWith(exitCodeOfComparison(drills, { ...flags, failOn, isInterrupted: interrupts.graceful.aborted }));
    });
}
