import type { Command } from "commander";
import { Progress, progressModeOf } from "../../terminal/index.ts";
import type { CommandContext } from "../command.ts";
import { watchInterrupts } from "../interrupts.ts";

export function addInstallCommand(program: Command, { terminal }: CommandContext): void {
  program
    .command("install")
    .summary("download or build programs and images ahead of a run")
    .description(
      "Puts programs into the cache, e.g. for an image or a computer that will be offline. `run` does this by itself.\n\n" +
        "Where no registry answers, `install images` builds the drills' container images from Debian's packages; it needs root, Docker and an apt mirror. " +
        "`install kind-images` also builds kind's; it needs Go, and takes 10 to 20 minutes once.",
    )
    .argument("<name...>", "e.g. etcd, etcd@3.5.21, dqlite, k6, kind, kubectl, images, kind-images")
    .action(async (names: string[]) => {
      const { install } = await import("../../runner/install.ts");
      const { environment, stdout } = terminal;

      using interrupts = watchInterrupts();
      using progress = new Progress(stdout, { mode: progressModeOf(stdout, environment) });
      await install(names, { progress: progress.note, status: progress.status, signal: interrupts.graceful });
    });
}
