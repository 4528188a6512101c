/** Controls a machine's services through systemd, and records every start, signal and exit as the host's kernel shows it. */
import { execFile, spawn, type ChildProcess } from "node:child_process";
import {
  appendFileSync,
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
} from "node:fs";
import { constants } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { DrillError, messageOf, type RunContext } from "../../core/index.ts";
import { recordedVariable, type Actor, type ProcessEntry, type Recorder } from "../../ledger/index.ts";
import { identityOf, isAlive, type ProcessIdentity } from "../process/labelled-processes.ts";
import { readLogFrom } from "../process/process-log.ts";
import { isSystemService } from "./disk.ts";

interface ServicesOptions {
  readonly node: string;
  readonly run: RunContext;
  readonly recorder: Recorder;
  /** The machine's cgroup, in which systemd has one for each service. */
  readonly group: string;
  /** Host path of the machine's disk. */
  readonly disk: string;
  /** Runs a program on the machine as root. @returns its output. @throws Error when it fails. */
  readonly tell: (command: readonly string[]) => Promise<string>;
}

/** Disposing stops the watching when the machine is off. @throws the first error of the recorder's. */
export interface Services extends AsyncDisposable {
  /** Each service's environment, for redacting its log. */
  readonly environments: readonly Readonly<Record<string, string>>[];
  /** @throws DrillError `harness` when it runs already or does not start. */
  start(name: string, actor: Actor): Promise<void>;
  /** Signals all of its processes. Nothing happens when it does not run. */
  signal(name: string, signal: NodeJS.Signals, actor: Actor): void;
  /** Its main process, as the worker sees it; null when it does not run. */
  pidOf(name: string): number | null;
  exited(name: string): Promise<void>;
  readLog(name: string, fromByte: number): Promise<Uint8Array>;
  /** See Node. */
  shellsActAs(actor: Actor): AsyncDisposable;
  /** Attributes a poweroff and the resulting exits to an actor. */
  switchedOffBy(actor: Actor): void;
}

/** A member with bad flags exits after about 20 ms. */
const POLL_EVERY_MS = 10;
const STARTS_WITHIN_MS = 10_000;
/** journald notifies readers about 250 ms late (journal-file.c). */
const JOURNAL_DELAY_MS = 2000;
/** systemd's final message for an invocation. */
const EXIT_MESSAGE = /: (Deactivated successfully|Failed with result)/g;

interface Running {
  readonly main: ProcessIdentity;
  /** See awaitServiceExit. */
  readonly invocation: string;
  readonly ended: PromiseWithResolvers<void>;
  lastSignalledBy: Actor | null;
}

