/** Writes to the user's application and reads it, and records both. */
import type { EntryOf, LedgerEntry } from "../../../ledger/index.ts";
import {
  applicationHistoryOf,
  applicationReturnOf,
  APPLICATION_WRITES,
  countRequiredWrites,
  isInApplicationHistory,
  lossIn,
  type ApplicationLoss,
  type ApplicationPass,
  type ApplicationReturn,
} from "../../../analysis/measure/index.ts";
import { repeatInBackground, type ObserverContext } from "../context.ts";
import type { ReadRequest } from "./messages.ts";
import type { ApplicationProcess } from "./process.ts";
import type { WatchedWorkload } from "./workload.ts";

export const READ_TIMEOUT_MS = 30_000;
const READ_PAUSE_MS = 1000;

type Read = EntryOf<"application-read">;
type Write = EntryOf<"application-write">;
export type ClientContext = Pick<ObserverContext, "ledger" | "run" | "spec">;

export class ApplicationClient implements Disposable {
  acknowledgedCount = 0;
  /** The most recent write that has finished. */
  lastWrite: Write | undefined;
  lastRead: Read | undefined;

  readonly #ctx: ClientContext;
  readonly #process: ApplicationProcess;
  readonly #workload: WatchedWorkload | undefined;
  readonly #entries: LedgerEntry[] = [];
  readonly #subscription: Disposable;
  #writeCount = 0;

  constructor(ctx: ClientContext, process: ApplicationProcess, workload?: WatchedWorkload) {
    this.#ctx = ctx;
    this.#process = process;
    this.#workload = workload;
    this.#subscription = ctx.ledger.subscribe((entry) => {
      if (isInApplicationHistory(entry)) this.#entries.push(entry);
    });
  }

  async write(): Promise<Write> {
    const { ledger, run } = this.#ctx;
    await this.#process.start();

    const number = this.#writeCount++;
    const sentAtMs = run.clock.nowMs();
    const { error, outcome } = await this.#attemptWrite(number);

    this.lastWrite = { kind: "application-write", atMs: run.clock.nowMs(), sentAtMs, number, outcome, error };
    ledger.record(this.lastWrite);
    if (error === null) this.acknowledgedCount++;
    return this.lastWrite;
  }

  async #attemptWrite(number: number): Promise<Pick<Write, "error" | "outcome">> {
    const pauseReason = this.#workload?.pauseReason();
    if (pauseReason !== undefined) return { outcome: "paused", error: pauseReason };

    const { error = null } = await this.#process.call({ kind: "write", number }, APPLICATION_WRITES.timeoutMs);
    return { outcome: error === null ? "acknowledged" : "unknown", error };
  }

  async read(pass?: ApplicationPass): Promise<Read> {
    return this.#read({ kind: "read" }, pass);
  }

  /** Reads the baseline for detecting duplicates: later reads count the ids that occur more often than in this read. */
  async readBaseline(): Promise<Read> {
    const { acknowledged } = applicationHistoryOf(this.#entries, this.#ctx.spec);
    return this.#read({ kind: "read", baselineWrites: acknowledged.map(({ number }) => number) });
  }

  async #read(request: ReadRequest, pass?: ApplicationPass): Promise<Read> {
    const { ledger, run } = this.#ctx;
    await this.#process.start();

    const sentAtMs = run.clock.nowMs();
    const { error = null, found = null } = await this.#process.call(request, READ_TIMEOUT_MS);

    const times = { atMs: run.clock.nowMs(), sentAtMs };
    this.lastRead = { kind: "application-read", ...times, ...(pass && { pass }), found, error };
    ledger.record(this.lastRead);
    return this.lastRead;
  }

  /** Writes on schedule, without waiting for replies. Disposing the result waits for them. */
  keepWriting(): AsyncDisposable {
    const open = new Set<Promise<unknown>>();

    const send = async (): Promise<void> => {
      // Wait for the client's process, so that writes don't pile up while it restarts. If it cannot start, the error
      // ends the loop.
      await this.#process.start();

      const write: Promise<unknown> = Promise.allSettled([this.write()]).then(() => open.delete(write));
      open.add(write);
    };
    return repeatInBackground(this.#ctx.run, APPLICATION_WRITES.periodMs, send, async () => Promise.all(open));
  }

  keepReading(): AsyncDisposable {
    return repeatInBackground(this.#ctx.run, READ_PAUSE_MS, async () => this.read());
  }

  /** The data that a read lacks, computed as the judge does. Undefined if the read failed. */
  lossIn(read: Read): ApplicationLoss | undefined {
    return lossIn(read, applicationHistoryOf(this.#entries, this.#ctx.spec));
  }

  /** Whether and since when the application is back, by the judge's own rule. Looks only at the calls since `fromMs`. */
  returnSince(fromMs: number): ApplicationReturn {
    const recentEntries = this.#entries.filter(({ atMs }) => atMs >= fromMs);
    return applicationReturnOf(recentEntries, applicationHistoryOf(this.#entries, this.#ctx.spec));
  }

  /** Records how many of the rows that must survive a read has shown. */
  recordCount(loss: ApplicationLoss): void {
    const { ledger, run, spec } = this.#ctx;
    const history = applicationHistoryOf(this.#entries, spec);

    const required = countRequiredWrites(history) + history.earlierCount;
    const found = required - loss.required.length - loss.earlierCount;
    ledger.record({ kind: "application-count", atMs: run.clock.nowMs(), found, required, hasData: loss.isAllowed });
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
  }
}
