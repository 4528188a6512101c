/** Runs a runbook's steps in order on their machines and records the results. Stops at the first failure and never retries. */
import { basename, join, posix } from "node:path";
import type { Cluster } from "../cluster/index.ts";
import { runSecrets, type RunContext } from "../core/index.ts";
import {
  hasSucceeded,
  type MemberStatus,
  type RunbookPart,
  type Variant,
  type Recorder,
  type StepEntry,
} from "../ledger/index.ts";
import { UNSET_LIST_VARIABLE, type BlockResult, type Machine, type ShellSession } from "../machine/index.ts";
import type { RoleBinding } from "../store/index.ts";
import type { OpenCode } from "./code/runner.ts";
import { StepLog } from "./code/step-log.ts";
import {
  isInterruptedAt,
  NOT_SET_MESSAGE,
  runsInVariant,
  stepsOf,
  WORKSTATION_ROLE,
  type Runbook,
  type RunbookStep,
  type StartedStep,
} from "./runbook.ts";
import { openStepOutput } from "./step-output.ts";

/** The cluster that the steps operate on. */
export interface Target {
  /** The node for each role (a machine name in the runbook, e.g. `survivor`). A role without a node is "unbound". */
  readonly bindings: readonly RoleBinding[];
  /** What the diagnosis has found out for the shells, e.g. `FAILED_MEMBER_ID`. */
  readonly variables?: Readonly<Record<string, string>>;
  /** The cluster's machines. They are only used to run steps, since nothing but the runbook may change the cluster. */
  readonly cluster: Pick<Cluster, "nodes" | "workstation" | "roleEnvironment"> & Partial<Pick<Cluster, "probeAccess">>;
  /** What each member showed at the diagnosis. */
  readonly statuses?: readonly MemberStatus[];
}

export interface FollowOptions extends Target {
  readonly runbook: Runbook;
  readonly part: RunbookPart;
  /** The value selected for each choice that steps test with `if`. Null if the runbook has no choices. */
  readonly variant: Variant | null;
  /** Looks up the cluster selected by a `namesCluster` step. Returns null for an unknown name. */
  readonly findCluster?: (name: string) => Promise<Target | null>;
  readonly recorder: Recorder;
  readonly run: RunContext;
  /** Stops the runbook after this unit of steps, and follows it again from the top in new shells. */
  readonly interruption?: {
    readonly afterUnit: number;
    /** Called at the interruption, and before each step of the second start. The runbook waits for it. Never throws. */
    readonly look: () => Promise<void>;
  };
}

/** The options of one start from the top. */
export interface StartOptions extends FollowOptions {
  readonly isSecondStart?: true;
}

/**
 * Runs the runbook's preparation or recovery steps, and records each. After a step fails, the remaining ones are
 * recorded as skipped. Steps of another variant are recorded as not chosen. Each machine keeps one shell for all its
 * steps, until a step selects another cluster.
 * @returns whether every step ended as the plan expects. A failing step does not throw.
 * @throws DrillError `environment` if code needs what the drill lacks; the run's abort reason, without recording the interrupted step.
 */
export async function followRunbook(options: FollowOptions): Promise<boolean> {
  const { runbook, part, recorder, run } = options;
  run.signal.throwIfAborted();
  let firstStartCount = 0;
  const countOf = (which: RunbookPart): number =>
    runbook.runners?.[which]?.stepCount ?? stepsOf(runbook, which).length + (which === part ? firstStartCount : 0);
  const record = (event: "ended" | "started"): void => {
    const counts = { preparationSteps: countOf("preparation"), steps: countOf("recovery") };
    recorder.record({ kind: "runbook", atMs: run.clock.nowMs(), part, event, ...counts });
  };
  record("started");
  const runner = runbook.runners?.[part];
  const start = async (own: StartOptions): Promise<boolean> => (runner ? followCode(runner, own) : followSteps(own));
  let isSuccess = await start(options);
  if (isSuccess && options.interruption !== undefined) {
    firstStartCount = stepsOf(runbook, part).filter(({ unit = 0 }) => !isInterruptedAt(unit, options)).length;
    await options.interruption.look();
    isSuccess = await start({ ...options, isSecondStart: true });
  }
  record("ended");
  return isSuccess;
}

async function followCode(runner: OpenCode, options: StartOptions): Promise<boolean> {
  const log = new StepLog(runner.code, options);
  const find = (name: string): NamedMachine | null => machineFor(name, options);
  using onExit = new DisposableStack();
  onExit.defer(() => {
    const { start } = log.running.findLast((step) => step.start.unit !== "") ?? {};
    if (start !== undefined) recordInterruption({ ...start, file: start.file ?? runner.code.file }, options);
  });
  const ending = await runner
    .run({ ...options, log, find, variables: variablesOf(options) })
    .catch(async (error: unknown) => {
      await log.close(null);
      throw error;
    });
  await log.close(log.isInterrupted ? null : ending);
  runner.stepCount += log.count;
  return log.isInterrupted || ending.failed.length === 0;
}

/** If the run was interrupted, records where. The step itself is not recorded, since it would look like a failure. */
function recordInterruption({ file, line, node }: StartedStep, { recorder, run }: FollowOptions): void {
  const message = `stopped at ${file}:${line} on ${node}`;
  if (run.signal.aborted)
    recorder.record({
      kind: "run-error",
      atMs: run.clock.nowMs(),
      outcome: "interrupted",
      phase: "run",
      message,
      stoppedStep: true,
    });
}

