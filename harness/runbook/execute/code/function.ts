/** Runs a function in a process of its own (runner/function/function-worker.ts). Each of its commands is a step. */
// Not execa, which hands messages on asynchronously: the last step of a function that exits must come before its exit.
import { fork, type ChildProcess } from "node:child_process";
import { addAbortListener, once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, extname, join, relative } from "node:path";
import { DrillError, tryOr, type RunContext } from "../../../core/index.ts";
import { atNormalPriority, folderDisk, ownToolsVariables, type MachineDriver } from "../../../sandbox/machine/index.ts";
import { currentHost, currentUrl, kubeconfig } from "../../../sandbox/store/index.ts";
import { WORKSTATION_ROLE } from "../../run-env.ts";
import type { FromFunction, MachineFacts, ToFunction } from "./function-messages.ts";
import { openGate, waitAtGate } from "./gate.ts";
import type { BoundCode, OpenRunner, CodeRunOptions } from "./runner.ts";
import type { Ending, Step, StepLog, StepStart } from "./step-log.ts";

const WORKER = new URL(`../../../runner/function/function-worker${extname(import.meta.url)}`, import.meta.url);
const UPDATE_EVERY_MS = 250;

export const openFunction: OpenRunner = async (code, { run }, cleanup) => {
  let unusedChild: ChildProcess | undefined = await loadFunction(code, run, cleanup);

  return async (options) => {
    // A repeated run shares no state with the first.
    await using ownCleanup = new AsyncDisposableStack();
    const child = unusedChild ?? (await loadFunction(code, run, ownCleanup));
    unusedChild = undefined;

    return await runFunction(child, code, options);
  };
};

async function loadFunction(code: BoundCode, run: RunContext, cleanup: AsyncDisposableStack): Promise<ChildProcess> {
  const args = [code.path, code.part, code.case ?? ""];
  const child = atNormalPriority(() => fork(WORKER, args, { silent: true, detached: true, serialization: "advanced" }));
  cleanup.defer(() => {
    if (child.exitCode === null && child.signalCode === null) killGroup(child);
  });

  const error = await Promise.race([
    once(child, "message", run).then(([loaded]) => (loaded as { error?: string }).error),
    once(child, "exit").then(() => "it exits"),
  ]);
  if (error !== undefined) throw new DrillError("environment", "preflight", `${code.file} cannot be loaded: ${error}`);

  return child;
}

async function runFunction(child: ChildProcess, code: BoundCode, options: CodeRunOptions): Promise<Ending> {
  const { log, run } = options;
  using gateFolder = mkdtempDisposableSync(join(tmpdir(), "drillbook-gate-"));
  await using gate = await openGate(folderDisk(gateFolder.path), "/", log);
  const wait = waitAtGate(gateFolder.path);

  const steps = new FunctionSteps(code, log);
  const { promise, reject, resolve } = Promise.withResolvers<Ending>();
  const onExit = (): void => resolve(steps.stop("session-ended"));
  const onMessage = (message: FromFunction): void => {
    const ending = steps.record(message);
    if (ending !== undefined) resolve(ending);
    if (message.kind === "begin") gate.release();
  };

  using cleanup = new DisposableStack();
  cleanup.defer(() => {
    child.off("message", onMessage).off("exit", onExit);
    child.kill("SIGTERM");
  });
  child.on("message", onMessage).on("exit", onExit);
  for (const stream of ["stdout", "stderr"] as const) {
    child[stream]?.on("data", (chunk: Buffer) => log.running.at(-1)?.write(chunk, stream));
  }

  const sendMachines = (): void => {
    child.send({ machines: describeMachines(options, code), wait } satisfies ToFunction, () => {});
  };
  sendMachines();
  cleanup.use(setInterval(sendMachines, UPDATE_EVERY_MS));
  cleanup.use(setTimeout(() => resolve(steps.stop("timed-out")), code.timeoutMs));
  cleanup.use(addAbortListener(run.signal, () => reject(run.signal.reason)));

  const result = await promise;
  // After a failure, commands that ran side by side must not go on.
  if (result.failed.length > 0) killGroup(child);
  return result;
}

