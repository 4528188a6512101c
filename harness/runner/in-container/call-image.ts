/** Runs a task in Drillbook's container image. The terminal, the reporters and the prompts stay in this process. */
import { addAbortListener, once } from "node:events";
import { mkdirSync, mkdtempSync, rmdirSync } from "node:fs";
import { join } from "node:path";
import { DrillError, messageOf, OutputTail, tryOr } from "../../core/index.ts";
import type { Pause } from "../../drill/debug/pause.ts";
import type { InterventionChoice } from "../../ledger/index.ts";
import { trustedCertificates } from "../../sandbox/programs/index.ts";
import type { Events } from "../events.ts";
import type { Interrupts } from "../interrupts.ts";
import type { Reporter } from "../reporter.ts";
import type { Caller } from "../session.ts";
import { openChannel } from "./channel.ts";
import { startContainer, type ReadyImage } from "./container.ts";
import type { RequestOf, ResultOf, TaskName } from "./tasks.ts";

export interface TaskCall<Name extends TaskName = TaskName> {
  readonly task: Name;
  readonly request: RequestOf<Name>;
  /** The absolute paths of the files that it reads. */
  readonly paths?: readonly string[];
  /** The absolute path of the folder for its reports. */
  readonly outDir?: string;
}

/** What the user's process offers to the container. */
export interface ClientFunctions {
  emit(hook: keyof Reporter, event: unknown): void;
  waitForReporters(): Promise<void>;
  ask(pause: Pause): Promise<InterventionChoice>;
  withdrawQuestion(): void;
}

/** What task-worker.ts offers. */
export interface WorkerFunctions {
  /** Gives the reports to the owner of this folder. */
  adoptOwnerOf(probeDir: string): void;
  /** Makes downloads trust the CAs of this PEM text. A mounted file would have to be visible to the engine. */
  trustCertificates(pem: string): void;
  run(call: TaskCall): Promise<{ readonly result: unknown; readonly keepsCluster: boolean }>;
  interrupt(kind: keyof Interrupts): void;
}

const ERROR_OUTPUT_LIMIT_BYTES = 4096;

/**
 * Returns once the container is gone, unless it keeps a cluster.
 * @throws the task's error, or DrillError `environment` if the container fails.
 */
export async function callImage<Name extends TaskName>(
  image: ReadyImage,
  call: TaskCall<Name>,
  caller: Caller,
  events: Events,
): Promise<ResultOf<Name>> {
  using cleanup = new DisposableStack();
  const paths = [...(call.paths ?? [])];
  let probeDir: string | undefined;
  if (call.outDir !== undefined) {
    probeDir = makeProbe(call.outDir, cleanup);
    paths.push(call.outDir);
  }

  const docker = await startContainer(image, { program: "task-worker", cwd: caller.cwd, paths });
  const functions = clientFunctions(caller, events);
  const worker = openChannel<WorkerFunctions, ClientFunctions>(functions, docker.stdout, docker.stdin);

  const errorOutput = new OutputTail(ERROR_OUTPUT_LIMIT_BYTES);
  docker.stderr.on("data", errorOutput.write);
  const closed = Promise.allSettled([once(docker, "close")]).then(() => {
    const message = `Drillbook's container ended early (${docker.signalCode ?? `exit ${docker.exitCode}`}).`;
    worker.$close(new DrillError("environment", "image", `${message}\n${errorOutput.text()}`.trim()));
  });

  for (const kind of ["graceful", "forced"] as const) {
    cleanup.use(addAbortListener(caller.interrupts[kind], () => void worker.interrupt(kind).catch(() => {})));
  }

  try {
    if (probeDir !== undefined) await worker.adoptOwnerOf(probeDir);
    await worker.trustCertificates(trustedCertificates(process.env));

    const { keepsCluster, result } = await worker.run(call);
    // The container goes on without its client.
    if (keepsCluster) docker.kill("SIGKILL");
    return result as ResultOf<Name>;
  } finally {
    functions.withdrawQuestion();
    docker.stdin.end();
    await closed;
  }
}

function clientFunctions({ interventionHandler }: Caller, events: Events): ClientFunctions {
  let question = new AbortController();

  return {
    emit: (hook, event) => events.emit(hook, event as never),
    waitForReporters: async () => events.flush(),
    withdrawQuestion: () => question.abort(),
    async ask(pause) {
      question = new AbortController();
      await events.flush();
      return (await interventionHandler?.(pause, question.signal)) ?? "stop";
    },
  };
}

/**
 * Makes an empty folder among the reports. It proves that the user may write there and that the engine sees the same
 * files. It also shows which ids are the user's in the container, since an engine in a VM maps them.
 */
function makeProbe(outDir: string, cleanup: DisposableStack): string {
  const removeIfEmpty = (folder: string): void => tryOr(() => rmdirSync(folder), undefined);

  try {
    const isNew = mkdirSync(outDir, { recursive: true }) !== undefined;
    if (isNew) cleanup.adopt(outDir, removeIfEmpty);
    return cleanup.adopt(mkdtempSync(join(outDir, ".owner-")), removeIfEmpty);
  } catch (error) {
    const message = `Cannot write reports to ${outDir}: ${messageOf(error)}. Choose another folder with --out.`;
    throw new DrillError("environment", "image", message);
  }
}
