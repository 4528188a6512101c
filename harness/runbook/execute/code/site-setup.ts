/** Prepares the workstation from the user's repository, and runs the site's `setup`. */
import { join, posix, relative } from "node:path";
import { commandFromFile, DrillError, messageOf, redact, shellQuote, type RunContext } from "../../../core/index.ts";
import { runOn, type MachineDriver } from "../../../sandbox/machine/index.ts";
import type { Site } from "../../../sandbox/site/index.ts";
import { variablesOf } from "../machine-shells.ts";
import type { Target } from "../execute-options.ts";
import type { Code, TrackedFiles } from "../../code/code.ts";
import { registerCopy } from "./copied-files.ts";
import { interpreterOf } from "../../code/outline.ts";
import { copyFolder, destinationOf, folderOf, moveFilesCommand, newTempFolder, pathOnMachine } from "./terminal.ts";
import { filterOf } from "../../code/tracked-files.ts";

const COMMAND_TIMEOUT_MS = 60_000;
const SETUP_TIMEOUT_MS = 600_000;
const MAX_OUTPUT_LINES = 10;

/** Copies the tracked files, and puts the run's key where the site's users have theirs. A link stays a link. */
export async function prepareWorkstation(
  workstation: MachineDriver,
  trackedFiles: TrackedFiles | undefined,
  site: Site | undefined,
  { signal }: RunContext,
): Promise<void> {
  if (trackedFiles === undefined) return;

  const { destination, paths, root } = trackedFiles;
  const isTracked = filterOf(paths.map((path) => join(root, path)));
  const filter = (path: string): boolean =>
    isTracked(path) && registerCopy(workstation, path, posix.join(destination, relative(root, path)));

  await workstation.disk.makeFolder(destination);
  await workstation.disk.copyIn(root, destination, { keepLinks: true, filter });

  // The schema allows no character that the shell would interpret, but for a leading `~`.
  for (const path of Object.values(site?.users ?? {}).flatMap(({ keys = [] }) => keys)) {
    const key = "/root/.ssh/id_ed25519";
    const command = `cd ${destination}; [ ${path} -ef ${key} ] || install -D -m 600 ${key} ${path}`;
    await runOn(workstation, command, { signal, timeoutMs: COMMAND_TIMEOUT_MS });
  }
}

/** Makes the workstation's copy a new git work tree, without the user's history, remotes or hooks. */
export async function initWorkTree(
  workstation: MachineDriver,
  { destination }: TrackedFiles,
  { signal }: RunContext,
): Promise<void> {
  const command = commandFromFile(new URL("init-work-tree.sh", import.meta.url), { args: [destination] });
  await runOn(workstation, command, { signal, timeoutMs: SETUP_TIMEOUT_MS });
}

/**
 * Runs a script or a playbook on the workstation, in a copy of its folder. It has no steps: it is no part of the runbook.
 * @throws DrillError `environment` if it fails.
 */
export async function runSetup(code: Code, cluster: Target["cluster"], run: RunContext): Promise<void> {
  const { workstation } = cluster;
  const tempFolder = newTempFolder();
  const inventory = `${tempFolder}/inventory`;
  const isNew = (path: string): boolean => registerCopy(workstation, path, destinationOf(code, path));
  await copyFolder(code, workstation, `${tempFolder}/files`, run, isNew);
  await workstation.disk.write(inventory, cluster.nodes.map(({ name }) => `${name}\n`).join(""));

  const variables = Object.entries(variablesOf({ bindings: [], cluster })).map((pair) => pair.join("="));
  const words = ["env", ...variables, ...programOf(code, inventory), pathOnMachine(code)];
  const output = `${tempFolder}/output`;
  const redirections = run.hidesOutput ? `>/dev/null 2>${output}` : `>${output} 2>&1`;
  const commands = [
    moveFilesCommand(tempFolder, folderOf(code)),
    `cd ${shellQuote(folderOf(code))}`,
    // Ansible refuses a pipe that does not block.
    `${words.map(shellQuote).join(" ")} ${redirections}`,
  ];

  await using attribution = new AsyncDisposableStack();
  for (const { machine } of cluster.nodes) attribution.use(machine.attributeShellsTo?.("harness"));

  try {
    const limits = { signal: run.signal, timeoutMs: SETUP_TIMEOUT_MS, isLogin: true };
    await runOn(workstation, ["# setup", ...commands].join("\n"), limits);
  } catch (cause) {
    run.signal.throwIfAborted();

    const reason = lastLinesOf(workstation, output) || messageOf(cause);
    throw new DrillError("environment", "setup", `the site's setup, ${code.file}, failed:\n${reason}`, { cause });
  }
}

function programOf(code: Code, inventory: string): readonly string[] {
  if (code.form === "script") {
    const { options, program } = interpreterOf(code);
    return [program, ...options];
  }

  return [
    // Without this, a play for an unknown group is skipped and the playbook ends green.
    "ANSIBLE_HOST_PATTERN_MISMATCH=error",
    "ANSIBLE_NOCOLOR=1",
    // An open connection would count as a process that was left running.
    "ANSIBLE_SSH_ARGS=-o ControlMaster=no",
    "ansible-playbook",
    `--inventory=${inventory}`,
    "--extra-vars=ansible_python_interpreter=/usr/bin/python3",
  ];
}

function lastLinesOf({ disk }: MachineDriver, path: string): string {
  const text = disk.exists(path) ? redact(disk.readText(path)) : "";
  return text.trim().split("\n").slice(-MAX_OUTPUT_LINES).join("\n");
}