/** Starts polling the machine's services. */
export function watchServices(options: ServicesOptions): Services {
  const { disk, group, node, recorder, run, tell } = options;
  const journal = journalOf(disk);
  const running = new Map<string, Running>();
  const starting = new Map<string, PromiseWithResolvers<Actor> & { readonly actor: Actor }>();
  const logs = new Map<string, ChildProcess>();
  const lastInvocation = new Map<string, string>();
  const environments: Readonly<Record<string, string>>[] = [];
  /** The last exit, the number of exits, and how many of them the log shows up to an offset. */
  const ends = new Map<string, { readonly atMs: number; readonly count: number }>();
  const told = new Map<string, { readonly toByte: number; readonly count: number }>();
  let inShells: Actor = "runbook";
  let offBy: Actor | null = null;
  const logFileOf = (name: string): string => serviceLog(run, node, name);

  const record = (
    event: ProcessEntry["event"],
    name: string,
    more: Pick<ProcessEntry, "actor" | "pid"> & Partial<ProcessEntry>,
  ): void =>
    recorder.record({
      kind: "process",
      atMs: run.clock.nowMs(),
      event,
      node,
      process: name,
      command: null,
      variables: null,
      exitCode: null,
      signal: null,
      ...more,
    });

  /** Serialized, so that the ledger keeps the order of events. */
  let last = Promise.resolve();
  let unrecorded: Error | undefined;
  const inTurn = (event: () => Promise<void>): void =>
    void (last = last.then(event).catch((error: unknown) => void (unrecorded ??= error as Error)));

  const isRestarted = async (invocation: string): Promise<boolean> => {
    // Waits until pending journal messages are written.
    await tell(["journalctl", "--sync"]).catch(() => {});
    return (await awaitServiceExit(journal, invocation))?.isRestarted === true;
  };
  const begin = (name: string, main: ProcessIdentity): void => {
    const command = commandOf(main.pid);
    // Empty during the exec of a wrapper script; the next look sees the program.
    if (command.length === 0) return;
    const variables = wordsOf(main.pid, "environ");
    environments.push(Object.fromEntries(variables.map((one) => one.split("=", 2))));
    const expected = starting.get(name);
    starting.delete(name);
    const configuration = configurationOf(command, disk);
    const before = lastInvocation.get(name);
    const invocation = variables.find((one) => one.startsWith("INVOCATION_ID="))?.slice("INVOCATION_ID=".length) ?? "";
    lastInvocation.set(name, invocation);
    running.set(name, { main, invocation, ended: Promise.withResolvers(), lastSignalledBy: null });
    mkdirSync(dirname(logFileOf(name)), { recursive: true });
    appendFileSync(logFileOf(name), `=== started at ${run.clock.nowMs().toFixed(3)} ms: ${JSON.stringify(command)}\n`);
    if (!logs.has(name)) logs.set(name, followJournal(journal, name, logFileOf(name)));
    inTurn(async () => {
      const actor = expected?.actor ?? (before !== undefined && (await isRestarted(before)) ? null : inShells);
      const more = configuration === null ? {} : { configuration };
      record("started", name, { pid: main.pid, actor, command, variables: variables.map(recordedVariable), ...more });
      expected?.resolve(expected.actor);
    });
  };
  const end = (name: string, one: Running): void => {
    running.delete(name);
    ends.set(name, { atMs: performance.now(), count: (ends.get(name)?.count ?? 0) + 1 });
    const { pid } = one.main;
    inTurn(async () => {
      const fate = offBy === null ? await awaitServiceExit(journal, one.invocation) : null;
      const { exitCode = null, isStopped = false, signal = offBy === null ? null : "SIGKILL" } = fate ?? {};
      const actor = one.lastSignalledBy ?? offBy;
      // Only a shell can have stopped or killed it.
      const byShell = actor === null && (isStopped || signal !== null);
      if (byShell) record("signalled", name, { pid, actor: inShells, signal: isStopped ? "SIGTERM" : signal });
      record("exited", name, { pid, actor: byShell ? inShells : actor, exitCode, signal });
      one.ended.resolve();
    });
  };
  const look = (): void => {
    for (const [name, one] of running) if (!isAlive(one.main)) end(name, one);
    for (const name of servicesIn(group)) {
      const main = running.has(name) ? null : mainProcess(group, name);
      if (main !== null) begin(name, main);
    }
  };

  const endsTold = async (name: string): Promise<number> => {
    const { count, toByte } = told.get(name) ?? { count: 0, toByte: 0 };
    const text = Buffer.from(await readLogFrom(logFileOf(name), toByte)).toString("latin1");
    const lines = text.slice(0, text.lastIndexOf("\n") + 1);
    const now = { toByte: toByte + lines.length, count: count + (lines.match(EXIT_MESSAGE)?.length ?? 0) };
    told.set(name, now);
    return now.count;
  };

  const timer = setInterval(look, POLL_EVERY_MS);
  return {
    start: async (name, actor) => {
      const refused = (reason: string): DrillError =>
        new DrillError("harness", "start", `cannot start ${name} on ${node}: ${reason}`);
      if (running.has(name) || starting.has(name)) throw refused("it is running already");
      const seen = { ...Promise.withResolvers<Actor>(), actor };
      starting.set(name, seen);
      const timeOut = setTimeout(
        () => seen.reject(refused(`nothing runs after ${STARTS_WITHIN_MS} ms`)),
        STARTS_WITHIN_MS,
      );
      try {
        // systemd reads a unit by itself at its first start.
        if (lastInvocation.has(name)) await tell(["systemctl", "daemon-reload"]);
        await tell(["systemctl", "start", "--no-block", name]);
        await seen.promise;
      } catch (error) {
        throw error instanceof DrillError ? error : refused(messageOf(error));
      } finally {
        clearTimeout(timeOut);
        starting.delete(name);
      }
    },
    signal: (name, signal, actor) => {
      const one = running.get(name);
      if (one === undefined) return;
      // SIGSTOP and SIGCONT cause no exit.
      if (signal !== "SIGSTOP" && signal !== "SIGCONT") one.lastSignalledBy = actor;
      record("signalled", name, { pid: one.main.pid, actor, signal });
      for (const pid of pidsIn(group, name)) send(pid, signal);
    },
    pidOf: (name) => running.get(name)?.main.pid ?? null,
    exited: async (name) => {
      await running.get(name)?.ended.promise;
      await last;
    },
    readLog: async (name, fromByte) => {
      const file = logFileOf(name);
      const { atMs, count } = ends.get(name) ?? { atMs: -Infinity, count: 0 };
      const untilMs = atMs + JOURNAL_DELAY_MS;
      while (!running.has(name) && performance.now() < untilMs && (await endsTold(name)) < count)
        await run.clock.sleep(20);
      return readLogFrom(file, fromByte);
    },
    shellsActAs: (actor) => {
      inShells = actor;
      return {
        [Symbol.asyncDispose]: async () => {
          look();
          await last;
          inShells = "runbook";
        },
      };
    },
    switchedOffBy: (actor) => void (offBy ??= actor),
    environments,
    [Symbol.asyncDispose]: async () => {
      look();
      clearInterval(timer);
      for (const log of logs.values()) log.kill("SIGKILL");
      await last;
      if (unrecorded !== undefined) throw unrecorded;
    },
  };
}

