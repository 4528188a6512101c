/** Runs a runbook's steps in order on their machines and records the results. Stops at the first failure. */
import { basename, posix } from "node:path";
import { hostNameOf, runSecrets } from "../../core/index.ts";
import { hasSucceeded, type Recorder, type RunbookPart, type StepEntry } from "../../ledger/index.ts";
import type { OpenCode } from "./code/runner.ts";
import { StepLog } from "./code/step-log.ts";
import {
  attemptSuffix,
  type NamedMachine,
  type PartOptions,
  type StartedStep,
  type StartOptions,
  type Target,
} from "./execute-options.ts";
import { HopelessStarts, type IsHopeless } from "./hopeless-starts.ts";
import { atOnce, cancelIfWaitingAfterStop, inTurn, type AwaitWaiting, type Lane } from "./machine-order.ts";
import { expandVariables, MachineShells, variablesOf, type MachineShell } from "./machine-shells.ts";
import { Reboots } from "./reboots.ts";
import { withRetries } from "./retry.ts";
import { stepsOf, type Runbook } from "./runbook.ts";
import { runsInVariant, UNSET_VARIABLE_MARKER, type RunbookStep } from "../plan/runbook-step.ts";
import { WORKSTATION_ROLE } from "../run-env.ts";
import { runWithSavedOutputs } from "./saved-outputs.ts";
import { saveShellState } from "./shell-state.ts";
import { awaitLastStderr } from "./stderr-pipe.ts";
import { openStepOutput, stepOutputPath } from "./step-output.ts";

export interface ExecuteOptions extends PartOptions {
  readonly runbook: Runbook;
}

type Start = ExecuteOptions & StartOptions;

/**
 * Runs the runbook's preparation or recovery steps, and records each. After a step fails, the remaining ones are
 * recorded as skipped. Steps of another variant are recorded as not chosen. Each machine keeps one shell for all its
 * steps, until a step selects another cluster.
 * @returns whether every step ended as the plan expects. A failing step does not throw.
 * @throws DrillError `environment` if code needs a role that has no machine; the run's abort reason, without recording the interrupted step.
 */
export async function executeRunbook(options: ExecuteOptions): Promise<boolean> {
  const { cluster, runbook, part, recorder, run } = options;
  run.signal.throwIfAborted();

  const countOf = (countedPart: RunbookPart): number =>
    runbook.runners?.[countedPart]?.stepCount ?? stepsOf(runbook, countedPart).length;
  const record = (event: "ended" | "started"): void => {
    const counts = { preparationSteps: countOf("preparation"), steps: countOf("recovery") };
    recorder.record({ kind: "runbook", atMs: run.clock.nowMs(), part, event, ...counts });
  };

  const machines = [...cluster.nodes, { name: WORKSTATION_ROLE, machine: cluster.workstation }];
  const reboots = new Reboots({ machines, recorder, run });

  await options.changeLog?.settle();
  record("started");
  let isSuccess = await executeFromTop({ ...options, reboots });
  if (isSuccess && options.repeatAfter !== undefined) {
    await options.repeatAfter();
    isSuccess = await executeFromTop({ ...options, reboots, isRepetition: true, recorder: markingRepeated(recorder) });
  }

  await options.changeLog?.settle();
  record("ended");
  return isSuccess;
}

function markingRepeated(recorder: Recorder): Recorder {
  return {
    ...recorder,
    record: (entry) => recorder.record(entry.kind === "step" ? { ...entry, repeated: true } : entry),
  };
}

async function executeFromTop(options: Start): Promise<boolean> {
  const { execute = executeUnattended } = options.runbook;
  const isSuccess = await execute(options);

  // A runbook may end with a reboot, which is then part of its work.
  await options.reboots?.awaitBoots();
  return isSuccess;
}

/** Executes the part once, up to its end or its first failure. */
export async function executeUnattended(options: Start): Promise<boolean> {
  const { part, runbook } = options;
  const runner = runbook.runners?.[part];
  if (runner !== undefined) return executeCode(runner, options);

  await using shells = new MachineShells(options);
  return await executeSteps(options, { steps: stepsOf(runbook, part), shells });
}

async function executeCode(runner: OpenCode, options: Start): Promise<boolean> {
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

  await log.close(ending);
  if (!options.isRepetition) runner.stepCount += log.count;
  return ending.failed.length === 0;
}

/** If the run was interrupted, records where. The step itself is not recorded, since it would look like a failure. */
function recordInterruption({ file, line, node }: StartedStep, { recorder, run }: ExecuteOptions): void {
  const message = `stopped at ${file}:${line} on ${node && hostNameOf(run, node)}`;
  if (run.signal.aborted) {
    recorder.record({
      kind: "run-error",
      atMs: run.clock.nowMs(),
      outcome: "interrupted",
      phase: "run",
      message,
      stoppedStep: true,
    });
  }
}

