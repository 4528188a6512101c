/** Runs a task directly if it can, and otherwise in the image. */
import { DrillError } from "../../core/index.ts";
import { Events } from "../events.ts";
import { rejectOnAbort } from "../interrupts.ts";
import type { Caller } from "../session.ts";
import { provideImage } from "./build-image.ts";
import { callImage, type TaskCall } from "./call-image.ts";
import { chooseExecutionMode, type Needs } from "./execution-mode.ts";
import { hasConsent, imageMode, markerFile, remember, RISK } from "./consent.ts";
import { findImageEngine, type ImageEngine } from "./engine.ts";
import { TASKS, type ResultOf, type TaskName } from "./tasks.ts";

export interface TaskCaller extends Caller {
  /** Asks the user at the terminal, if there is one. */
  readonly confirm?: ((question: string, signal: AbortSignal) => Promise<boolean>) | undefined;
}

export interface TaskJob<Name extends TaskName> extends TaskCall<Name> {
  /** `--image` or `--no-image`. */
  readonly image: boolean | undefined;
  readonly needs: Needs;
}

/** Without an engine, the task runs directly as far as it can, and `skipAdvice` says how to run the rest. */
interface Decision {
  readonly engine?: ImageEngine;
  readonly skipAdvice?: string;
}

/** @param events feeds the caller's reporters while the task runs in the image. */
export async function runTask<Name extends TaskName>(
  job: TaskJob<Name>,
  caller: TaskCaller,
  events: Events = new Events(caller.reporters),
): Promise<ResultOf<Name>> {
  const { engine, skipAdvice } = await decide(job, caller);
  if (engine === undefined) return runDirectly(job, { ...caller, skipAdvice });

  const { forced, graceful } = caller.interrupts;
  try {
    const fetchOptions = { progress: events.info, signal: graceful };
    const name = await provideImage(engine, fetchOptions, job.needs.packages).catch((error: unknown) => {
      if (!graceful.aborted) throw error;
    });
    // An interrupted task starts nothing, and knows how to say so.
    if (name === undefined) return await runDirectly(job, caller);

    events.info(`running in the image ${name}`);
    remember("used");
    return await callImage({ engine, name }, job, caller, events);
  } finally {
    await Promise.race([events.flush(), rejectOnAbort(forced).catch(() => {})]);
  }
}

async function runDirectly<Name extends TaskName>(call: TaskCall<Name>, caller: Caller): Promise<ResultOf<Name>> {
  try {
    return await TASKS[call.task](call.request, caller);
  } catch (error) {
    if (caller.skipAdvice === undefined || !(error instanceof DrillError) || error.code !== "environment") throw error;
    throw new DrillError(error.code, error.phase, `${error.message}\n${caller.skipAdvice}`);
  }
}

async function decide({ image, needs }: TaskJob<TaskName>, { confirm, interrupts }: TaskCaller): Promise<Decision> {
  const mode = imageMode(image);
  if (mode === "never") return {};

  if (mode === "always") {
    const engine = await findImageEngine();
    if ("socket" in engine) return { engine };
    throw new DrillError("environment", "image", describeNoEngine(engine));
  }

  const executionMode = await chooseExecutionMode(needs);
  if (executionMode.kind === "direct") return {};
  if (executionMode.kind === "neither") return { skipAdvice: describeNoEngine(executionMode) };
  if (hasConsent(mode)) return executionMode;

  const question = [
    `This command cannot run directly on this host: ${executionMode.unmetPrerequisite}.`,
    `Drillbook's image can run it in ${RISK}.`,
    `Allow that from now on? To revoke this permission later, delete ${markerFile("allowed")}.`,
  ];
  if (await confirm?.(question.join("\n"), interrupts.graceful)) {
    remember("allowed");
    return executionMode;
  }
  return { skipAdvice: `To run it in Drillbook's image, set DRILLBOOK_IMAGE=allow. That starts ${RISK}.` };
}

function describeNoEngine({ reason, remedy }: { readonly reason: string; readonly remedy: string }): string {
  return `Drillbook's image cannot run here (${reason}): ${remedy}.`;
}
