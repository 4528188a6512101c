/** The orders in which a block or a script for several machines can run. */
import { addAbortListener } from "node:events";
import { settleAllOrThrow } from "../../sandbox/store/index.ts";
import type { RunbookStep } from "../plan/runbook-step.ts";

/** The steps of one machine. */
export type Lane<Step = RunbookStep> = readonly Step[];

type Execute<Step = RunbookStep> = (step: Step) => Promise<void>;

/** Resolves with true once the running step waits for a quorum, and with false if it cannot, or once the signal aborts. */
export type AwaitWaiting<Step = RunbookStep> = (step: Step, signal: AbortSignal) => Promise<boolean>;

/** Executes each machine's steps in order, and all machines at the same time. */
export async function atOnce(lanes: readonly Lane[], execute: Execute): Promise<void> {
  await settleAllOrThrow(
    lanes.map(async (lane) => {
      for (const step of lane) await execute(step);
    }),
  );
}

/**
 * Executes the steps of one machine after another. If a step waits for a quorum, it keeps running, and the other
 * machines are brought to the same command, as an operator would do in further terminals. The remaining steps run when
 * all of those have ended.
 */
export async function inTurn<Step>(
  lanes: readonly Lane<Step>[],
  execute: Execute<Step>,
  awaitWaiting: AwaitWaiting<Step>,
): Promise<void> {
  const begunSteps: Promise<void>[] = [];
  const rest: Lane<Step>[] = [];
  let commandCount = Infinity;

  try {
    for (const lane of lanes) {
      let begunCount = 0;

      for (const step of lane.slice(0, commandCount)) {
        const ended = execute(step);
        begunSteps.push(ended);
        begunCount++;

        if (await waitsBefore(ended, async (signal) => awaitWaiting(step, signal))) {
          commandCount = begunCount;
          break;
        }
      }
      if (begunCount < lane.length) rest.push(lane.slice(begunCount));
    }
  } finally {
    // Let every machine end its step before an error closes the shells.
    await settleAllOrThrow(begunSteps);
  }

  if (rest.length > 0) await inTurn(rest, execute, awaitWaiting);
}

/**
 * Runs a step, and cancels it if it still waits for a quorum after the runbook has stopped. No further member will be
 * started then, so the step would only run into its timeout.
 */
export async function cancelIfWaitingAfterStop<Step, Result>(
  step: Step,
  stop: AbortSignal,
  awaitWaiting: AwaitWaiting<Step>,
  run: (cancellation: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const cancellation = new AbortController();
  const running = run(cancellation.signal);

  const stopped = Promise.withResolvers<void>();
  using _listener = addAbortListener(stop, () => stopped.resolve());

  const isStuck = await waitsBefore(running, async (signal) => {
    await stopped.promise;
    return awaitWaiting(step, signal);
  });
  if (isStuck) cancellation.abort();

  return await running;
}

/** Resolves with true once the step waits for a quorum, and with false once it has ended. */
async function waitsBefore(
  ended: Promise<unknown>,
  awaitWaiting: (signal: AbortSignal) => Promise<boolean>,
): Promise<boolean> {
  const watch = new AbortController();
  try {
    const isWaiting = await Promise.race([ended.then(() => false), awaitWaiting(watch.signal)]);
    if (!isWaiting) await ended;
    return isWaiting;
  } finally {
    watch.abort();
  }
}
