/** In the worker: gives the user shells on the machines, while the drill is paused or kept. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer, type Socket } from "node:net";
import { StringDecoder } from "node:string_decoder";
import { badInput, listOf, messageOf, shellQuote, type RunContext } from "../../core/index.ts";
import { runOn, UNSET_LIST_VARIABLE, type MachineDriver } from "../../sandbox/machine/index.ts";
import {
  expand,
  machineFor,
  newTempFolder,
  RESTORE_SHELL_STATE,
  variablesOf,
  WORKSTATION_ROLE,
  type NamedMachine,
  type Runbook,
  type Target,
} from "../../runbook/index.ts";
import { messagesOf, sendMessage, socketAddressOf, type OpenMessage, type ToShell } from "./shell-socket.ts";
import { CommandReader, type TypedCommand } from "./typed-commands.ts";

export interface ShellOptions {
  readonly run: RunContext;
  readonly target: Target;
  /** The shells get its variables. Default: only those of the drill. */
  readonly runbook?: Runbook | undefined;
  /** The host's path of BusyBox, which gives the shells `vi` and `less`. Default: only what the machines have. */
  readonly busybox?: string | undefined;
  /** The prompt shows the time since then. Default: no clock. */
  readonly faultAtMs?: number;
  readonly onOpen?: () => void;
  readonly onCommand?: (command: TypedCommand) => void;
}

/** Login shells read it, so it also reaches those of `ssh` and `sudo -i`. */
const PROMPT_FILE = "/etc/profile.d/drillbook.sh";
/**
 * Only the user's shell has it on its PATH, and it is gone when the runbook goes on. The change log ignores the name.
 */
const TOOLS_FOLDER = "/var/lib/.drillbook-tools";
/** The longest delay of Node's timers: 24 days. */
const NO_TIMEOUT_MS = 2 ** 31 - 1;
const RESIZE_TIMEOUT_MS = 2000;
/** Output that a terminal lags behind by more than this is dropped, so that `yes` cannot fill the memory. */
const MAX_UNSENT_BYTES = 16 * 1024 * 1024;

/** The workstation, and the nodes that are no pods. */
export function machinesWithShell({ cluster }: Target): readonly NamedMachine[] {
  const nodes = cluster.nodes.filter(({ machine }) => machine.commandPrefix !== undefined);
  return [{ name: WORKSTATION_ROLE, machine: cluster.workstation }, ...nodes];
}

/** Disposing ends the shells that are still open. */
export async function serveShells(options: ShellOptions): Promise<AsyncDisposable> {
  await using cleanup = new AsyncDisposableStack();

  // A machine that the fault has deleted has no disk.
  const machines = machinesWithShell(options.target);
  await Promise.allSettled(machines.map(async (machine) => prepareMachine(machine, options)));
  cleanup.defer(async () => {
    const paths = [PROMPT_FILE, TOOLS_FOLDER];
    await Promise.allSettled(machines.flatMap(({ machine }) => paths.map(async (path) => machine.disk.remove(path))));
  });

  const endBySocket = new Map<Socket, Promise<void>>();
  const server = createServer((socket) => endBySocket.set(socket, serveConnection(socket, options)));
  server.listen(cleanup.use(socketAddressOf(options.run.runId)).path);
  await once(server, "listening");

  cleanup.defer(async () => {
    server.close();
    for (const socket of endBySocket.keys()) socket.destroy();
    await Promise.all(endBySocket.values());
  });
  return cleanup.move();
}

async function prepareMachine({ machine: { disk }, name }: NamedMachine, options: ShellOptions): Promise<void> {
  await disk.write(PROMPT_FILE, promptScript(name, options));
  if (options.busybox === undefined) return;

  // BusyBox acts as the program whose name it is called by.
  await disk.write(`${TOOLS_FOLDER}/vi`, await readFile(options.busybox), 0o755);
  await disk.symlink("vi", `${TOOLS_FOLDER}/less`);
}

