/** Runs a runbook's steps in order on their machines and records the results. Stops at the first failure and never retries. */
import { basename, join, posix } from "node:path";
import { DrillError, secretFinder, type RunContext, type SecretFinder } from "../core/index.ts";
import type { RunbookPart, Variant, Recorder, StepEntry } from "../ledger/index.ts";
import { UNSET_LIST_VARIABLE, type BlockResult, type Machine, type ShellSession } from "../machine/index.ts";
import type { Cluster, RoleBinding } from "../store/index.ts";
import { formatProblem, runsInVariant, stepsOf, WORKSTATION_ROLE, type Runbook, type RunbookStep } from "./runbook.ts";
import { openStepOutput } from "./step-output.ts";

/** The cluster that the steps operate on. */
export interface Target {
  /** The node for each role (a machine name in the runbook, e.g. `survivor`). A role without a node is "unbound". */
  readonly bindings: readonly RoleBinding[];
  /** The cluster's machines. They are only used to run steps, since nothing but the runbook may change the cluster. */
  readonly cluster: Pick<Cluster, "nodes" | "workstation" | "roleEnvironment">;
}

export interface FollowOptions extends Target {
  readonly runbook: Runbook;
  readonly part: RunbookPart;
  /** The value selected for each choice that steps test with `if=CHOICE:VALUE`. Null if the runbook has no choices. */
  readonly variant: Variant | null;
  /** Looks up the cluster selected by a `names=cluster` step. Returns null for an unknown name. */
  readonly findCluster?: (name: string) => Promise<Target | null>;
  readonly recorder: Recorder;
  readonly run: RunContext;
}

/**
 * Runs the runbook's preparation or recovery steps, and records each. After a step fails, the remaining ones are
 * recorded as skipped. Steps whose `if=` does not hold are recorded as not chosen. Each machine keeps one shell for all
 * its steps, until a step selects another cluster.
 * @returns whether every step ran and exited with 0. A failing step does not throw.
 * @throws the run's abort reason, without recording the interrupted step.
 * @throws DrillError `usage`, before running anything, if the runbook is invalid.
 */
export async function followRunbook(options: FollowOptions): Promise<boolean> {
  const { runbook, part, recorder, run } = options;
  assertValid(runbook);
  run.signal.throwIfAborted();
  const steps = stepsOf(runbook, part);
  const firstStepNumber = part === "preparation" ? 1 : stepsOf(runbook, "preparation").length + 1;
  const recordRunbookEvent = (event: "started" | "ended"): void => {
    const { length: blocks } = runbook.blocks;
    // Count the blocks that are not steps, so that a check can verify that no block was overlooked.
    const proseBlocks = runbook.blocks.filter((block) => block.kind === "prose").length;
    recorder.record({
      kind: "runbook",
      atMs: run.clock.nowMs(),
      part,
      event,
      blocks,
      preparationSteps: stepsOf(runbook, "preparation").length,
      steps: stepsOf(runbook, "recovery").length,
      proseBlocks,
    });
  };

  recordRunbookEvent("started");
  await using machineShells = new MachineShells(options);
  let allStepsSucceeded = true;
  for (const [index, step] of steps.entries()) {
    if (!runsInVariant(step, options.variant)) {
      recorder.record(notRunEntry(step, "not-chosen", run.clock.nowMs()));
      continue;
    }
    const machine = allStepsSucceeded ? machineFor(step.role, machineShells.currentTarget) : null;
    if (machine === null) {
      allStepsSucceeded = false;
      recorder.record(notRunEntry(step, "skipped", run.clock.nowMs()));
      continue;
    }
    const entry = await runStep(step, firstStepNumber + index, await machineShells.on(machine), options);
    recorder.record(entry);
    allStepsSucceeded = entry.status === "ran" && entry.exitCode === 0;
    if (allStepsSucceeded && step.namesCluster)
      allStepsSucceeded = await machineShells.findCluster(entry.outputTail.trimEnd().split("\n").at(-1) ?? "");
  }
  recordRunbookEvent("ended");
  return allStepsSucceeded;
}

function assertValid(runbook: Runbook): void {
  if (runbook.problems.length === 0) return;
  const problemList = runbook.problems.map(formatProblem).join("\n");
  throw new DrillError(
    "usage",
    "runbook",
    `the runbook cannot be followed before its problems are put right:\n${problemList}`,
  );
}

/** The machine for a runbook role (e.g. `survivor`) and its name in the ledger. Null if there are none or several. */
function machineFor(role: string, { cluster, bindings }: Target): NamedMachine | null {
  if (role === WORKSTATION_ROLE) return { name: WORKSTATION_ROLE, machine: cluster.workstation };
  const [binding, ...otherBindings] = bindings.filter((candidate) => candidate.role === role);
  if (otherBindings.length > 0) return null;
  const node = cluster.nodes.find((candidate) => candidate.name === (binding === undefined ? role : binding.node));
  return node === undefined ? null : { name: node.name, machine: node.machine };
}

interface NamedMachine {
  readonly name: string;
  readonly machine: Machine;
}

interface MachineShell {
  readonly name: string;
  readonly session: ShellSession;
  readonly environment: Readonly<Record<string, string>>;
  /** The secrets to redact from the shell's output. */
  readonly secrets: SecretFinder;
}

