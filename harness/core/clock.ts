/** All durations are milliseconds on one monotonic clock, because the wall clock can jump. */
import parseMs from "ms";
import { z } from "zod";

export interface Clock {
  /** The zero point in `process.hrtime`, so that other threads can share the clock. Null for a fake clock. */
  readonly baseInstantNs: bigint | null;
  /** Monotonic milliseconds since `baseInstantNs`, with microsecond precision. */
  nowMs(): number;
  /**
   * Resolves after `ms`; at once if `ms` is not positive.
   * @throws the signal's reason when it aborts.
   */
  sleep(ms: number, signal?: AbortSignal): Promise<void>;
}

/** Returns the real clock. It uses `process.hrtime`, which, unlike `performance.now`, is the same in all threads. */
export function systemClock(baseInstantNs: bigint = process.hrtime.bigint()): Clock {
  return {
    baseInstantNs,
    // Truncate to whole microseconds, so that durations add up exactly.
    nowMs: () => Number((process.hrtime.bigint() - baseInstantNs) / 1000n) / 1000,
    sleep: async (ms, signal) => {
      signal?.throwIfAborted();
      if (ms <= 0) return;

      const sleepers = signal && sleepersOf(signal);
      const { promise, resolve: wake } = Promise.withResolvers<void>();
      const timer = setTimeout(wake, ms);
      sleepers?.add(wake);
      await promise;

      clearTimeout(timer);
      sleepers?.delete(wake);
      signal?.throwIfAborted();
    },
  };
}

const sleepersBySignal = new WeakMap<AbortSignal, Set<() => void>>();

/** What the signal wakes when it aborts. A drill sleeps 300 times a second, and a listener for each costs too much. */
function sleepersOf(signal: AbortSignal): Set<() => void> {
  const known = sleepersBySignal.get(signal);
  if (known !== undefined) return known;

  const sleepers = new Set<() => void>();
  signal.addEventListener("abort", () => sleepers.forEach((wake) => wake()), { once: true });
  sleepersBySignal.set(signal, sleepers);
  return sleepers;
}

const unixOriginByClock = new WeakMap<Clock, number>();

/** Converts another program's timestamp to the run's clock. Equal timestamps give equal times. */
export function runTimeOf(clock: Clock, unixMs: number): number {
  const originUnixMs = unixOriginByClock.get(clock) ?? Date.now() - clock.nowMs();
  unixOriginByClock.set(clock, originUnixMs);
  return Math.round(unixMs - originUnixMs);
}

export type Duration = `${number}${"ms" | "s" | "m" | "h"}`;

/** Parses `500ms`, `30s` or `5m`. A number without a unit is invalid. */
export function parseDurationMs(text: string): number | undefined {
  if (!/^[\d.]+\s*[a-z]+$/i.test(text)) return undefined;
  const value = parseMs(text as parseMs.StringValue) as number | undefined;
  return Number.isFinite(value) ? value : undefined;
}

export function millisecondsOf(duration: Duration): number {
  return parseMs(duration);
}

/** The direction of rounding. Use `down` for lower bounds and `up` for upper bounds, so that they remain bounds. */
export type Rounding = "nearest" | "down" | "up";

const ROUNDING_FUNCTIONS = { nearest: Math.round, down: Math.floor, up: Math.ceil } as const;

export function formatMs(durationMs: number, rounding: Rounding = "nearest"): string {
  // toFixed removes float noise: 1.1 * 100 is above 110 and would round up to 111.
  const roundedMs = ROUNDING_FUNCTIONS[rounding](Number(durationMs.toFixed(6)));
  return Math.abs(roundedMs) < 1000 ? `${roundedMs} ms` : formatSeconds(durationMs, rounding);
}

/** Formats a time that a clock has measured, such as a step's duration, e.g. "7.16 s". See also `formatProbed`. */
export function formatSeconds(durationMs: number, rounding: Rounding = "nearest"): string {
  const hundredths = ROUNDING_FUNCTIONS[rounding](Number((durationMs / 10).toFixed(6)));
  return `${(hundredths / 100).toFixed(2)} s`;
}

/**
 * Formats a time that probes have measured. They are about a tenth of a second apart, so it has one decimal, or none if
 * it is uncertain by a second or more.
 */
export function formatProbed(durationMs: number, rounding: Rounding = "nearest", uncertaintyMs = 0): string {
  const decimals = uncertaintyMs < 1000 ? 1 : 0;
  const stepMs = 1000 / 10 ** decimals;
  const steps = ROUNDING_FUNCTIONS[rounding](Number((durationMs / stepMs).toFixed(6)));
  return `${(steps / 10 ** decimals).toFixed(decimals)} s`;
}

/** Formats the bounds of a time that probes have measured, rounded outward, e.g. "8.0 to 8.6 s". */
export function formatProbedRange(lowMs: number, highMs: number): string {
  const [low] = formatProbed(lowMs, "down", highMs - lowMs).split(" ");
  return `${low} to ${formatProbed(highMs, "up", highMs - lowMs)}`;
}

/** Formats an objective as a drill declares it, e.g. "90s" or "2m", without rounding. */
export function formatLimit(ms: number): string {
  if (ms > 0 && ms % 3_600_000 === 0) return `${ms / 3_600_000}h`;
  if (ms > 0 && ms % 60_000 === 0) return `${ms / 60_000}m`;
  return ms > 0 && ms < 1000 ? `${ms}ms` : `${ms / 1000}s`;
}

/** Returns whether `work` finished in time. After a timeout, `work` keeps running and its errors are ignored. */
export async function finishesWithin(clock: Clock, work: Promise<unknown>, timeoutMs: number): Promise<boolean> {
  const controller = new AbortController();
  const timeout = clock.sleep(timeoutMs, controller.signal).then(
    () => false,
    () => true,
  );

  try {
    return await Promise.race([work.then(() => true), timeout]);
  } finally {
    controller.abort();
  }
}

/** Sleeps, but returns early instead of throwing when the signal aborts. */
export async function sleepUnlessAborted(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  await clock.sleep(ms, signal).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
}

/** Polls until the condition holds. @returns false on timeout. */
export async function waitUntil(
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
  withinMs: number,
  condition: () => boolean | Promise<boolean>,
  everyMs = 50,
): Promise<boolean> {
  const deadlineMs = clock.nowMs() + withinMs;
  while (!(await condition())) {
    if (clock.nowMs() >= deadlineMs) return false;
    await clock.sleep(everyMs, signal);
  }
  return true;
}

/** The schema of a duration such as `90s` or `5m`. */
export const DURATION_SCHEMA: z.ZodType<Duration> = z
  .string()
  .regex(/^\d+(?:\.\d+)?(?:ms|s|m|h)$/, "expected a duration such as 90s or 5m.") as z.ZodType<Duration>;
