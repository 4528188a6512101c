import type { Command } from "commander";
import { badInput } from "../../core/index.ts";
import type { CommandContext } from "../command.ts";

interface CaptureFlags {
  readonly site: string;
  readonly print?: boolean;
}

export function addCaptureCommand(program: Command, { exitWith, terminal }: CommandContext): void {
  program
    .command("capture")
    .summary("write a site from your etcd or kubeadm machines")
    .description(
      "Runs a script that only reads on each host, through your ssh, as root or with sudo. Writes the hosts' names, versions, units and settings, without credentials. Keeps what you have added by hand. Exits with 3 if the site cannot be drilled yet.",
    )
    .argument("[hosts...]", "each machine of the cluster, as HOST or USER@HOST")
    .option("--site <folder>", "the site's folder", "site")
    .option("--print", "print the script, and run nothing")
    .action(async (hosts: readonly string[], { print = false, site }: CaptureFlags) => {
      if (print) {
        const { captureScript } = await import("../../site/index.ts");
        terminal.stdout.write(captureScript());
        return;
      }

      if (hosts.length === 0) throw badInput("Name the hosts to capture, as you would for ssh.");
      const { capture } = await import("../../init/capture.ts");
      exitWith(await capture(hosts, site, terminal));
    });
}
