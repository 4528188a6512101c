import { Option, type Command } from "commander";
import type { CommandContext } from "../command.ts";
import type { InitFlags } from "../../init/init.ts";

export function addInitCommand(program: Command, { exitWith, terminal }: CommandContext): void {
  program
    .command("init")
    .summary("create a drill for your runbook, or an example drill")
    .description(
      "Creates drillbook.config.json and a drill. Asks for the platform, your machines, the disaster, the backup, and your RTO and RPO. Without a terminal, it needs --fault and --backup: if an answer is missing, it lists the choices, writes nothing and exits with 3. Overwrites nothing.",
    )
    .argument(
      "[runbook]",
      "your runbook, script, playbook or .ts file; for Markdown, a draft NAME.plan.yaml is written beside it, and FILE#heading drafts only that section",
    )
    .option("--platform <name>", "how the cluster is set up, such as etcd or kind")
    .option(
      "--site <folder>",
      "for etcd and kind: your machines, as capture writes them, or defaults (default: ./site, if it exists)",
    )
    .option("--cluster-version <version>", "the version of etcd or, for kind, of Kubernetes (default: the site's)")
    .option("--fault <name>", "the disaster, such as quorum-loss or all-data-lost")
    .option(
      "--backup <what>",
      "what runs before the disaster: none, snapshot, the runbook's line that takes the backup, or your backup script",
    )
    .option("--control-planes <count>", "for kind: 1 or 3")
    .option("--rto <duration>", "how long the recovery may take (default: 2m on etcd, otherwise 5m)")
    .option("--rpo <duration>", "how far back writes may be lost (default: 1h with a backup, otherwise usually 0s)")
    .addOption(
      new Option(
        "--ci <system>",
        "also write a nightly job for your drills; for github, also one for pull requests",
      ).choices(["github", "gitlab", "kubernetes"]),
    )
    .action(async (runbook: string | undefined, flags: InitFlags) => {
      const { init } = await import("../../init/init.ts");
      exitWith(await init(runbook, flags, terminal));
    });
}