interface Course {
  readonly steps: readonly RunbookStep[];
  readonly shells: MachineShells;
  /** Called for each step that ran. */
  readonly onStepEnd?: (step: RunbookStep, isSuccess: boolean) => void;
}

export async function executeSteps(options: Start, course: Course): Promise<boolean> {
  const { quorum, recorder, run } = options;
  const { onStepEnd, shells } = course;
  const waitingSinceMsByStep = new Map<RunbookStep, number>();
  const stop = new AbortController();

  const execute = async (step: RunbookStep, awaitWaiting: AwaitWaiting, starts: HopelessStarts): Promise<void> => {
    if (!runsInVariant(step, options.variant)) {
      recorder.record(notRunEntry(step, "not-chosen", run.clock.nowMs()));
      return;
    }

    const machine = machineFor(step.role, shells.currentTarget);
    if (!stop.signal.aborted && machine !== null) await options.reboots?.awaitBoots(machine.name);
    if (stop.signal.aborted || machine === null) {
      recorder.record(notRunEntry(step, "skipped", run.clock.nowMs()));
      stop.abort();
      return;
    }

    const shell = await shells.for(step, machine);
    starts.noteStart(step);
    const ended = await cancelIfWaitingAfterStop(step, stop.signal, awaitWaiting, async (cancellation) =>
      runStep(step, shell, options, AbortSignal.any([cancellation, starts.signal])),
    );
    const isHopeless = ended.status === "cancelled" && starts.signal.aborted;
    const entry: StepEntry = isHopeless
      ? { ...ended, hopelessBecause: "different-clusters" }
      : withMayFailEdit(ended, step);

    const waitingSinceMs = waitingSinceMsByStep.get(step);
    recorder.record(waitingSinceMs === undefined ? entry : { ...entry, waitingSinceMs });
    onStepEnd?.(step, hasSucceeded(entry));
    if (options.savesShellState && !step.isSnapshot) await saveShellState(shell.session, run);

    if (!hasSucceeded(entry)) {
      stop.abort();
    } else if (step.namesCluster) {
      const lastLine = entry.outputTail.trimEnd().split("\n").at(-1) ?? "";
      const isFound = await shells.switchToCluster(lastLine);
      if (!isFound) stop.abort();
    }
  };

  const isStartHopeless: IsHopeless = async (step, unit, startMs) => {
    // A background job may still repair the cluster.
    if (shells.hasBackgroundJob) return false;

    const machine = machineFor(step.role, shells.currentTarget)?.machine;
    return machine !== undefined && (await quorum?.isStartHopeless?.(machine, unit, startMs)) === true;
  };

  const executeBlock = async (lanes: readonly Lane[], order: "at-once" | "in-turn"): Promise<void> => {
    const watch = stop.signal.aborted || lanes.length === 1 ? undefined : quorum?.watchBlock();
    const awaitWaiting: AwaitWaiting = async (step, signal) => {
      const machine = machineFor(step.role, shells.currentTarget)?.machine;
      return machine !== undefined && (await watch?.(machine, signal)) === true;
    };

    await using starts = new HopelessStarts(lanes, run.clock, isStartHopeless);
    const executeStep = async (step: RunbookStep): Promise<void> => {
      await execute(step, awaitWaiting, starts);
      starts.noteEnd(step);
    };
    if (order === "at-once") return await atOnce(lanes, executeStep);

    return await inTurn(lanes, executeStep, async (step, signal) => {
      const isWaiting = await awaitWaiting(step, signal);
      if (isWaiting) waitingSinceMsByStep.set(step, run.clock.nowMs());
      return isWaiting;
    });
  };

  const groups = Map.groupBy(course.steps, (step) => step.parallel ?? step.inTurn ?? step);
  for (const steps of groups.values()) {
    const [first] = steps;

    const lanes = [...Map.groupBy(steps, ({ role }) => machineFor(role, shells.currentTarget)?.name).values()];
    await executeBlock(lanes, first?.inTurn === undefined ? "at-once" : "in-turn");
  }
  return !stop.signal.aborted;
}

/** Adds the edit of the plan after which this failure would not stop the runbook. The judge decides whether to offer it. */
function withMayFailEdit(entry: StepEntry, { mayFailEdit }: RunbookStep): StepEntry {
  const wouldHelp = !hasSucceeded(entry) && hasSucceeded({ ...entry, expect: "any" });
  return wouldHelp && mayFailEdit !== undefined ? { ...entry, mayFailEdit } : entry;
}