/** Host path of a service's log, available even while the machine is off. */
export function serviceLog({ evidenceDir }: RunContext, node: string, service: string): string {
  return join(evidenceDir, "nodes", node, `${service}.log`);
}

/** What `--config-file` names, as etcd has it; null: the command names none, or it is not there. */
function configurationOf(command: readonly string[], disk: string): string | null {
  const [, path] = /(?:^| )--?config-file[= ](\S+)/.exec(command.join(" ")) ?? [];
  try {
    const file = realpathSync(join(disk, path ?? ""));
    // A link, or `..`, may lead to a file of the host; a pipe would block.
    return file.startsWith(`${realpathSync(disk)}/`) && statSync(file).isFile() ? readFileSync(file, "utf8") : null;
  } catch {
    return null;
  }
}

function servicesIn(group: string): readonly string[] {
  return entriesOf(join(group, "system.slice")).flatMap((entry) => {
    const [, name] = /^(.+)\.service$/.exec(entry) ?? [];
    return name === undefined || isSystemService(name) ? [] : [name];
  });
}

/** The service's first process, after exec. Before that it shows as systemd, as `(etcd)` or without a command. */
function mainProcess(group: string, name: string): ProcessIdentity | null {
  const [pid] = pidsIn(group, name);
  if (pid === undefined || readFrom(pid, "comm").startsWith("(")) return null;
  const [program = ""] = wordsOf(pid, "cmdline");
  return /^$|^\(|\/systemd(-executor)?$/.test(program) ? null : identityOf(pid);
}

function pidsIn(group: string, name: string): readonly number[] {
  return pidsOf(join(group, "system.slice", `${name}.service`));
}

/** The processes of a cgroup, as the worker sees them; none when it is gone. */
export function pidsOf(group: string): readonly number[] {
  try {
    return readFileSync(join(group, "cgroup.procs"), "latin1").split("\n").filter(Boolean).map(Number);
  } catch {
    return [];
  }
}

function entriesOf(folder: string): readonly string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}

/** Strips the interpreter that the kernel prepends to a script, e.g. `/bin/sh /usr/local/bin/dqlite-demo`. */
function commandOf(pid: number): readonly string[] {
  const words = wordsOf(pid, "cmdline");
  return words[1]?.startsWith("/") === true && /\/(ba|da)?sh$/.test(words[0] ?? "") ? words.slice(1) : words;
}

function wordsOf(pid: number, file: string): readonly string[] {
  return readFrom(pid, file).split("\0").slice(0, -1);
}

/** Empty when the process has ended. */
function readFrom(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "latin1");
  } catch {
    return "";
  }
}

function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // It has ended.
  }
}

