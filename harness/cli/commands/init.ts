import { Option, type Command } from "commander";
import type { CommandContext } from "../command.ts";
import type { InitFlags } from "../init/init.ts";
import { DEFAULT_OUT, integerParser, parseSize, parseSnapFile } from "../options.ts";
import { run } from "./run.ts";

export function addInitCommand(program: Command, { exitWith, overrides, terminal }: CommandContext): void {
  program
    .command("init")
    .summary("create a drill for your runbook, or an example drill")
    .description(
      "Creates drillbook.config.json and a drill, without overwriting existing files. It asks for the sections to drill, and your platform, machines, disaster, number of members, backup, RTO and RPO, and the drill's name. For a Markdown runbook, it then opens the plan in your editor until no question is left, shows the result, and offers to run the drill with --debug. Run it again to continue, or to change the plan. In a non-interactive shell, pass at least --platform, --fault and --backup. If a required flag is missing, init lists the choices and exits with code 3 without writing anything.",
    )
    .argument(
      "[runbook]",
      "your Markdown runbook, shell script, Ansible playbook or .ts file; use FILE#heading to drill one section of a Markdown file",
    )
    .option(
      "--section <heading>",
      "a section of a Markdown runbook to drill, or top for the whole page; repeat it for several",
      (heading: string, earlier: readonly string[] | undefined) => [...(earlier ?? []), heading],
    )
    .option(
      "--name <name>",
      "the drill's name, such as quorum-loss (default: a free name, from the runbook's file name)",
    )
    .option("--platform <name>", "the type of cluster, such as etcd (under systemd) or kind (Kubernetes with kubeadm)")
    .option(
      "--site <folder>",
      "the directory of your site, or `defaults` for Drillbook's default machines; etcd and kind only (default: ./site, if it exists)",
    )
    .option(
      "--install <file>",
      "your playbook or script that installs etcd; writes a site whose machines it builds (needs Docker)",
    )
    .option("--inventory <file>", "with --install: the playbook's inventory (default: the one beside the playbook)")
    .option(
      "--hosts <list>",
      "with --install: the hosts, such as kv-1=192.0.2.21,kv-2=192.0.2.22 (default: those of the inventory)",
    )
    .option(
      "--cluster-version <version>",
      "the etcd version, or the Kubernetes version on kind (default: the version that `capture` found)",
    )
    .option(
      "--with <name=file>",
      "on microk8s: run the real snap instead of the model, with snap=FILE and base=FILE from `snap download` (experimental)",
      parseSnapFile,
    )
    .option(
      "--fault <name>",
      "the disaster, such as quorum-loss or all-data-lost; without a runbook, init asks for one, or starts one in runbooks/",
    )
    .option(
      "--application <yes|no>",
      "whether the drill also checks an application's data; kind only (default: no, unless the disaster needs one)",
    )
    .option(
      "--backup <what>",
      "how to take the backup: none, snapshot (Drillbook takes one), the line number of the runbook's backup command, the path of your backup script, NAME.service, or NAMESPACE/cronjob/NAME",
    )
    .option(
      "--backup-hosts <hosts>",
      "the hosts on which your backup job leaves its snapshot, or on which its unit runs, separated by commas",
    )
    .option("--backup-path <path>", "with --backup snapshot: the path at which your backup job leaves its file")
    .option(
      "--members <count>",
      "the number of members on etcd (1, 3, 5 or 7; default: 3), or of control plane nodes on kind and microk8s (1 or 3)",
    )
    .option("--rto <duration>", "how long the recovery may take (default: 2m on etcd, otherwise 5m)")
    .option(
      "--rpo <duration>",
      "how much data loss you accept, as a period before the disaster (default: 1h with a backup, otherwise usually 0s)",
    )
    .addOption(
      new Option(
        "--ci <system>",
        "also write a nightly job for your drills; for github and gitlab, also one for pull requests",
      ).choices(["github", "gitlab", "kubernetes"]),
    )
    .option(
      "--shards <n>",
      "with --ci: how many jobs or pods share the drills (default: one per drill, up to 4)",
      integerParser("a number of shards", 1, 9999),
    )
    .addOption(
      new Option("--size <gigabytes>", "with --ci: the nightly drills start with this much generated data, e.g. 0.5")
        .argParser(parseSize)
        .conflicts("data"),
    )
    .option("--data <file>", "with --ci: the nightly drills start from the etcd backup at this path on the runner")
    .action(async (runbook: string | undefined, flags: InitFlags) => {
      const { init } = await import("../init/init.ts");
      const runDrill = async (name: string): Promise<number> =>
        (await run([name], { out: DEFAULT_OUT, debug: true, ...overrides }, terminal)).exitCode;

      exitWith(await init(runbook, flags, terminal, runDrill));
    });
}
