/** Keeps what runs on a machine from the host's clock, swap, modules and disks, and records each attempt. */
import { chmod, cp, mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { RunContext } from "../../../core/index.ts";
import { HOST_RESOURCES, type Recorder } from "../../../ledger/index.ts";
import { programText } from "../program-text.ts";
import { startRefuser } from "../refuser.ts";

const CONFINE = new URL("confine.pl", import.meta.url);
const HIDE_HOST = new URL("hide-host.sh", import.meta.url);
const MODPROBE = new URL("modprobe.pl", import.meta.url);
const REFUSE_CALLS = new URL("refuse-calls.pl", import.meta.url);

/** The folder with the socket on which a run listens for refused calls. */
export function confinementFolderOf({ workDir }: Pick<RunContext, "workDir">): string {
  return join(workDir, "confinement");
}

/** The prefix that confines a command. Every way into a machine needs it, since nsenter inherits nothing from its target. */
export function confinePrefix(confinementFolder: string): readonly [string, ...string[]] {
  return ["perl", fileURLToPath(CONFINE), confinementFolder];
}

/** The prefix that covers the host's files in a privileged machine, whose root is the working directory. */
export function hideHostPrefix(): readonly string[] {
  return ["bash", "--norc", "-c", programText(HIDE_HOST), "hide-host"];
}

/** Writes the `modprobe` of a privileged machine to a path of the host. */
export async function installModprobe(path: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await cp(MODPROBE, path);
  await chmod(path, 0o755);
}

/** Fills the run's folder with the programs that a node of kind runs from it, and returns that folder. */
export async function prepareFolderForKind(run: RunContext): Promise<string> {
  const folder = confinementFolderOf(run);

  await installModprobe(join(folder, "modprobe"));
  await cp(CONFINE, join(folder, "confine.pl"));
  await cp(HIDE_HOST, join(folder, "hide-host.sh"));
  return folder;
}

/** Records and fails the calls that confined commands may not make, until the result is disposed. */
export async function refuseCalls(run: RunContext, recorder: Recorder): Promise<AsyncDisposable> {
  const folder = confinementFolderOf(run);
  await mkdir(folder, { recursive: true });

  const idByLine = new Map<string, number>();
  const record = (line: string): "refuse" => {
    const [subject, ...words] = line.trim().split(" ");
    const resource = HOST_RESOURCES.find((name) => name === subject);
    if (resource === undefined) return "refuse";

    const commandId = idByLine.get(line) ?? idByLine.size;
    idByLine.set(line, commandId);
    recorder.record({ kind: "refused-call", atMs: run.clock.nowMs(), resource, command: words.join(" "), commandId });
    return "refuse";
  };

  return startRefuser({
    program: REFUSE_CALLS,
    argument: folder,
    subject: "the machines' system calls",
    answer: record,
  });
}
