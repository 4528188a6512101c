/** Finds a write rate that the cluster keeps up with on this host. */
import type { LedgerEntry } from "../ledger/index.ts";
import { startingNodes } from "../measure/index.ts";
import { awaitSteadyBeforeFault } from "./convergence.ts";
import { ratesOf, type Rates } from "./plan.ts";
import { scaleToWriteRate } from "./settings.ts";
import { nodeInfosOf, repeatInBackground, type Context } from "./stage.ts";

/** With fewer writes, a short loss could go unnoticed. */
const MIN_WRITES_PER_SECOND = 30;
/** Gets from the default rate to the minimum in two steps, since each costs a new warm-up. */
const LOWERING_FACTOR = 0.3;
/** Longer than a request's timeout, so that a failure shows within one period. */
const OBSERVE_FOR_MS = 2000;
/** An idle host has 0.1 to 0.3 ms. A recovery needs several times the CPU of the warm-up, and may wait up to 5 ms. */
const MAX_CLEAN_CPU_WAIT_MS = 1;

interface RateTuner extends AsyncDisposable {
  /** Waits until the cluster has had a whole warm-up at one rate. That rate then stays. */
  settle(): Promise<void>;
}

/** Lowers the rates whenever requests fail or the members wait for a CPU, and passes the new ones to `apply`. */
export function tuneRate(
  ctx: Context,
  { mayLowerRate }: { readonly mayLowerRate?: boolean },
  apply: (rates: Rates) => void,
): RateTuner {
  const { ledger, run, settings } = ctx;
  const members = startingNodes(nodeInfosOf(ctx));
  let { writesPerSecond } = settings;
  let loweredAtMs = -Infinity;
  let observeFromMs = run.clock.nowMs();
  let isStrained = false;

  const subscription = ledger.subscribe((entry) => {
    // A backup may stop a member, which says nothing about the rate.
    if (entry.kind === "runbook") observeFromMs = entry.event === "started" ? Infinity : entry.atMs + OBSERVE_FOR_MS;

    const sinceMs = strainedSinceMs(entry, members);
    isStrained ||= sinceMs !== undefined && sinceMs >= observeFromMs;
  });

  const lowerIfStrained = (): void => {
    if (!mayLowerRate || !isStrained || writesPerSecond <= MIN_WRITES_PER_SECOND) return;

    writesPerSecond = Math.max(MIN_WRITES_PER_SECOND, Math.round(writesPerSecond * LOWERING_FACTOR));
    loweredAtMs = run.clock.nowMs();
    observeFromMs = Math.max(observeFromMs, loweredAtMs);
    isStrained = false;

    const rates = ratesOf(scaleToWriteRate(settings, writesPerSecond));
    ledger.record({ kind: "rate-lowered", atMs: loweredAtMs, ...rates });
    apply(rates);
  };

  const loop = repeatInBackground(run, OBSERVE_FOR_MS, lowerIfStrained, () => subscription[Symbol.dispose]());
  const remainingWarmUpMs = (): number => loweredAtMs + settings.warmUpMs - run.clock.nowMs();

  const settle = async (): Promise<void> => {
    lowerIfStrained();
    while (remainingWarmUpMs() > 0) {
      await Promise.all([
        run.clock.sleep(remainingWarmUpMs(), run.signal),
        awaitSteadyBeforeFault(ctx, Math.min(settings.holdForMs, remainingWarmUpMs())),
      ]);
    }
    await loop[Symbol.asyncDispose]();
  };

  return { ...loop, settle };
}

/** If the entry shows that the cluster does not keep up: the start of the time that it covers. */
function strainedSinceMs(entry: LedgerEntry, members: readonly string[]): number | undefined {
  if (entry.kind === "service-probe" && entry.ok !== true && members.includes(entry.node)) return entry.sentAtMs;
  if (entry.kind === "operation" && entry.outcome === "unknown") return entry.sentAtMs;

  const waitsForCpu = entry.kind === "processor-wait" && entry.waitedMs > MAX_CLEAN_CPU_WAIT_MS * entry.timeslices;
  return waitsForCpu ? entry.sinceMs : undefined;
}
