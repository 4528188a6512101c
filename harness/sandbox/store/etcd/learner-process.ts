/** Runs a temporary learner beside a member, on that member's machine. */
import { redact, shellQuote, tryOr, type RunContext } from "../../../core/index.ts";
import { runOn, type MachineDriver } from "../../machine/index.ts";
import { configFileIn, dataDirIn, type Invocation } from "./learner-command.ts";
import { isFatalLogLine } from "./log.ts";

/** Below the range from which Linux picks the ports of outgoing connections. */
const FIRST_PORT = 29_379;
const COMMAND_TIMEOUT_MS = 30_000;
const MAX_LOG_LENGTH = 64 * 1024;
const MAX_LINE_LENGTH = 1000;

/** A directory and two ports that nothing else on the machine uses. Disposing it removes the directory. */
export interface LearnerPlace extends AsyncDisposable {
  readonly directory: string;
  readonly clientPort: number;
  readonly peerPort: number;
}

/** Disposing it kills the process. */
export interface LearnerProcess extends AsyncDisposable {
  /** The last fatal line of its log, or else the last line. Undefined while it runs. */
  lastWords(): string | undefined;
  /** Whether it has received a snapshot from the leader. */
  hasSnapshot(): boolean;
}

export async function reservePlace(machine: MachineDriver, { signal }: RunContext): Promise<LearnerPlace> {
  const options = { signal, timeoutMs: COMMAND_TIMEOUT_MS };

  // /tmp may be in memory, and the learner stores a copy of all data.
  const output = await runOn(machine, "mktemp -d /var/tmp/drillbook-learner.XXXXXX\ncat /proc/net/tcp*", options);
  const [directory = "", ...sockets] = output.split("\n");
  const usedPorts = new Set(sockets.map(localPortOf));

  let clientPort = FIRST_PORT;
  while (usedPorts.has(clientPort) || usedPorts.has(clientPort + 1)) clientPort += 2;

  return {
    directory,
    clientPort,
    peerPort: clientPort + 1,
    [Symbol.asyncDispose]: async () => void (await runOn(machine, `rm -r ${shellQuote(directory)}`, options)),
  };
}

/** Reads a line of /proc/net/tcp, such as `0: 0100007F:094B 00000000:0000 0A`. */
function localPortOf(socket: string): number {
  const [, localAddress = ""] = socket.trim().split(/\s+/);
  return Number.parseInt(localAddress.split(":")[1] ?? "", 16);
}

interface StartOptions {
  readonly invocation: Invocation;
  readonly directory: string;
  /** That of the member, whose settings may have relative paths. */
  readonly workingDir: string;
  readonly timeoutMs: number;
}

/** Starts the learner as root, and does not wait until it has joined. */
export async function startLearnerProcess(machine: MachineDriver, options: StartOptions): Promise<LearnerProcess> {
  const { directory, invocation, timeoutMs, workingDir } = options;
  const { command, configuration, variables } = invocation;
  if (configuration !== undefined) await machine.disk.write(configFileIn(directory), configuration);

  const session = await machine.openSession({}, { folder: workingDir });
  const stopController = new AbortController();
  let log = "";
  let hasExited = false;

  const output = (chunk: Uint8Array): void => {
    log = (log + Buffer.from(chunk).toString()).slice(-MAX_LOG_LENGTH);
  };
  const commandLine = ["env", "-i", ...variables, ...command].map(shellQuote).join(" ");
  const exit = session
    .run(commandLine, { timeoutMs, output, signal: stopController.signal })
    .catch(() => undefined)
    .finally(() => (hasExited = true));

  return {
    lastWords: () => {
      if (!hasExited) return undefined;

      const lines = log.trimEnd().split("\n");
      return redact(lines.findLast(isFatalLogLine) ?? lines.at(-1) ?? "").slice(0, MAX_LINE_LENGTH);
    },
    hasSnapshot: () => {
      const files = tryOr(() => machine.disk.list(`${dataDirIn(directory)}/member/snap`), []);
      return files.some((name) => name.endsWith(".snap"));
    },
    [Symbol.asyncDispose]: async () => {
      stopController.abort();
      await exit;
      await session[Symbol.asyncDispose]();
    },
  };
}