// Reads a machine's journal from the host, which also works while the machine is off.

/** How one service invocation ended. */
interface ServiceExit {
  /** Whether systemd was told to stop it. */
  readonly isStopped: boolean;
  /** Whether systemd will start it again by itself, as the unit's `Restart=` says. */
  readonly isRestarted: boolean;
  /** Null after a clean exit or a signal. */
  readonly exitCode: number | null;
  /** E.g. `SIGKILL`, when that ended it. */
  readonly signal: string | null;
}

/** Of systemd's sd-messages.h. */
const STOPPING = "de5b426a63be47a7b6ac3eaac82e2f6f";
/** Not logged for a clean exit. */
const PROCESS_EXITED = "98e322203f7a4ed290d09fe03c09fe15";
const SUCCEEDED = "7ad2d189f7e94e70a38c781354912448";
const RESTART_SCHEDULED = "5eb03494b6584870a536b337290809b3";

interface Message {
  readonly MESSAGE_ID: string;
  readonly EXIT_CODE?: string;
  /** The exit code, or the number of the signal. */
  readonly EXIT_STATUS?: string;
}

const TELLS_WITHIN_MS = 1000;
const ASK_EVERY_MS = 20;

/**
 * Waits for systemd to log a process's exit. Null if the machine is off or the journal is gone.
 * @param invocation the process's `INVOCATION_ID`.
 */
async function awaitServiceExit(journal: string, invocation: string): Promise<ServiceExit | null> {
  for (const untilMs = performance.now() + TELLS_WITHIN_MS; performance.now() < untilMs; await delay(ASK_EVERY_MS)) {
    const fate = await toldOf(journal, invocation);
    if (fate !== null) return fate;
  }
  return null;
}

async function toldOf(journal: string, invocation: string): Promise<ServiceExit | null> {
  const fields = "--output-fields=MESSAGE_ID,EXIT_CODE,EXIT_STATUS";
  const asked = [`--directory=${journal}`, "--output=json", fields, "--quiet", `INVOCATION_ID=${invocation}`];
  const { stdout } = await promisify(execFile)("journalctl", asked).catch(() => ({ stdout: "" }));
  const messages = stdout.split("\n").flatMap((line) => (line === "" ? [] : [JSON.parse(line) as Message]));
  const has = (id: string): boolean => messages.some(({ MESSAGE_ID }) => MESSAGE_ID === id);
  if (!has(PROCESS_EXITED) && !has(SUCCEEDED)) return null;
  const { EXIT_CODE, EXIT_STATUS = "" } = messages.find(({ MESSAGE_ID }) => MESSAGE_ID === PROCESS_EXITED) ?? {};
  return {
    isStopped: has(STOPPING),
    isRestarted: has(RESTART_SCHEDULED),
    exitCode: EXIT_CODE === "exited" ? Number(EXIT_STATUS) : null,
    signal: EXIT_CODE === "killed" || EXIT_CODE === "dumped" ? nameOf(Number(EXIT_STATUS)) : null,
  };
}

/** Distinguishes reboot from poweroff by the last target that systemd reached. */
export async function wasToldToReboot(disk: string): Promise<boolean> {
  const last = [
    "--output=cat",
    "--quiet",
    "--lines=1",
    "UNIT=reboot.target",
    "+",
    "UNIT=poweroff.target",
    "+",
    "UNIT=halt.target",
  ];
  const { stdout } = await promisify(execFile)("journalctl", [`--directory=${journalOf(disk)}`, ...last]);
  return stdout.includes("reboot.target");
}

function journalOf(disk: string): string {
  return join(disk, "var/log/journal");
}

function nameOf(signal: number): string | null {
  return Object.entries(constants.signals).find(([, number]) => number === signal)?.[0] ?? null;
}

/** Appends to a file what a service writes, as it comes. */
function followJournal(journal: string, service: string, to: string): ChildProcess {
  const file = openSync(to, "a", 0o600);
  try {
    const how = ["--follow", "--lines=all", "--output=cat", `--unit=${service}.service`];
    return spawn("journalctl", [`--directory=${journal}`, ...how], { stdio: ["ignore", file, "ignore"] });
  } finally {
    closeSync(file);
  }
}
