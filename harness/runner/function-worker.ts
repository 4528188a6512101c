/** The process in which a runbook's function runs, so that it cannot hold up the recorder (runbook/code/function.ts). */
import { AsyncLocalStorage } from "node:async_hooks";
import { spawn, spawnSync, type SpawnOptions } from "node:child_process";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { getCallSites, inspect } from "node:util";
import { $, type Options, type ProcessPromise } from "zx/core";
import { exec, messageOf, millisecondsOf, unknownName } from "../core/index.ts";
import type { DeclaredDrill } from "../drill/index.ts";
import { UNSET_LIST_VARIABLE } from "../machine/index.ts";
import {
  ETCDCTL_VARIABLES,
  type FromFunction,
  type RunbookContext,
  type RunbookMachine,
  type Shell,
  type ToFunction,
} from "../runbook/index.ts";
import { importUserModule } from "./user-module.ts";

type Start = Extract<FromFunction, { kind: "begin" }>["start"];

const [path = "", part, caseName] = process.argv.slice(2);
const send = (message: FromFunction): unknown => process.send?.(message);
const currentStep = new AsyncLocalStorage<{ readonly start: Start; hasParts: boolean }>();
const commands = new Map<number, ProcessPromise>();
/** The innermost step in which each error was thrown. */
const stepByError = new Map<unknown, Start>();
const userFiles = new Set([path]);
let machines: ToFunction["machines"] = [];
let wait: ToFunction["wait"] = null;
let lastKey = 0;

/** The drill has no such machine. */
class LackError extends Error {}

/** Describes a step at the place that has called the calling function. */
function startAtCaller(fields: Partial<Start>): Start {
  const { lineNumber: line = 1, scriptName = path } = getCallSites(3)[2] ?? {};
  const [file, parent] = [scriptName.startsWith("file:") ? fileURLToPath(scriptName) : path, currentStep.getStore()];
  userFiles.add(file);
  if (parent !== undefined) parent.hasParts = true;
  const id = fields.id ?? parent?.start.id ?? "";
  return { node: "workstation", ...fields, id, file, line, unit: parent?.start.unit ?? String(lastKey) };
}

async function runStep<T>(start: Start, body: () => T): Promise<Awaited<T>> {
  const [key, step] = [++lastKey, { start, hasParts: false }];
  send({ kind: "begin", key, start });
  if (wait !== null) await exec("/bin/sh", ["-c", wait]);
  try {
    return await currentStep.run(step, body);
  } catch (error) {
    if (!stepByError.has(error)) stepByError.set(error, start);
    step.hasParts = true;
    throw error;
  } finally {
    send({ kind: "end", key, ...(!step.hasParts && { exitCode: 0 }) });
  }
}

/** The arguments of `spawn` that run a command on the machine. */
function onMachine(name: string, command: string, { cwd, env = {}, ...options }: SpawnOptions) {
  const [program = "bash", ...prefix] = machines.find((machine) => machine.name === name)?.prefix ?? [];
  // Only a call of etcdctl gets the presets, and not one for a flag that it gives itself, which etcdctl would refuse.
  const unset = ETCDCTL_VARIABLES.filter(
    (variable) =>
      !/\betcdctl\b/.test(command) || new RegExp(`--${variable.slice("ETCDCTL_".length)}\\b`, "i").test(command),
  );
  const variables = [
    ...unset.map((variable) => `--unset=${variable}`),
    ...Object.entries({ [UNSET_LIST_VARIABLE]: unset.join(" "), ...env }).map((pair) => pair.join("=")),
  ];
  const args =
    prefix.length === 0
      ? ["--norc", "-c", `echo '${name} is off, or has no shell' >&2; exit 255`]
      : [...prefix, "env", `--chdir=${String(cwd ?? "/root")}`, ...variables, "bash", "--norc", "-c", command];
  return [program, args, { ...options, shell: false }] as const;
}

/** Makes the command wait at the gate. zx starts it at once, so this cannot be awaited. */
function behindGate([program, args, options]: ReturnType<typeof onMachine>): ReturnType<typeof onMachine> {
  return wait === null
    ? [program, args, options]
    : ["/bin/sh", ["-c", `${wait} exec "$@"`, "sh", program, ...args], options];
}

