/** Runs a script or Ansible on a machine as an operator does: in a terminal, in a copy of its folder. */
import { randomBytes } from "node:crypto";
import { realpathSync } from "node:fs";
import { dirname, join, posix, relative } from "node:path";
import { hostNameOf, isInside, runSecrets, shellQuote, type RunContext } from "../../../core/index.ts";
import { runOn, UNSET_LIST_VARIABLE, type BlockResult, type MachineDriver } from "../../../sandbox/machine/index.ts";
import { awaitLastStderr, openStderrPipe } from "../stderr-pipe.ts";
import { ETCDCTL_VARIABLES } from "../../plan/steps.ts";
import { addArguments } from "../secrets.ts";
import type { Code } from "../../code/code.ts";
import { DEFAULT_REPOSITORY_PATH } from "../../run-env.ts";
import { registerCopy } from "./copied-files.ts";
import { userFilesFilter } from "../../code/folder.ts";
import { openGate } from "./gate.ts";
import { ScriptPrompts } from "./prompts.ts";
import type { BoundCode, CodeRunOptions } from "./runner.ts";
import type { Step, Stream } from "./step-log.ts";
import { substituteCommand } from "./substitute.ts";
import { filterOf } from "../../code/tracked-files.ts";

/** Where a machine has the repository or, without a site, the code's folder. */
export function repositoryPathOf({ trackedFiles }: Code): string {
  return trackedFiles?.destination ?? DEFAULT_REPOSITORY_PATH;
}

/** The folder on the machine in which the code runs. @param base where the machine has the repository. */
export function folderOf(code: Code, base: string = repositoryPathOf(code)): string {
  const { root, trackedFiles } = code;
  if (trackedFiles === undefined) return base;

  const realRoot = realpathSync(root);
  return isInside(trackedFiles.root, realRoot) ? posix.join(base, relative(trackedFiles.root, realRoot)) : base;
}

/** Where a machine has a file of the code's folder. @param path its path on the host. */
export function destinationOf(code: Code, path: string): string {
  return posix.join(folderOf(code), relative(code.root, path));
}

/** The path of the code's file on the machine. */
export function pathOnMachine(code: Code, folder: string = folderOf(code)): string {
  return posix.join(folder, relative(code.root, code.path));
}

/** The path for messages of a file on the machine. Undefined if it is outside the repository. */
export function fileOf(code: Code, path: string): string | undefined {
  const absolute = posix.resolve(folderOf(code), path);
  if (!absolute.startsWith(`${repositoryPathOf(code)}/`)) return undefined;
  return join(dirname(code.file), posix.relative(posix.dirname(pathOnMachine(code)), absolute));
}

/** A new folder on the machine for Drillbook's own files. */
export function newTempFolder(): string {
  return `/root/.drillbook-${randomBytes(4).toString("hex")}`;
}

/**
 * Copies the code's folder to the machine. A link stays a link, so it brings along no other file of the host.
 * @param isWanted leaves out further files, by their path on the host.
 */
export async function copyFolder(
  code: Code,
  machine: MachineDriver,
  target: string,
  run: RunContext,
  isWanted: (path: string) => boolean = () => true,
): Promise<void> {
  const isUserFile = userFilesFilter(code.root);
  const isOwn = (path: string): boolean => isUserFile(path) && path !== run.runDir;
  const isAllowed = strictFilterOf(code) ?? isOwn;

  await machine.disk.copyIn(code.root, target, {
    keepLinks: true,
    filter: (path) => isAllowed(path) && isWanted(path),
  });
}

/** Passes only the code's own file and those that the site lists. Undefined unless the drill asks for that. */
function strictFilterOf({ path, root, trackedFiles }: Code): ((path: string) => boolean) | undefined {
  if (trackedFiles?.isStrict !== true) return undefined;

  const realRoot = realpathSync(root);
  const listed = trackedFiles.paths.map((file) => join(root, relative(realRoot, join(trackedFiles.root, file))));
  return filterOf([path, ...listed]);
}

/** The command that lays a copy in `tempFolder` over a folder. */
export function moveFilesCommand(tempFolder: string, folder: string): string {
  const copy = `cp -a --remove-destination ${tempFolder}/files/. ${shellQuote(folder)}`;

  // Hard links are quicker, but can't reach another file system, such as an image's /usr.
  return `mkdir -p ${shellQuote(folder)}; ${copy} --link 2>/dev/null || ${copy}`;
}