/** Turns the messages of a function into steps. */
class FunctionSteps {
  readonly #code: BoundCode;
  readonly #log: StepLog;
  readonly #stepByKey = new Map<number, Step>();
  #lastStart: StepStart = { id: "The function", line: 1, node: WORKSTATION_ROLE, unit: "" };

  constructor(code: BoundCode, log: StepLog) {
    this.#code = code;
    this.#log = log;
  }

  /** @returns how the function ended, if this is its last message. */
  record(message: FromFunction): Ending | undefined {
    if (message.kind === "done") return this.#finish(message);

    if (message.kind === "begin") this.#begin(message.key, message.start);
    if (message.kind === "output") this.#stepByKey.get(message.key)?.write(message.chunk, message.stream);
    if (message.kind === "end") this.#end(message.key, message.exitCode);
    return undefined;
  }

  /** Blames the step that is still open, or else the place after the last one. */
  stop(status: Ending["status"]): Ending {
    const last = this.#lastStart;
    const id = this.#stepByKey.size === 0 ? last.id : `After ${last.id}`;
    const step = this.#log.running.at(-1) ?? this.#log.begin({ ...last, id, command: undefined, executed: undefined });
    return { status, exitCode: null, failed: [step] };
  }

  #begin(key: number, start: StepStart): void {
    const { file, path } = this.#code;
    this.#lastStart = {
      ...start,
      id: start.id || this.#log.nameOf(start.command ?? ""),
      file: join(dirname(file), relative(dirname(path), start.file ?? path)),
    };
    this.#stepByKey.set(key, this.#log.begin(this.#lastStart));
  }

  #end(key: number, exitCode: number | undefined): void {
    const step = this.#stepByKey.get(key);
    if (exitCode === undefined) {
      step?.drop();
    } else {
      step?.end(exitCode);
    }
  }

  #finish({ failedKey }: Extract<FromFunction, { kind: "done" }>): Ending {
    const failedStep = failedKey === undefined ? undefined : this.#stepByKey.get(failedKey);
    if (failedStep === undefined) return { status: "ran", exitCode: 0, failed: [] };
    return { status: "ran", exitCode: 1, failed: [failedStep] };
  }
}

function describeMachines(
  { bindings, cluster, runbook, statuses = [], variables }: CodeRunOptions,
  { part }: BoundCode,
): readonly MachineFacts[] {
  const workstation = { name: WORKSTATION_ROLE, machine: cluster.workstation, peerUrl: "", initialRole: "spare" };

  // `init` writes a function that takes the backup, which must also work on a host without etcdctl.
  const variablesOn = (machine: MachineDriver) =>
    part === "preparation" ? { ...variables, ...ownToolsVariables(machine) } : variables;

  return [workstation, ...cluster.nodes].map(({ initialRole, machine, name, peerUrl }) => ({
    name,
    peerUrl: peerUrl && currentUrl(peerUrl),
    address: currentHost(machine.address),
    isMember: initialRole === "member",
    status: statuses.find(({ node }) => node === name),
    roles: bindings.filter(({ node }) => node === name).map(({ role }) => role),
    prefix: tryOr(() => machine.commandPrefix?.(variablesOn(machine)) ?? [], []),
    loginPrefix: machine.loginPrefix,
    kubeconfig: kubeconfigOf(name, cluster),
    siteVariables: runbook.siteVariables,
  }));
}

function kubeconfigOf(node: string, cluster: CodeRunOptions["cluster"]): string | undefined {
  // The workstation and Kubernetes' workers have no member.
  const access = tryOr(() => cluster.probeAccess?.(node), undefined);
  if (access?.kind !== "kubernetes") return undefined;

  return kubeconfig({ ...access, server: currentUrl(access.clientUrl), key: access.privateKey });
}

function killGroup({ pid }: ChildProcess): void {
  if (pid !== undefined) tryOr(() => process.kill(-pid, "SIGKILL"), undefined);
}