/** Keeps one open shell per machine, even if the runbook refers to that machine by several names. */
class MachineShells implements AsyncDisposable {
  readonly #options: FollowOptions;
  readonly #open = new Map<string, MachineShell>();
  #stack = new AsyncDisposableStack();
  /** The cluster that the next step operates on. */
  currentTarget: Target;

  constructor(options: FollowOptions) {
    this.#options = options;
    this.currentTarget = options;
  }

  /** Switches to the named cluster, with new shells. @returns false if it does not exist. */
  async findCluster(name: string): Promise<boolean> {
    const currentTarget = (await this.#options.findCluster?.(name)) ?? null;
    if (currentTarget === null) return false;
    const previousShells = this.#stack;
    this.#stack = new AsyncDisposableStack();
    this.#open.clear();
    this.currentTarget = currentTarget;
    await previousShells.disposeAsync();
    return true;
  }

  async on({ name, machine }: NamedMachine): Promise<MachineShell> {
    const existingShell = this.#open.get(name);
    if (existingShell !== undefined) return existingShell;
    const { cluster, bindings } = this.currentTarget;
    const nodeNamesAsRoles = cluster.nodes.map((node) => ({ role: node.name, node: node.name, reason: "" }));
    const environment = {
      ...cluster.roleEnvironment([...nodeNamesAsRoles, ...bindings]),
      ...etcdctlVariablesToUnset(this.#options.runbook),
    };
    const session = this.#stack.use(await machine.openSession(environment));
    // The shell does not inherit the harness's environment. Redact the secrets in it anyway, in case they get printed.
    const secrets = secretFinder(process.env, machine.environment, environment);
    const shell = { name, session, secrets, environment };
    this.#open.set(name, shell);
    return shell;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
  }
}

/** Lists the ETCDCTL_* variables to unset because the runbook passes them as flags. etcdctl rejects the duplicate. */
function etcdctlVariablesToUnset(runbook: Runbook): Readonly<Record<string, string>> {
  const commands = stepsOf(runbook)
    .map(({ command = "" }) => command)
    .filter((command) => !/\b(?:curl|exec) /.test(command));
  const flags = new Set(commands.join("\n").match(/(?<=--)(?:endpoints|cacert|cert|key)(?=[= ])/g));
  return flags.size === 0
    ? {}
    : { [UNSET_LIST_VARIABLE]: [...flags].map((flag) => `ETCDCTL_${flag.toUpperCase()}`).join(" ") };
}

async function runStep(
  step: RunbookStep,
  stepNumber: number,
  { environment, name, session, secrets }: MachineShell,
  { run, recorder }: FollowOptions,
): Promise<StepEntry> {
  run.signal.throwIfAborted();
  const fileName = `${String(stepNumber).padStart(2, "0")}-${step.id}.txt`;
  const output = await openStepOutput(join(run.evidenceDir, "steps", fileName), secrets);
  const expandVariables = (text: string): string =>
    step.command === undefined
      ? text
      : text.replaceAll(/\{\{([A-Z\d_]+)\}\}/g, (match, variable: string) => environment[variable] ?? match);
  const startMs = run.clock.nowMs();
  let result: BlockResult;
  let endMs: number;
  let capturedOutput;
  try {
    result = await session.run(expandVariables(step.text), {
      timeoutMs: step.timeoutMs,
      signal: run.signal,
      output: output.write,
    });
    endMs = run.clock.nowMs();
  } finally {
    capturedOutput = await output.close();
  }
  // Do not record an interrupted step: it would look like a runbook failure.
  if (run.signal.aborted && !(result.status === "ran" && result.exitCode === 0)) run.signal.throwIfAborted();
  if (capturedOutput.error !== null) {
    const message = `the output of step "${step.id}" could not be kept in ${fileName}: ${capturedOutput.error}; free space there, or choose another folder with --out`;
    recorder.record({ kind: "run-error", atMs: run.clock.nowMs(), outcome: "broken", phase: "runbook", message });
  }
  return {
    ...commonFields(step, run.clock.nowMs()),
    ...(step.command !== undefined && { command: secrets.redact(expandVariables(step.command)).text }),
    node: name,
    status: result.status,
    exitCode: result.status === "ran" ? result.exitCode : null,
    startMs,
    endMs,
    outputTail: capturedOutput.tail,
    outputBytes: capturedOutput.bytes,
    redactions: capturedOutput.redactions,
    outputFile: capturedOutput.error === null ? posix.join(basename(run.evidenceDir), "steps", fileName) : null,
  };
}

function notRunEntry(step: RunbookStep, status: "skipped" | "not-chosen", atMs: number): StepEntry {
  const emptyFields = { node: null, exitCode: null, startMs: null, endMs: null, outputFile: null } as const;
  return { ...commonFields(step, atMs), ...emptyFields, status, outputTail: "", outputBytes: 0, redactions: 0 };
}

function commonFields(
  step: RunbookStep,
  atMs: number,
): Pick<StepEntry, "kind" | "atMs" | "part" | "id" | "line" | "role" | "mutates" | "onlyIf"> {
  const { part, id, line, role, mutates, onlyIf } = step;
  return { kind: "step", atMs, part, id, line, role, mutates, onlyIf };
}