function promptScript(machine: string, { faultAtMs, run }: ShellOptions): string {
  const runStartUnixMs = Date.now() - run.clock.nowMs();
  const faultAt = faultAtMs === undefined ? "" : Math.round((runStartUnixMs + faultAtMs) / 1000);

  const script = readFileSync(new URL("prompt.sh", import.meta.url), "utf8");
  const variables = [
    `__drillbook_machine=${shellQuote(machine)}`,
    `__drillbook_fault_at=${faultAt}`,
    `__drillbook_tools=${TOOLS_FOLDER}`,
  ];
  return [...variables, script].join("\n");
}

/** Never rejects: nothing that goes wrong with a shell ends the drill. */
async function serveConnection(socket: Socket, options: ShellOptions): Promise<void> {
  const messages = messagesOf<ToShell>(socket);

  try {
    const { value: request } = await messages.next();
    if (request?.kind === "open") await runShell({ request, messages, socket }, options);
  } catch (error) {
    sendMessage(socket, { kind: "error", text: messageOf(error) });
  }
  socket.end();
}

interface Connection {
  readonly request: OpenMessage;
  readonly messages: AsyncIterable<ToShell>;
  readonly socket: Socket;
}

async function runShell({ messages, request, socket }: Connection, options: ShellOptions): Promise<void> {
  const { onCommand, onOpen, run, runbook, target } = options;
  const machine = requireMachine(request.machine, target);
  onOpen?.();

  const environment = { ...environmentOf(machine, options), TERM: request.term };
  await using session = await machine.openSession(environment, { isLogin: true });

  const folder = newTempFolder();
  await using cleanup = new AsyncDisposableStack();
  // The user may have switched the machine off.
  cleanup.defer(async () => machine.disk.remove(folder).catch(() => {}));

  const startLines = runbook === undefined ? [] : [RESTORE_SHELL_STATE];
  await machine.disk.write(`${folder}/bashrc`, [...startLines, `. ${PROMPT_FILE}`].join("\n"));
  await machine.disk.write(`${folder}/open`, readFileSync(new URL("open-terminal.sh", import.meta.url)));
  const keyboard = cleanup.use(await machine.disk.makePipe(`${folder}/keyboard`));

  const commands = new CommandReader(run.clock, (command) => onCommand?.(command));

  const forwardInput = async (): Promise<void> => {
    for await (const message of messages) {
      if (message.kind === "keys") {
        commands.noteKeys();
        await keyboard.write(message.text);
      } else {
        const resize = `stty -F "$(cat ${folder}/tty)" cols ${message.columns} rows ${message.rows}`;
        await runOn(machine, resize, { ...run, timeoutMs: RESIZE_TIMEOUT_MS }).catch(() => {});
      }
    }
  };
  const hangUp = new AbortController();
  void Promise.allSettled([forwardInput()]).then(() => hangUp.abort());

  const decoder = new StringDecoder();
  const output = (chunk: Uint8Array): void => {
    const text = commands.read(decoder.write(chunk));
    if (socket.writableLength < MAX_UNSENT_BYTES) sendMessage(socket, { kind: "output", text });
  };

  const command = `bash ${folder}/open ${folder} ${request.columns} ${request.rows}`;
  await session.run(command, { timeoutMs: NO_TIMEOUT_MS, signal: hangUp.signal, output });
}

function requireMachine(nameOrRole: string, target: Target): MachineDriver {
  const names = machinesWithShell(target).map(({ name }) => name);
  const found = machineFor(nameOrRole, target);
  if (found !== null && names.includes(found.name)) return found.machine;

  throw badInput(`There is no shell on "${nameOrRole}". The machines are ${listOf(names)}.`);
}

function environmentOf(machine: MachineDriver, { runbook, target }: ShellOptions): Record<string, string> {
  const variables = variablesOf(target);
  const environment: Record<string, string> = { ...variables, [UNSET_LIST_VARIABLE]: runbook?.unset.join(" ") ?? "" };

  for (const [name, value] of runbook?.code?.flatMap(({ env = {} }) => Object.entries(env)) ?? []) {
    environment[name] = expand(value, machine, { variables });
  }
  return environment;
}
