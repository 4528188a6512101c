/** Runs a script or Ansible on a machine as a person does: in a terminal, in a copy of its folder. */
import { randomBytes } from "node:crypto";
import { basename, dirname, join, posix, relative } from "node:path";
import { redact, SECRET_MAX_CHARACTERS, type RunContext } from "../../core/index.ts";
import { runOn, UNSET_LIST_VARIABLE, type BlockResult, type MachineDriver } from "../../machine/index.ts";
import { shellQuote } from "../step-script.ts";
import { ETCDCTL_VARIABLES } from "../steps.ts";
import { NOT_COPIED, type Code } from "./code.ts";
import { openGate } from "./gate.ts";
import type { BoundCode, RunOptions } from "./runner.ts";
import type { Step } from "./step-log.ts";

/** Where the machine has the code's folder. A backup and its runbook share it. */
export const FOLDER = "/root/runbook";

/** The path of the code's file on the machine. */
export function pathOnMachine({ path, root }: Code, folder: string = FOLDER): string {
  return posix.join(folder, relative(root, path));
}

/** The path for messages of a file on the machine. Undefined if it is not from the code's folder. */
export function fileOf(code: Code, path: string): string | undefined {
  const absolute = posix.resolve(FOLDER, path);
  if (!absolute.startsWith(`${FOLDER}/`)) return undefined;
  return join(dirname(code.file), posix.relative(posix.dirname(pathOnMachine(code)), absolute));
}

/** A new folder on the machine for Drillbook's own files. */
export function newTempFolder(): string {
  return `/root/.drillbook-${randomBytes(4).toString("hex")}`;
}

/** Copies the code's folder to the machine. A link stays a link, so it brings along no other file of the host. */
export async function copyFolder(
  { root }: Code,
  machine: MachineDriver,
  target: string,
  run: RunContext,
): Promise<void> {
  const filter = (path: string): boolean =>
    path === root || (!NOT_COPIED.test(basename(path)) && path !== dirname(run.evidenceDir));
  await machine.disk.copyIn(root, target, { keepLinks: true, filter });
}

/** Puts in the values of the drill's variables. */
export function expand(text: string, { environment }: MachineDriver, { variables }: RunOptions): string {
  return text.replaceAll(/\$(\w+)/g, (match, name: string) => variables[name] ?? environment[name] ?? match);
}

export interface Program {
  readonly machine: MachineDriver;
  readonly tempFolder: string;
  /** The command line, in the shell's syntax. */
  readonly command: string;
  /** Gets what the program prints between `\x1dtrace ` and `\x1d`. @returns the step, if it now reads a reply. */
  readonly onTrace: (text: string) => Step | undefined;
  /** Whether, with `--interrupt`, the program waits at the gate in `tempFolder` after this trace. Default: always. */
  readonly waitsAfter?: (text: string) => boolean;
  readonly onOutput: (chunk: Uint8Array) => void;
}

/** How long a prompt may wait. A reply that the drill has is typed long before. */
const UNANSWERED_AFTER_MS = 3000;
/** Ansible discards what was typed before it has set up the terminal. */
const TYPE_AFTER_MS = 100;

export async function runInTerminal(code: BoundCode, program: Program, options: RunOptions): Promise<BlockResult> {
  const [{ machine, tempFolder }, { log, run }] = [program, options];
  await machine.disk.write(`${tempFolder}/files/.keep`, "");
  await copyFolder(code, machine, `${tempFolder}/files`, run);
  await using keyboard = await machine.disk.makePipe(`${tempFolder}/keyboard`);
  using timers = new DisposableStack();
  await using gate = options.interruption && (await openGate(machine.disk, tempFolder, log));
  let [held, screen] = ["", ""];
  let unanswered: NodeJS.Timeout | undefined;
  const lackAnswer = (step: Step | undefined): void =>
    step && log.lacks(step.start, `a reply in "answers" to "${redact(screen).slice(-1000).trim().split("\n").at(-1)}"`);
  const show = (text: string): void => {
    program.onOutput(Buffer.from(text, "latin1"));
    screen = (screen + Buffer.from(text, "latin1").toString()).slice(-SECRET_MAX_CHARACTERS);
    const [, reply] = Object.entries(code.answers ?? {}).find(([prompt]) => screen.includes(prompt)) ?? [];
    if (reply === undefined) return;
    screen = "";
    timers.use(setTimeout(() => void keyboard.write(`${reply}\n`), TYPE_AFTER_MS));
  };
  const output = (chunk: Uint8Array): void => {
    const parts = (held + Buffer.from(chunk).toString("latin1")).split(new RegExp(`${MARK}trace ([^${MARK}]*)${MARK}`));
    const rest = parts.pop() ?? "";
    for (const [index, part] of parts.entries()) {
      if (index % 2 === 0) show(part);
      else {
        clearTimeout(unanswered);
        const step = program.onTrace(Buffer.from(part, "latin1").toString());
        const waitForReply = (): void =>
          void (unanswered = step && timers.use(setTimeout(() => lackAnswer(step), UNANSWERED_AFTER_MS)));
        if (gate === undefined || program.waitsAfter?.(part) === false) waitForReply();
        else gate.release(waitForReply);
      }
    }
    const start = rest.slice(rest.lastIndexOf(MARK) >>> 0);
    held = `${MARK}trace `.startsWith(start.slice(0, 7)) ? start : "";
    show(rest.slice(0, rest.length - held.length));
  };
  const given = Object.entries(code.env ?? {}).map((pair) => shellQuote(expand(pair.join("="), machine, options)));
  const args = (code.args ?? []).map((arg) => shellQuote(expand(arg, machine, options)));
  // With job control the program is a job, as in a person's shell, and what it leaves running gets no SIGHUP.
  const line = `stty -echo -onlcr cols 200; set -m; env ${[...given, program.command, ...args].join(" ")}; exit $?`;
  const block = `cp -al --remove-destination ${tempFolder}/files/. ${FOLDER}; cd ${FOLDER}; rm .keep
SHELL=/bin/bash script --quiet --return --command ${shellQuote(line)} /dev/null <${tempFolder}/keyboard`;
  await using session = await machine.openSession({ [UNSET_LIST_VARIABLE]: ETCDCTL_VARIABLES.join(" ") });
  const result = await session.run(block, { timeoutMs: code.timeoutMs, signal: log.signal, output });
  if (result.status === "timed-out" && /[?:\]>] ?$/.test(screen)) lackAnswer(log.running.at(-1));
  return result;
}

const MARK = "\u001d";

/** Runs a command on each machine that is on. Nothing waits for one that the fault has frozen. */
export async function onEachMachine(
  { cluster, run }: RunOptions,
  commandFor: (machine: MachineDriver) => string,
): Promise<void> {
  const machines = [cluster.workstation, ...cluster.nodes.map(({ machine }) => machine)];
  await Promise.allSettled(
    machines.map(async (machine) => runOn(machine, commandFor(machine), { ...run, timeoutMs: 2000 })),
  );
}
