import { ShellCompDirective, type ArgumentHandler } from "@bomb.sh/tab";
import addCompletion from "@bomb.sh/tab/commander";
import type { Command } from "commander";
import type { CommandContext } from "../command.ts";

const DESCRIPTION =
  "Prints a script that completes commands, options and drill names. Put node_modules/.bin on your PATH, and run: source <(drillbook complete bash)";

/** Adds `complete`. It must be added last, because the library reads the other commands only once. */
export function addCompleteCommand(program: Command, { overrides, terminal }: CommandContext): void {
  const completion = addCompletion(program);

  // The library always turns off the completion of file names, but most of our arguments are paths.
  Object.defineProperty(completion, "directive", {
    get: () => ShellCompDirective.ShellCompDirectiveDefault,
    set: () => {},
  });

  const command = program.commands.find((candidate) => candidate.name() === "complete");
  command?.summary("print a script for shell completion").description(DESCRIPTION);

  command?.hook("preAction", async () => {
    const { availableDrills } = await import("../../runner/load/catalogue.ts");

    // This lists only folders, so pressing Tab never runs the code of a drill.
    const suggestDrills: ArgumentHandler = (suggest) => {
      for (const { id } of availableDrills(terminal.cwd, overrides.scenariosDir)) suggest(id, "");
    };

    for (const { arguments: positionals } of completion.commands.values()) {
      const drillArgument = positionals.get("drill");
      if (drillArgument !== undefined) drillArgument.handler = suggestDrills;
    }
  });

  // Unlike zsh and fish, Bash falls back to file names only if it is told to.
  command?.hook("postAction", ({ args }) => {
    if (args[0] === "bash") terminal.stdout.write("compopt -o default drillbook\n");
  });
}
