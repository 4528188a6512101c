/** Runs a function in a process of its own (runner/function-worker.ts). Each of its commands is a step. */
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { fork, type ChildProcess } from "node:child_process";
import { addAbortListener, once } from "node:events";
import { dirname, extname, join, relative } from "node:path";
import { DrillError, tryOr, type RunContext } from "../../core/index.ts";
import { atNormalPriority, folderDisk } from "../../machine/index.ts";
import { kubeconfig } from "../../store/index.ts";
import { WORKSTATION_ROLE } from "../runbook.ts";
import type { RunbookMachine } from "./api.ts";
import { openGate, waitAtGate } from "./gate.ts";
import type { BoundCode, OpenRunner } from "./runner.ts";
import type { Ending, Step, StepStart } from "./step-log.ts";

/** The machines, sent again and again since one may reboot. The first message starts the function. */
export interface ToFunction {
  /** With `--interrupt`: the shell command that waits after each `begin`, and fails if the step must not run. */
  readonly wait: string | null;
  readonly machines: readonly (Omit<RunbookMachine, "$" | "kubeConfig"> & {
    readonly roles: readonly string[];
    readonly isMember: boolean;
    /** What runs a program there. Null if the machine is off or has no shell. */
    readonly prefix: readonly string[] | null;
    readonly kubeconfig: string | null;
  })[];
}

/** `key` names a step, and `file` is an absolute path. An `end` without an exit code leaves the step out. */
export type FromFunction =
  | { readonly kind: "loaded"; readonly error?: string }
  | { readonly kind: "begin"; readonly key: number; readonly start: StepStart }
  | { readonly kind: "output"; readonly key: number; readonly chunk: Uint8Array | string }
  | { readonly kind: "end"; readonly key: number; readonly exitCode?: number }
  | { readonly kind: "done"; readonly failedKey?: number; readonly lacks?: string };

const WORKER = new URL(`../../runner/function-worker${extname(import.meta.url)}`, import.meta.url);
const UPDATE_EVERY_MS = 250;

export const openFunction: OpenRunner = async (code, { run }, cleanup) => {
  let loadedChild: ChildProcess | null = await loadFunction(code, run, cleanup);
  return async (options) => {
    const { bindings, cluster, log, statuses = [], variables } = options;
    // A second start shares no state with the first.
    await using ownCleanup = new AsyncDisposableStack();
    const child = loadedChild ?? (await loadFunction(code, run, ownCleanup));
    loadedChild = null;
    using folder = options.interruption && mkdtempDisposableSync(join(tmpdir(), "drillbook-gate-"));
    await using gate = folder && (await openGate(folderDisk(folder.path), "/", log));
    const wait = folder ? waitAtGate(folder.path) : null;
    const workstation = { name: WORKSTATION_ROLE, machine: cluster.workstation, peerUrl: "", initialRole: "spare" };
    const machines = () =>
      [workstation, ...cluster.nodes].map(({ initialRole, machine, name, peerUrl }) => {
        // The workstation and Kubernetes' workers have no member.
        const access = tryOr(() => cluster.probeAccess?.(name), null);
        return {
          ...{ name, peerUrl, address: machine.address, isMember: initialRole === "member" },
          status: statuses.find(({ node }) => node === name) ?? null,
          roles: bindings.filter(({ node }) => node === name).map(({ role }) => role),
          prefix: tryOr(() => machine.commandPrefix?.(variables) ?? null, null),
          kubeconfig:
            access?.kind === "kubernetes"
              ? kubeconfig({ ...access, server: access.clientUrl, key: access.privateKey })
              : null,
        };
      });
    const steps = new Map<number, Step>();
    const { promise, reject, resolve } = Promise.withResolvers<Ending>();
    let last: StepStart = { id: "The function", line: 1, node: WORKSTATION_ROLE, unit: "" };
    const stop = (status: Ending["status"]): void => {
      const after = { ...last, id: steps.size === 0 ? last.id : `After ${last.id}`, command: undefined };
      resolve({ status, exitCode: null, failed: [log.running.at(-1) ?? log.begin(after)] });
    };
    const onMessage = (message: FromFunction): void => {
      if (message.kind === "begin") {
        last = {
          ...message.start,
          id: message.start.id || log.nameOf(message.start.command ?? ""),
          file: join(dirname(code.file), relative(dirname(code.path), message.start.file ?? code.path)),
        };
        steps.set(message.key, log.begin(last));
        gate?.release();
        // The function gets no chance to clean up, as in a process that a dropped connection ends.
        if (log.isInterrupted) resolve({ status: "ran", exitCode: null, failed: [] });
      } else if (message.kind === "output") steps.get(message.key)?.write(message.chunk);
      else if (message.kind === "end" && message.exitCode === undefined) steps.get(message.key)?.drop();
      else if (message.kind === "end") steps.get(message.key)?.end(message.exitCode ?? 1);
      else if (message.kind === "done") {
        if (message.lacks !== undefined) log.lacks(last, message.lacks);
        const failed = [steps.get(message.failedKey ?? -1) ?? []].flat();
        resolve({ status: "ran", exitCode: failed.length, failed });
      }
    };
    using ending = new DisposableStack();
    ending.defer(() => void child.off("message", onMessage).off("exit", onExit).kill("SIGTERM"));
    const onExit = (): void => stop("session-ended");
    child.on("message", onMessage).on("exit", onExit);
    for (const stream of [child.stdout, child.stderr])
      stream?.on("data", (chunk: Buffer) => log.running.at(-1)?.write(chunk));
    const update = (): unknown => child.send({ machines: machines(), wait } satisfies ToFunction, () => {});
    update();
    ending.use(setInterval(update, UPDATE_EVERY_MS));
    ending.use(setTimeout(() => stop("timed-out"), code.timeoutMs));
    ending.use(addAbortListener(log.signal, () => reject(log.signal.reason)));
    const result = await promise;
    // After a failure, commands that ran side by side must not go on.
    if (result.failed.length > 0 || log.isInterrupted) kill(child);
    return result;
  };
};

function kill({ pid }: ChildProcess): void {
  if (pid !== undefined) tryOr(() => process.kill(-pid, "SIGKILL"), null);
}

async function loadFunction(code: BoundCode, run: RunContext, cleanup: AsyncDisposableStack): Promise<ChildProcess> {
  const args = [code.path, code.part, code.case ?? ""];
  const child = atNormalPriority(() => fork(WORKER, args, { silent: true, detached: true, serialization: "advanced" }));
  const exited = once(child, "exit");
  cleanup.defer(() => void (child.exitCode ?? child.signalCode ?? kill(child)));
  const [loaded] = (await Promise.race([once(child, "message", run), exited])) as [{ error?: string } | number | null];
  if (typeof loaded !== "object" || loaded === null || loaded.error !== undefined)
    throw new DrillError(
      "environment",
      "preflight",
      `${code.file} cannot be loaded: ${Object(loaded).error ?? "it exits"}`,
    );
  return child;
}
