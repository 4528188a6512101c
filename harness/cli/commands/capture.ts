import type { Command } from "commander";
import { badInput } from "../../core/index.ts";
import type { CommandContext } from "../command.ts";

interface CaptureFlags {
  readonly site: string;
  readonly runbook?: string;
  readonly print?: boolean;
}

export function addCaptureCommand(program: Command, { exitWith, terminal }: CommandContext): void {
  program
    .command("capture")
    .summary("copy the configuration of your etcd or kubeadm hosts")
    .description(
      "Connects to each host over SSH, and runs a read-only script as root or with sudo. Saves the host names, versions, systemd units and settings in a directory called the site, which drills use to build test machines like yours. Credentials, and the arguments of programs other than etcd, stay on the hosts. Anything that you added to the site by hand is kept. Exits with code 3 if you need to edit the site before a drill can use it.",
    )
    .argument("[hosts...]", "each machine of the cluster, as HOST or USER@HOST")
    .option("--site <folder>", "directory to write the site to", "site")
    .option("--runbook <file>", "also look for the programs, units, users and paths that this runbook needs")
    .option("--print", "print the script without running it")
    .action(async (hosts: readonly string[], { print = false, runbook, site }: CaptureFlags) => {
      if (print) {
        const { captureScript } = await import("../../sandbox/site/index.ts");
        const { readNeeds } = await import("../init/runbook-needs/read-needs.ts");
        const needs = runbook === undefined ? undefined : readNeeds(runbook, terminal.cwd);
        terminal.stdout.write(captureScript(needs?.dependencies));
        return;
      }

      if (hosts.length === 0) throw badInput("Name the hosts to capture, as you would for ssh.");
      const { capture } = await import("../init/capture.ts");
      exitWith(await capture(hosts, site, terminal, runbook));
    });
}
