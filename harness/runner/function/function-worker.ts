/** The process in which a runbook's function runs, so that it cannot hold up the recorder (runbook/execute/code/function.ts). */
import { setTimeout as delay } from "node:timers/promises";
import { execa } from "execa";
import { commandLineOn } from "../../sandbox/cluster/index.ts";
import { messageOf, millisecondsOf, unknownName, type Duration } from "../../core/index.ts";
import type { DeclaredDrill } from "../../drill/phases/index.ts";
import type { Machine } from "../../sandbox/machine/index.ts";
import type { KubeConfig, MachineFacts, RunbookContext, RunbookFunction, ToFunction } from "../../runbook/index.ts";
import { createFunctionMachine } from "./function-machine.ts";
import { MissingDependencyError, send, StepReporter } from "./function-steps.ts";
import { importUserModule } from "../load/user-module.ts";

const RETRY_AFTER_MS = 250;

const [path = "", part, caseName] = process.argv.slice(2);
const steps = new StepReporter(path);
const machineByName = new Map<string, Machine>();
let allFacts: readonly MachineFacts[] = [];

// Getters, since a drill need not have every role.
const context: RunbookContext = {
  get workstation() {
    return findMachine("workstation");
  },
  get survivor() {
    return findMachine("survivor");
  },
  get failed() {
    return findMachine("failed");
  },
  get healthy() {
    return findMachine("healthy");
  },
  get members() {
    return allFacts.filter(({ isMember }) => isMember).map(({ name }) => findMachine(name));
  },
  machine: findMachine,
  statusOf: ({ name }) => factsOf(name).status,
  kubeConfigOf,
  step: (id, body) => steps.runStep(steps.startAtCaller({ id }), body),
  waitFor: (id, condition, { timeout = "1m" } = {}) =>
    steps.runStep(steps.startAtCaller({ id }), async () => retry(condition, timeout)),
};

function factsOf(nameOrRole: string): MachineFacts {
  const facts = allFacts.find(({ name, roles }) => name === nameOrRole || roles.includes(nameOrRole));
  if (facts !== undefined) return facts;

  const knownNames = allFacts.flatMap(({ name, roles }) => [name, ...roles]);
  throw new MissingDependencyError(unknownName("machine", nameOrRole, knownNames));
}

function findMachine(nameOrRole: string): Machine {
  const { name } = factsOf(nameOrRole);
  const machine = machineByName.get(name) ?? createFunctionMachine(() => factsOf(name), steps);
  machineByName.set(name, machine);
  return machine;
}

async function kubeConfigOf({ name }: Machine): Promise<KubeConfig> {
  const facts = factsOf(name);
  const text = facts.kubeconfig ?? (await readKubeconfig(facts));
  if (text === "") throw new MissingDependencyError(`${name} has no access to a Kubernetes API`);

  const client = await import("@kubernetes/client-node");
  const config = new client.KubeConfig();
  config.loadFromString(text);
  return config as KubeConfig;
}

/** This is no step, since a step's output is recorded. */
async function readKubeconfig(facts: MachineFacts): Promise<string> {
  const [program = "", ...args] = commandLineOn(facts, "cat ~/.kube/config");
  const { stdout } = await execa(program, args, { reject: false, stdin: "ignore" });
  return stdout;
}

async function retry(condition: () => unknown, timeout: Duration): Promise<void> {
  const deadlineMs = performance.now() + millisecondsOf(timeout);

  while (true) {
    const reason = await whyUnmet(condition);
    if (reason === undefined) return;
    if (performance.now() > deadlineMs) throw new Error(`Timed out after ${timeout}: ${reason}`);

    await delay(RETRY_AFTER_MS);
  }
}

async function whyUnmet(condition: () => unknown): Promise<string | undefined> {
  try {
    const value = await condition();
    return value === false || Object(value).ok === false ? "it is false" : undefined;
  } catch (error) {
    if (error instanceof MissingDependencyError) throw error;

    // zx puts a stack into the message.
    return messageOf(error).replace(/\n +at [^]*/, "");
  }
}

async function loadFunction(): Promise<RunbookFunction> {
  const { default: exported } = await importUserModule(path);
  if (typeof exported === "function") return exported as RunbookFunction;

  const cases = [exported].flat() as (DeclaredDrill | undefined)[];
  const drill = cases.find((candidate) => (candidate?.case ?? "") === caseName);
  const code = part === "recovery" ? drill?.code : drill?.backup;
  if (code?.run === undefined) throw new Error("expected a function as its default export");

  return code.run;
}

async function follow(runbook: RunbookFunction): Promise<void> {
  try {
    await runbook(context);
    await steps.awaitCommands();
    send({ kind: "done" });
  } catch (error) {
    steps.fail(error);
  }
}

try {
  const runbook = await loadFunction();

  process.on("message", ({ machines, wait }: ToFunction) => {
    allFacts = machines;
    steps.wait = wait;
  });
  process.once("message", () => void follow(runbook));
  process.on("disconnect", () => process.exit());
  process.on("uncaughtException", (error) => steps.fail(error));

  send({ kind: "loaded" });
} catch (error) {
  send({ kind: "loaded", error: messageOf(error) });
}
