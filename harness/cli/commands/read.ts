import { Option, type Command } from "commander";
import type { CommandContext } from "../command.ts";
import type { ReadArguments } from "../../read/command.ts";

const READ_EXIT_CODES_HELP = `
Exit codes:
  0    the runbook can run, and its plan is confirmed
  1    --fail-on found a mistake
  2    a file cannot be read, the plan has a mistake, or the platform cannot be drilled
  3    a question is open, or the runbook has text that nobody has confirmed`;

export function addReadCommand(program: Command, { exitWith, terminal }: CommandContext): void {
  program
    .command("read")
    .summary("show what a runbook would run, and find mistakes in it")
    .description(
      "Prints each block of a runbook with its hosts, the runbook's mistakes, and the questions that it leaves open, such as which machine runs a step or what a placeholder stands for. Needs no cluster.",
    )
    .argument("<runbook>", "a Markdown file or its NAME.plan.yaml, a script, a playbook, or a .ts file")
    .argument("[new]", "a newer version of the runbook; prints what changed")
    .option(
      "--drill <drill>",
      "check machines, paths, programs and services against this drill (default: your drill that follows it)",
    )
    .option("--write", "draft NAME.plan.yaml, or add what it lacks", false)
    .option("--accept", "confirm the plan for the runbook's text as it stands", false)
    .option("--base <ref>", "print the commands and paragraphs that changed since this git revision")
    .addOption(
      new Option("--format <format>", "output format; github is annotations for GitHub Actions")
        .choices(["text", "json", "sarif", "github"])
        .default("text"),
    )
    .addOption(
      new Option("--fail-on <level>", "exit with 1 on a mistake of this level or worse").choices(["error", "note"]),
    )
    .addHelpText("after", READ_EXIT_CODES_HELP)
    .action(async (firstFile: string, secondFile: string | undefined, flags: Omit<ReadArguments, "file">) => {
      const files = secondFile === undefined ? { file: firstFile } : { old: firstFile, file: secondFile };
      const { read } = await import("../../read/read.ts");
      exitWith(await read({ ...flags, ...files }, terminal));
    });
}