/** Puts in the values of the drill's variables. */
export function expand(
  text: string,
  { environment }: MachineDriver,
  { variables }: Pick<CodeRunOptions, "variables">,
): string {
  return text.replaceAll(/\$(\w+)/g, (match, name: string) => variables[name] ?? environment[name] ?? match);
}

/**
 * Gives the machine the files of the code's folder that it does not have yet. Tell the change log to skip them.
 * @throws DrillError `environment`, because a failed copy says nothing about the code.
 */
export async function placeCode(
  code: BoundCode,
  machine: MachineDriver,
  tempFolder: string,
  run: RunContext,
): Promise<void> {
  const isNew = (path: string): boolean => registerCopy(machine, path, destinationOf(code, path));
  await machine.disk.makeFolder(`${tempFolder}/files`);
  await copyFolder(code, machine, `${tempFolder}/files`, run, isNew);

  await runOn(machine, moveFilesCommand(tempFolder, folderOf(code)), { timeoutMs: code.timeoutMs, signal: run.signal });
}

export interface TerminalProgram {
  readonly machine: MachineDriver;
  readonly tempFolder: string;
  /** The command line, in the shell's syntax. */
  readonly command: string;
  /** Gets what the program prints between `\x1dtrace ` and `\x1d`. @returns the step, if it now reads a reply. */
  readonly onTrace: (text: string) => Step | undefined;
  /** Whether the program waits at the gate in `tempFolder` after this trace. Default: always. */
  readonly waitsAfter?: (text: string) => boolean;
  readonly onOutput: (chunk: Uint8Array, stream: Stream) => void;
}

const MARK = "\u001d";
const TRACE_START = `${MARK}trace `;
const TRACE = new RegExp(`${TRACE_START}([^${MARK}]*)${MARK}`, "g");

export async function runInTerminal(
  code: BoundCode,
  program: TerminalProgram,
  options: CodeRunOptions,
): Promise<BlockResult> {
  const { machine, tempFolder } = program;
  const { log, run } = options;

  await using keyboard = await machine.disk.makePipe(`${tempFolder}/keyboard`);
  using prompts = new ScriptPrompts(code, log, (text) => void keyboard.write(text));
  await using gate = await openGate(machine.disk, tempFolder, log);

  const onOutput = (chunk: Buffer, stream: Stream = "stdout"): void => {
    program.onOutput(chunk, stream);
    prompts.see(chunk.toString());
  };

  // A terminal mixes both streams. A daemon may keep the pipe after the program's end, when no step is left for its output.
  let isRunning = true;
  const onStderr = (chunk: Buffer): void => {
    if (isRunning) onOutput(chunk, "stderr");
  };
  await using stderr = run.hidesOutput ? await openStderrPipe(machine, onStderr) : undefined;

  const onTrace = (text: string): void => {
    prompts.stopWaiting();
    const askingStep = program.onTrace(text);

    if (program.waitsAfter?.(text) === false) {
      prompts.expectReply(askingStep);
    } else {
      gate.release(() => prompts.expectReply(askingStep));
    }
  };

  const output = traceSplitter(onOutput, onTrace);
  const unset = ETCDCTL_VARIABLES.filter((name) => !options.runbook.siteVariables?.includes(name));
  await using session = await machine.openSession({ [UNSET_LIST_VARIABLE]: unset.join(" ") }, { isLogin: true });
  const limits = { timeoutMs: code.timeoutMs, signal: AbortSignal.any([run.signal, prompts.signal]), output };

  try {
    const block = await terminalCommands(code, program, options, stderr?.path);
    const result = await session.run(block, limits);
    await awaitLastStderr();

    if (result.status === "timed-out") prompts.reportOpenPrompt();
    return result;
  } catch (error) {
    run.signal.throwIfAborted();
    if (prompts.signal.aborted) return { status: "timed-out", exitCode: null };
    if (!(error instanceof EmptyValueError)) throw error;

    program.onOutput(Buffer.from(`${error.message}\n`), "stderr");
    return { status: "ran", exitCode: 1 };
  } finally {
    isRunning = false;
  }
}

