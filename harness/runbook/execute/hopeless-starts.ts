/** Cancels a block whose start commands can never finish, instead of letting them run into their timeout. */
import { sleepUnlessAborted, type Clock } from "../../core/index.ts";
import type { RunbookStep } from "../plan/runbook-step.ts";
import type { Lane } from "./machine-order.ts";

const POLL_EVERY_MS = 250;

/** Whether the step, which began at `startMs`, is blocked in the start of a unit that cannot become ready. */
export type IsHopeless = (step: RunbookStep, unit: string, startMs: number) => Promise<boolean>;

/**
 * Watches one block. It cancels only if every machine has either finished the block or is blocked in a hopeless start,
 * because any other command may still repair the cluster.
 */
export class HopelessStarts implements AsyncDisposable {
  readonly #lanes: readonly Lane[];
  readonly #isHopeless: IsHopeless;
  readonly #startMsByStep = new Map<RunbookStep, number>();
  readonly #endedSteps = new Set<RunbookStep>();
  readonly #cancellation = new AbortController();
  readonly #blockEnd = new AbortController();
  readonly #clock: Clock;
  readonly #watching: Promise<void> | undefined;

  constructor(lanes: readonly Lane[], clock: Clock, isHopeless: IsHopeless) {
    this.#lanes = lanes;
    this.#clock = clock;
    this.#isHopeless = isHopeless;

    const hasStart = lanes.flat().some((step) => decisiveUnitOf(step) !== undefined);
    this.#watching = hasStart ? this.#watch() : undefined;
  }

  /** Aborts once the running steps are proven hopeless. */
  get signal(): AbortSignal {
    return this.#cancellation.signal;
  }

  noteStart(step: RunbookStep): void {
    this.#startMsByStep.set(step, this.#clock.nowMs());
  }

  /** Also for a step that did not run. */
  noteEnd(step: RunbookStep): void {
    this.#endedSteps.add(step);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#blockEnd.abort();
    await this.#watching;
  }

  async #watch(): Promise<void> {
    const { signal } = this.#blockEnd;

    while (!signal.aborted) {
      if (await this.#areAllHopeless()) return this.#cancellation.abort();
      await sleepUnlessAborted(this.#clock, POLL_EVERY_MS, signal);
    }
  }

  async #areAllHopeless(): Promise<boolean> {
    const currentSteps = this.#lanes.flatMap((lane) => lane.find((step) => !this.#endedSteps.has(step)) ?? []);

    for (const step of currentSteps) {
      const unit = decisiveUnitOf(step);
      const startMs = this.#startMsByStep.get(step);
      if (unit === undefined || startMs === undefined || !(await this.#isHopeless(step, unit, startMs))) return false;
    }

    // A step may have ended while the machines were asked.
    return currentSteps.length > 0 && !currentSteps.some((step) => this.#endedSteps.has(step));
  }
}

/** The unit that the step starts, if the runbook stops when that start fails. */
function decisiveUnitOf({ expect, retryMs, startedUnit }: RunbookStep): string | undefined {
  return expect === undefined && retryMs === undefined ? startedUnit : undefined;
}
