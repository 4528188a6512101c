import { statSync } from "node:fs";
import { resolve } from "node:path";
import type { Command } from "commander";
import { badInput, tryOr } from "../../core/index.ts";
import type { CommandContext } from "../command.ts";
import type { InspectFlags } from "../inspect-backup.ts";
import { addImageOptions, parseDuration, parseVersion } from "../options.ts";

const INSPECT_EXIT_CODES_HELP = `
Exit codes:
  0    no damage was found; among folders, the freshest was identified
  1    the backup is unusable or too old; or a folder is damaged or two conflict
  2    usage error, missing file, unusable folder, or an archive that you must unpack first
  3    permission denied, no room to unpack, or --restore cannot run here
  4    inconclusive: something could not be checked or determined`;

export function addInspectCommand(program: Command, { exitWith, terminal }: CommandContext): void {
  addImageOptions(program.command("inspect"))
    .summary("check a backup, or find the freshest data folder")
    .description(
      "Given a backup of etcd or of `microk8s dbctl`, looks for damage and says what it holds. With --max-age or --restore, a folder stands for its newest backup. Prints no name or value of a key.\n\n" +
        "Given data folders of dqlite (MicroK8s) or etcd, shows each one's last Raft log entry, any damage, and how many log entries you would lose at most if you recovered from that folder. " +
        "Stop the members first, or pass copies of the folders. Opens files for reading only, and takes no lock.",
    )
    .argument("<path...>", "a snapshot, also in gzip, zip or tar; or data folders (dqlite: the one with metadata1)")
    .option("--max-age <duration>", "fail if the backup is older, e.g. 26h", parseDuration)
    .option("--restore", "also restore the backup without a network; for Kubernetes, list it through an API server")
    .option("--encryption-config <file>", "with --restore: the API server's EncryptionConfiguration")
    .option("--show-data", "with --restore: print the errors of etcd and the API server, which may name keys")
    .option(
      "--with <program=version>",
      "the version that must start on it, e.g. etcd=3.5.21 (repeatable)",
      parseVersion,
    )
    .option("--json", "print one JSON object", false)
    .addHelpText("after", INSPECT_EXIT_CODES_HELP)
    .action(async (paths: string[], flags: InspectFlags) => {
      const file = paths.find((path) => tryOr(() => statSync(resolve(terminal.cwd, path)).isFile(), false));
      if (file !== undefined && paths.length > 1) {
        throw badInput(`${file} is a file. Name one backup, or data folders.`);
      }
      rejectConflictingFlags(paths, flags);

      // With a backup's flags, a missing file must not be taken for a missing folder.
      const isBackup = file !== undefined || flags.maxAge !== undefined || flags.restore === true;
      if (isBackup) {
        const { inspectBackup } = await import("../inspect-backup.ts");
        exitWith(await inspectBackup(paths[0] ?? "", flags, terminal));
      } else {
        const { inspect } = await import("../inspect.ts");
        exitWith(await inspect(paths, flags, terminal));
      }
    });
}

function rejectConflictingFlags(paths: readonly string[], flags: InspectFlags): void {
  if ((flags.encryptionConfig ?? flags.showData) !== undefined && flags.restore === undefined) {
    throw badInput("--encryption-config and --show-data need --restore.");
  }
  if (flags.restore === undefined && Object.keys(flags.with ?? {}).some((name) => name !== "etcd")) {
    throw badInput("Without --restore, --with takes only a version of etcd.");
  }
  if ((flags.maxAge ?? flags.restore) !== undefined && paths.length > 1) {
    throw badInput("--max-age and --restore take one backup, or one folder of backups.");
  }
}