/** The code cannot start, because a `$(COMMAND)` in its arguments or variables has printed nothing. */
class EmptyValueError extends Error {}

/** Puts in the drill's variables, and the output of a `$(COMMAND)`. @throws EmptyValueError */
async function evaluate(
  word: string,
  code: BoundCode,
  machine: MachineDriver,
  options: CodeRunOptions,
): Promise<string> {
  const limits = { ...options.run, timeoutMs: code.timeoutMs, isLogin: true };
  // What a repetition misses, the first run may have moved.
  const mayBeEmpty = options.isRepetition === true;

  return substituteCommand(expand(word, machine, options), async (command) => {
    const output = await runOn(machine, `cd ${shellQuote(folderOf(code))} && ${command}`, limits);
    if (output !== "" || mayBeEmpty) return output;

    const host = hostNameOf(options.run, machine.name);
    throw new EmptyValueError(`${code.file} cannot start: ${word} printed nothing on ${host}`);
  });
}

async function terminalCommands(
  code: BoundCode,
  program: TerminalProgram,
  options: CodeRunOptions,
  stderrPath: string | undefined,
): Promise<string> {
  const { command, machine, tempFolder } = program;
  const shellWordsOf = async (words: readonly string[]): Promise<readonly string[]> => {
    const values = await Promise.all(words.map(async (word) => evaluate(word, code, machine, options)));
    // A command may have printed a password.
    if (words.some((word) => word.includes("$("))) addArguments(values, runSecrets);
    return values.map(shellQuote);
  };

  const assignments = Object.entries(code.env ?? {}).map(([name, value]) => `${name}=${value}`);
  const variables = await shellWordsOf(assignments);
  const args = await shellWordsOf(code.args ?? []);
  const redirections = stderrPath === undefined ? [] : [`2>${stderrPath}`];

  // With job control the program is a job, as in the user's shell, and what it leaves running gets no SIGHUP.
  const line = `stty -echo -onlcr cols 200; set -m; env ${[...variables, command, ...args, ...redirections].join(" ")}; exit $?`;
  const openTerminal = `SHELL=/bin/bash script --quiet --return --command ${shellQuote(line)} /dev/null`;
  return `cd ${shellQuote(folderOf(code))} && ${openTerminal} <${tempFolder}/keyboard`;
}

/** Separates the traces from the rest of a terminal's output. A trace may span several chunks. */
function traceSplitter(
  onOutput: (chunk: Buffer) => void,
  onTrace: (text: string) => void,
): (chunk: Uint8Array) => void {
  // Latin-1 has one character for each byte, so a chunk may end inside a character of UTF-8.
  const bytesOf = (text: string): Buffer => Buffer.from(text, "latin1");
  let held = "";

  return (chunk) => {
    const text = held + Buffer.from(chunk).toString("latin1");
    let position = 0;

    for (const match of text.matchAll(TRACE)) {
      const [whole, trace = ""] = match;
      onOutput(bytesOf(text.slice(position, match.index)));
      onTrace(bytesOf(trace).toString());
      position = match.index + whole.length;
    }

    held = unfinishedTraceIn(text.slice(position));
    onOutput(bytesOf(text.slice(position, text.length - held.length)));
  };
}

function unfinishedTraceIn(text: string): string {
  const lastMark = text.lastIndexOf(MARK);
  if (lastMark === -1) return "";

  const end = text.slice(lastMark);
  return end.startsWith(TRACE_START) || TRACE_START.startsWith(end) ? end : "";
}

/** Runs a command on each machine that is on. Nothing waits for one that the fault has frozen. */
export async function onEachMachine(
  { cluster, run }: CodeRunOptions,
  commandFor: (machine: MachineDriver) => string,
): Promise<void> {
  const machines = [cluster.workstation, ...cluster.nodes.map(({ machine }) => machine)];
  await Promise.allSettled(
    machines.map(async (machine) => runOn(machine, commandFor(machine), { ...run, timeoutMs: 2000 })),
  );
}

/** Runs `ip` commands on each machine, and until disposed again after each reboot, which undoes them. */
export async function configureNetwork(
  options: CodeRunOptions,
  commandFor: (machine: MachineDriver) => string,
): Promise<Disposable | undefined> {
  await onEachMachine(options, commandFor);
  return options.reboots?.onBack(() => void onEachMachine(options, commandFor));
}