function shellOf(node: string, options: Partial<Options> = {}): Shell {
  return ((pieces: TemplateStringsArray | Partial<Options>, ...values: unknown[]) => {
    if (!("raw" in pieces)) return shellOf(node, { ...options, ...pieces });
    const [start, key] = [startAtCaller({ node }), ++lastKey];
    const command = $({
      ...{ env: {}, ...options, cwd: process.cwd(), sync: false },
      spawn: ((text: string, _: unknown, own: SpawnOptions) =>
        spawn(...behindGate(onMachine(node, text, { ...own, cwd: options.cwd })))) as typeof spawn,
      log: (entry) => {
        // Not `entry.cmd`, which has the values filled in.
        if (entry.kind === "cmd") send({ kind: "begin", key, start: { ...start, command: pieces.join("${…}") } });
        if (entry.kind === "stdout" || entry.kind === "stderr") send({ kind: "output", key, chunk: entry.data });
        if (entry.kind === "end") send({ kind: "end", key, exitCode: entry.exitCode ?? 255 });
      },
    })(pieces, ...values);
    commands.set(key, command);
    return command;
  }) as Shell;
}

function machineOf(wanted: string): RunbookMachine {
  const found = machines.find(({ name, roles }) => name === wanted || roles.includes(wanted));
  if (found === undefined)
    throw new LackError(
      unknownName(
        "machine",
        wanted,
        machines.flatMap(({ name, roles }) => [name, ...roles]),
      ),
    );
  const { address, kubeconfig, name, peerUrl, status } = found;
  const kubeConfig = async () => {
    const text = kubeconfig ?? String(spawnSync(...onMachine(name, "cat ~/.kube/config", {})).stdout);
    if (text === "") throw new LackError(`${name} has no access to a Kubernetes API`);
    const config = new (await import("@kubernetes/client-node")).KubeConfig();
    config.loadFromString(text);
    return config as Awaited<ReturnType<RunbookMachine["kubeConfig"]>>;
  };
  return { name, address, peerUrl, status, $: shellOf(name), kubeConfig };
}

const context: RunbookContext = {
  ...(new Object() as Pick<RunbookContext, "failed" | "healthy" | "survivor" | "workstation">),
  get members() {
    return machines.filter(({ isMember }) => isMember).map(({ name }) => machineOf(name));
  },
  machine: machineOf,
  step: (id, body) => runStep(startAtCaller({ id }), body),
  waitFor: (id, condition, { timeout = "1m" } = {}) =>
    runStep(startAtCaller({ id }), async () => {
      for (const deadlineMs = performance.now() + millisecondsOf(timeout); ; await delay(250)) {
        const [last] = await Promise.allSettled([Promise.try(condition)]);
        if (last.status === "fulfilled" && last.value !== false && Object(last.value).ok !== false) return;
        if (last.status === "rejected" && last.reason instanceof LackError) throw last.reason;
        const reason = last.status === "rejected" ? messageOf(last.reason).replace(/\n +at [^]*/, "") : "it is false";
        if (performance.now() > deadlineMs) throw new Error(`Not within ${timeout}: ${reason}`);
      }
    }),
};
for (const name of ["failed", "healthy", "survivor", "workstation"])
  Object.defineProperty(context, name, { get: () => machineOf(name) });

/** Reports the failed command, or else a step at the line that threw. */
function fail(error: unknown): void {
  let [failedKey] = [...commands].find(([, command]) => command.output === error) ?? [];
  if (failedKey === undefined) {
    const frames = [...String(Object(error).stack).matchAll(/(file:\/\/[^:]+):(\d+):\d+/g)];
    const [, url, line] = frames.find(([, frame = ""]) => userFiles.has(fileURLToPath(frame))) ?? [];
    const step = stepByError.get(error) ?? { id: "The function", line: 1, node: "workstation", unit: "" };
    failedKey = ++lastKey;
    send({
      kind: "begin",
      key: failedKey,
      start: { ...step, ...(url && { file: fileURLToPath(url), line: Number(line) }) },
    });
    send({
      kind: "output",
      key: failedKey,
      chunk: error instanceof Error ? `${error.name}: ${error.message}` : inspect(error),
    });
  }
  send({ kind: "done", failedKey, ...(error instanceof LackError && { lacks: error.message.replace(/\.$/, "") }) });
}

try {
  const exported = (await importUserModule(path)).default;
  const drill = ([exported].flat() as (DeclaredDrill | undefined)[]).find((one) => (one?.case ?? "") === caseName);
  const run = typeof exported === "function" ? exported : drill?.[part === "recovery" ? "code" : "backup"]?.run;
  if (run === undefined) throw new Error("expected a function as its default export");
  process.on("message", (message: ToFunction) => ({ machines, wait } = message));
  process.on("disconnect", () => process.exit());
  process.on("uncaughtException", fail);
  process.once("message", () => {
    // A command that the function has not awaited still belongs to it.
    const awaitCommands = async () => Promise.all([...commands.values()].filter(({ stage }) => stage === "running"));
    Promise.try(() => run(context))
      .then(awaitCommands)
      .then(() => send({ kind: "done" }), fail);
  });
  send({ kind: "loaded" });
} catch (error) {
  send({ kind: "loaded", error: messageOf(error) });
}
