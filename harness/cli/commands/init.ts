import { Option, type Command } from "commander";
import type { CommandContext } from "../command.ts";
import type { InitFlags } from "../init.ts";

export function addInitCommand(program: Command, { exitWith, terminal }: CommandContext): void {
  program
    .command("init")
    .summary("create a drill for your runbook, or an example drill")
    .description(
      "Creates drillbook.config.json and a drill for the platform and the disaster that the runbook is about. In a terminal, asks what the runbook leaves open. Overwrites nothing.",
    )
    .argument(
      "[runbook]",
      "your runbook, script, playbook or .ts file; for Markdown, a draft NAME.plan.yaml is written beside it",
    )
    .option("--platform <name>", "etcd, kind, microk8s or rke (default: guessed from the runbook)")
    .option("--fault <name>", "restore, quorum-loss, one-member or full-quota (default: guessed from the runbook)")
    .addOption(
      new Option(
        "--ci <system>",
        "also write a nightly job for your drills; for github, also one for pull requests",
      ).choices(["github", "gitlab", "kubernetes"]),
    )
    .action(async (runbook: string | undefined, flags: InitFlags) => {
      const { init } = await import("../init.ts");
      exitWith(await init(runbook, flags, terminal));
    });
}