/** The machine for a runbook role (e.g. `survivor`) and its name in the ledger. Null if there are none or several. */
export function machineFor(role: string, { cluster, bindings }: Target): NamedMachine | null {
  if (role === WORKSTATION_ROLE) return { name: WORKSTATION_ROLE, machine: cluster.workstation };
  const [binding, ...otherBindings] = bindings.filter((candidate) => candidate.role === role);
  if (otherBindings.length > 0) return null;
  const node = cluster.nodes.find((candidate) => candidate.name === (binding === undefined ? role : binding.node));
  return node === undefined ? null : { name: node.name, machine: node.machine };
}

async function runStep(
  step: RunbookStep,
  { environment, jobs, name, session, stderr }: MachineShell,
  options: Start,
  cancellation: AbortSignal,
): Promise<StepEntry> {
  const { recorder, run, runbook } = options;
  run.signal.throwIfAborted();
  const started = { file: runbook.file, id: step.id, line: step.line, node: name };
  runbook.onStepStart?.(started);

  const stepNumber = String(runbook.steps.indexOf(step) + 1).padStart(2, "0");
  const fileName = `${options.isRepetition ? "again-" : ""}${stepNumber}-line-${step.line}${attemptSuffix(options)}.txt`;
  const output = openStepOutput(stepOutputPath(run, fileName), runSecrets);
  stderr.listener = output.writeStderr;

  const startMs = (await options.changeLog?.settleBeforeStep()) ?? run.clock.nowMs();
  let result: Pick<StepEntry, "exitCode" | "status">;
  let retries: number;
  let endMs: number;
  let settling: Promise<unknown> | undefined;
  let capturedOutput;
  try {
    const onJobs = (pids: readonly number[]): void => jobs.update(pids, startMs);
    const signal = AbortSignal.any([run.signal, cancellation]);
    const limits = { timeoutMs: step.timeoutMs, signal, output: output.write, onJobs, printError: output.writeStderr };
    const expanded = { ...step, text: expandVariables(step.text, environment) };
    const attempts = withRetries(step, run, async () => runWithSavedOutputs(expanded, { name, session }, limits, run));

    ({ result, retries } = await attempts.catch((error: unknown) => {
      if (!cancellation.aborted) throw error;
      return { result: { status: "cancelled", exitCode: null }, retries: 0 } as const;
    }));
    endMs = run.clock.nowMs();
    settling = Promise.all([options.changeLog?.settle(endMs), options.reboots?.noteStepEnd(name, endMs)]);
    if (result.status !== "ran" || result.exitCode !== 0) run.signal.throwIfAborted();
  } catch (error) {
    recordInterruption(started, options);
    throw error;
  } finally {
    await awaitLastStderr();
    stderr.listener = undefined;
    [capturedOutput] = await Promise.all([output.close(), settling]);
  }

  if (capturedOutput.error !== null) {
    const message = `the output of step "${step.id}" could not be kept in ${fileName}: ${capturedOutput.error}; free up disk space`;
    recorder.record({ kind: "run-error", atMs: run.clock.nowMs(), outcome: "broken", phase: "runbook", message });
  }

  const lacksVariable = capturedOutput.tail.includes(UNSET_VARIABLE_MARKER);
  const isCutOff = result.status === "session-ended" && options.reboots?.wasDownSince(name, startMs) === true;
  return {
    ...commonFields(step, run.clock.nowMs()),
    ...(isCutOff && { isCutOff }),
    command: expandVariables(step.command, environment),
    ...(lacksVariable && { planLine: step.variablesLine }),
    ...(retries > 0 && { retries }),
    node: name,
    status: result.status,
    exitCode: result.status === "ran" ? result.exitCode : null,
    startMs,
    endMs,
    outputTail: capturedOutput.tail.replaceAll(`${UNSET_VARIABLE_MARKER}\n`, ""),
    ...(run.hidesOutput && { stderrTail: capturedOutput.stderrTail }),
    outputBytes: capturedOutput.bytes,
    redactions: capturedOutput.redactions,
    outputFile: capturedOutput.error === null ? posix.join(basename(run.evidenceDir), "steps", fileName) : null,
  };
}

function notRunEntry(step: RunbookStep, status: "skipped" | "not-chosen", atMs: number): StepEntry {
  return {
    ...commonFields(step, atMs),
    status,
    node: null,
    exitCode: null,
    startMs: null,
    endMs: null,
    outputFile: null,
    outputTail: "",
    outputBytes: 0,
    redactions: 0,
  };
}

function commonFields(step: RunbookStep, atMs: number) {
  const {
    command: _command,
    inTurn: _inTurn,
    isSnapshot,
    logins: _logins,
    mayFailEdit: _edit,
    namesCluster: _names,
    retryMs: _retry,
    savedOutput: _saved,
    startedUnit: _unit,
    text: _text,
    timeoutMs: _timeout,
    usedOutputs: _used,
    usedSecrets: _secrets,
    variablesLine: _line,
    ...fields
  } = step;
  return { kind: "step", atMs, ...fields, ...(isSnapshot && { isOwn: true as const }) } as const;
}
