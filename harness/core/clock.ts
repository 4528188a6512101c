/**
 * Time as the drill sees it: one monotonic clock whose zero is the run's base instant.
 * The wall clock is read once, for the record; no duration is ever computed from it (it jumps).
 */
import { setTimeout as delay } from "node:timers/promises";
import parseMs from "ms";

/** The run's clock. Tests pass a manual one (`manual-clock.ts`). */
export interface Clock {
  /**
   * The base instant on the machine's monotonic clock (`process.hrtime`), by which another thread or process can have
   * the same clock. Null: nobody else can have it.
   */
  readonly baseInstantNs: bigint | null;
  /** Milliseconds since the run's base instant, monotonic, to the microsecond. */
  nowMs(): number;
  /**
   * Resolves after `ms`; at once if `ms` is not positive.
   * @throws the signal's reason when it aborts.
   */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

/**
 * The machine's monotonic clock.
 * @param baseInstantNs its zero; default: now. The same zero gives the same clock in every thread: `process.hrtime` is
 * the machine's, where `performance.now` counts from the start of the thread.
 */
export function systemClock(baseInstantNs: bigint = process.hrtime.bigint()): Clock {
  return {
    baseInstantNs,
    // Whole microseconds: durations add up exactly, and what is finer than that is noise.
    nowMs: () => Number((process.hrtime.bigint() - baseInstantNs) / 1000n) / 1000,
    sleep: async (ms, signal) => {
      signal?.throwIfAborted();
      if (ms <= 0) return;
      try {
        await delay(ms, undefined, signal === undefined ? {} : { signal });
      } catch (error) {
        signal?.throwIfAborted();
        throw error;
      }
    },
  };
}

// Durations at the edges: '30s' from people, '1.234 s' to people. Inside, every duration is a number of milliseconds.

/** A duration as a scenario writes it. */
export type Duration = `${number}${"ms" | "s" | "m" | "h"}`;

/**
 * Milliseconds of a human duration such as `500ms`, `30s` or `5m`.
 * @returns undefined if it cannot be read as a duration, or bears no unit.
 */
export function parseDurationMs(text: string): number | undefined {
  if (!/^[\d.]+\s*[a-z]+$/i.test(text)) return undefined;
  const value = parseMs(text as parseMs.StringValue) as number | undefined;
  return Number.isFinite(value) ? value : undefined;
}

/** Milliseconds of a duration that is known to be one. */
export function millisecondsOf(duration: Duration): number {
  return parseMs(duration);
}

/** Which way a duration that is a bound is rounded, so that what is printed is still true. */
export type Rounding = "nearest" | "down" | "up";

const ROUND = { nearest: Math.round, down: Math.floor, up: Math.ceil } as const;

/** A duration for people: milliseconds below one second, else seconds with two decimals. */
export function formatMs(durationMs: number, rounding: Rounding = "nearest"): string {
  const round = ROUND[rounding];
  // Whole hundredths of what is rounded go through a decimal string: 1.1 * 100 is above 110, and would round up to 111.
  const whole = round(Number(durationMs.toFixed(6)));
  if (Math.abs(whole) < 1000) return `${whole} ms`;
  return `${(round(Number((durationMs / 10).toFixed(6))) / 100).toFixed(2)} s`;
}

// A wait that is bounded whatever the other side does: who waits without a bound hangs with what it waits for.

/**
 * Waits until the work has ended, or until `withinMs` of the clock are over. The work goes on in the latter case; what it
 * throws then is dropped.
 * @returns whether it has ended.
 * @throws what the work throws in time.
 */
export async function withTimeout(clock: Clock, work: Promise<unknown>, withinMs: number): Promise<boolean> {
  const over = new AbortController();
  const gaveUp = clock.sleep(withinMs, over.signal).then(
    () => false,
    // Nobody listens any more: the work has ended.
    () => true,
  );
  try {
    return await Promise.race([work.then(() => true), gaveUp]);
  } finally {
    over.abort();
  }
}