/** The variables that describe the nodes and roles. */
function variablesOf({ bindings, cluster, variables }: Target): Readonly<Record<string, string>> {
  const nodeNamesAsRoles = cluster.nodes.map((node) => ({ role: node.name, node: node.name, reason: "" }));
  return { ...cluster.roleEnvironment([...nodeNamesAsRoles, ...bindings]), ...variables };
}

async function followSteps(options: StartOptions): Promise<boolean> {
  const { interruption, isSecondStart, runbook, part, recorder, run } = options;
  const record = (entry: StepEntry): void => recorder.record({ ...entry, ...(isSecondStart && { again: true }) });
  await using shells = new MachineShells(options);
  let hasFailed = false;
  const follow = async (step: RunbookStep): Promise<void> => {
    if (!runsInVariant(step, options.variant)) return record(notRunEntry(step, "not-chosen", run.clock.nowMs()));
    const machine = hasFailed ? null : machineFor(step.role, shells.currentTarget);
    if (machine !== null && isSecondStart) await interruption?.look();
    const entry =
      machine === null
        ? notRunEntry(step, "skipped", run.clock.nowMs())
        : await runStep(step, runbook.steps.indexOf(step) + 1, await shells.on(machine, step.isSnapshot), options);
    record(entry);
    const lastLine = entry.outputTail.trimEnd().split("\n").at(-1) ?? "";
    if (!hasSucceeded(entry) || (step.namesCluster && !(await shells.findCluster(lastLine)))) hasFailed = true;
  };
  for (const steps of Map.groupBy(stepsOf(runbook, part), (step) => step.parallel ?? step).values()) {
    if (!hasFailed && isInterruptedAt(steps[0]?.unit ?? 0, options)) break;
    const lanes = Map.groupBy(steps, ({ role }) => machineFor(role, shells.currentTarget)?.name);
    // Let every machine end its step before an error closes the shells.
    const results = await Promise.allSettled(
      lanes.values().map(async (lane) => {
        for (const step of lane) await follow(step);
      }),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }
  return !hasFailed;
}

/** The machine for a runbook role (e.g. `survivor`) and its name in the ledger. Null if there are none or several. */
function machineFor(role: string, { cluster, bindings }: Target): NamedMachine | null {
  if (role === WORKSTATION_ROLE) return { name: WORKSTATION_ROLE, machine: cluster.workstation };
  const [binding, ...otherBindings] = bindings.filter((candidate) => candidate.role === role);
  if (otherBindings.length > 0) return null;
  const node = cluster.nodes.find((candidate) => candidate.name === (binding === undefined ? role : binding.node));
  return node === undefined ? null : { name: node.name, machine: node.machine };
}

export interface NamedMachine {
  readonly name: string;
  readonly machine: Machine;
}

interface MachineShell {
  readonly name: string;
  readonly session: ShellSession;
  readonly environment: Readonly<Record<string, string>>;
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

  async on({ name, machine }: NamedMachine, isSnapshot: boolean): Promise<MachineShell> {
    const [key, unset] = isSnapshot ? [`${name} snapshot`, []] : [name, this.#options.runbook.unset];
    const existingShell = this.#open.get(key);
    if (existingShell !== undefined) return existingShell;
    const environment = {
      ...variablesOf(this.currentTarget),
      ...(unset.length > 0 && { [UNSET_LIST_VARIABLE]: unset.join(" ") }),
    };
    const session = this.#stack.use(await machine.openSession(environment));
    runSecrets.addVariables({ ...machine.environment, ...environment });
    const shell = { name, session, environment };
    this.#open.set(key, shell);
    return shell;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
  }
}

async function runStep(
  step: RunbookStep,
  stepNumber: number,
  { environment, name, session }: MachineShell,
  options: StartOptions,
): Promise<StepEntry> {
  const { isSecondStart, recorder, run, runbook } = options;
  run.signal.throwIfAborted();
  const started = { file: runbook.file, id: step.id, line: step.line, node: name };
  runbook.onStepStart?.(started);
  const fileName = `${isSecondStart ? "again-" : ""}${String(stepNumber).padStart(2, "0")}-line-${step.line}.txt`;
  const output = await openStepOutput(join(run.evidenceDir, "steps", fileName), runSecrets);
  const expandVariables = (text: string): string =>
    text.replaceAll(/\{\{([A-Z\d_]+)\}\}/g, (match, variable: string) => environment[variable] ?? match);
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
    if (result.status !== "ran" || result.exitCode !== 0) run.signal.throwIfAborted();
  } catch (error) {
    recordInterruption(started, options);
    throw error;
  } finally {
    capturedOutput = await output.close();
  }
  if (capturedOutput.error !== null) {
    const message = `the output of step "${step.id}" could not be kept in ${fileName}: ${capturedOutput.error}; free space there, or choose another folder with --out`;
    recorder.record({ kind: "run-error", atMs: run.clock.nowMs(), outcome: "broken", phase: "runbook", message });
  }
  return {
    ...commonFields(step, run.clock.nowMs()),
    command: expandVariables(step.command),
    ...(capturedOutput.tail.includes(NOT_SET_MESSAGE) && { planLine: step.variablesLine }),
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

function commonFields(step: RunbookStep, atMs: number) {
  const {
    command: _command,
    isSnapshot: _isSnapshot,
    namesCluster: _names,
    text: _text,
    timeoutMs: _timeout,
    variablesLine: _line,
    ...fields
  } = step;
  return { kind: "step", atMs, ...fields } as const;
}
