/** Runs a shell script. Each line that it runs is a step. */
import { isIP } from "node:net";
import { shellQuote } from "../../../core/index.ts";
import type { MachineDriver } from "../../../sandbox/machine/index.ts";
import { currentHost } from "../../../sandbox/store/index.ts";
import { cancelIfWaitingAfterStop, inTurn, type AwaitWaiting } from "../machine-order.ts";
import { WORKSTATION_ROLE } from "../../run-env.ts";
import type { Code } from "../../code/code.ts";
import { waitAtGate } from "./gate.ts";
import { interpreterOf, topLevelOf } from "../../code/outline.ts";
import { requireMachine, type BoundCode, type OpenRunner, type CodeRunOptions } from "./runner.ts";
import { ScriptSteps, type ScriptMachine } from "./script-steps.ts";
import { bashTracer, isForSh, parseTrace, tracedText } from "./script-tracer.ts";
import type { Ending } from "./step-log.ts";
import {
  configureNetwork,
  newTempFolder,
  onEachMachine,
  pathOnMachine,
  placeCode,
  runInTerminal,
  type TerminalProgram,
} from "./terminal.ts";

export const openScript: OpenRunner = async (code) => async (options) => runScript(code, options);

/** A machine on which the script is to run. */
interface Turn extends ScriptMachine {
  readonly tempFolder: string;
}

/**
 * Runs the script on one machine after another, up to its first failure. As with a Markdown block, the next machine
 * begins early if the script has started a member that waits for a quorum.
 */
async function runScript(code: BoundCode, options: CodeRunOptions): Promise<Ending> {
  using _addresses = await addHosts(code, options);
  const turns = await prepareTurns(code, options);
  const watch = turns.length > 1 ? options.quorum?.watchBlock() : undefined;
  const awaitWaiting: AwaitWaiting<Turn> = async ({ machine }, signal) => (await watch?.(machine, signal)) === true;

  const stop = new AbortController();
  const failures: Ending[] = [];

  const execute = async (turn: Turn): Promise<void> => {
    if (stop.signal.aborted) return;

    const failure = await cancelIfWaitingAfterStop(turn, stop.signal, awaitWaiting, async (cancellation) =>
      runOnMachine(code, turn, options, cancellation),
    );
    if (failure === undefined) return;

    failures.push(failure);
    stop.abort();
  };

  const lanes = turns.map((turn) => [turn]);
  await inTurn(lanes, execute, async (turn, signal) => {
    const isWaiting = await awaitWaiting(turn, signal);
    if (isWaiting) options.log.markWaiting(turn.name);
    return isWaiting;
  });

  return { status: "ran", exitCode: 0, ...failures[0], failed: failures.flatMap(({ failed }) => failed) };
}

/** Copies the script to all its machines first, because the change log cannot skip a copy while a step runs. */
async function prepareTurns(code: BoundCode, options: CodeRunOptions): Promise<readonly Turn[]> {
  const { machines: roles = [WORKSTATION_ROLE] } = code;
  const targets = roles.map((role) => ({ ...requireMachine(options, role), role }));

  // Two roles may be the same machine.
  const distinct = targets.filter((target) => target === targets.find(({ name }) => name === target.name));
  const turns = await Promise.all(
    distinct.map(async (target) => {
      const tempFolder = newTempFolder();
      await placeCode(code, target.machine, tempFolder, options.run);
      return { ...target, tempFolder };
    }),
  );

  await options.changeLog?.skip();
  return turns;
}

/** @returns how the script has failed. Undefined if it has succeeded or was cancelled. */
async function runOnMachine(
  code: BoundCode,
  turn: Turn,
  options: CodeRunOptions,
  cancellation: AbortSignal,
): Promise<Ending | undefined> {
  const { machine, tempFolder } = turn;
  const tracerFile = `${tempFolder}/trace`;
  const wait = waitAtGate(tempFolder);
  await machine.disk.write(tracerFile, bashTracer(code, wait));
  const command = tracedCommand(code, tracerFile, wait).map(shellQuote).join(" ");

  using steps = new ScriptSteps(code, options.log, turn);
  const program: TerminalProgram = {
    machine,
    tempFolder,
    command,
    onTrace: (text) => steps.onTrace(parseTrace(text)),
    waitsAfter: (text) => parseTrace(text).waitsAtGate,
    onOutput: (chunk, stream) => steps.write(chunk, stream),
  };
  const run = { ...options.run, signal: AbortSignal.any([options.run.signal, cancellation]) };

  try {
    const result = await runInTerminal(code, program, { ...options, run });
    if (result.exitCode !== 0) return { ...result, failed: [steps.fail(result.exitCode)] };

    steps.succeed();
  } catch (error) {
    if (!cancellation.aborted) throw error;
    options.log.cancel(turn.name);
  }
  return undefined;
}

/** The arguments of `env` that start the script. Only a shell is traced. */
function tracedCommand(code: Code, tracerFile: string, wait: string): readonly string[] {
  const { options, program } = interpreterOf(code);
  const path = pathOnMachine(code);

  if (isForSh(code)) return [program, ...options, "-c", tracedText(code, wait), path];
  if (topLevelOf(code).length > 0) return [`BASH_ENV=${tracerFile}`, program, ...options, path];
  return [program, ...options, path];
}

/** Makes the machines answer to the script's host names and addresses. */
async function addHosts({ hosts = {} }: Code, options: CodeRunOptions): Promise<Disposable | undefined> {
  const aliases = Object.entries(hosts).map(([host, name]) => ({ host, owner: requireMachine(options, name).machine }));
  const { addresses, names } = Object.groupBy(aliases, ({ host }) => (isIP(host) === 0 ? "names" : "addresses"));
  const commandsFor = (group: typeof aliases, machine: MachineDriver): string =>
    group.map(({ host, owner }) => aliasCommand(host, owner, machine)).join("\n");

  if (names !== undefined) await onEachMachine(options, (machine) => commandsFor(names, machine));
  if (addresses === undefined) return undefined;

  return configureNetwork(options, (machine) => commandsFor(addresses, machine));
}

/** The command after which `machine` reaches `owner` as `host`. */
function aliasCommand(host: string, owner: MachineDriver, machine: MachineDriver): string {
  const address = currentHost(owner.address);

  if (isIP(host) === 0) return `hosts=$(cat /etc/hosts); echo "${address} ${host}"$'\\n'"$hosts" >/etc/hosts`;
  if (owner.name === machine.name) return `ip addr replace ${host}/32 dev lo`;
  return `ip route replace ${host} via ${address}`;
}
