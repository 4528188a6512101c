/** Delivers the runner's events to reporters, and shields the runs from them. */
import { finishesWithin, messageOf, redact, systemClock, type Clock } from "../core/index.ts";
import type { Note, Reporter } from "./reporter.ts";

type Hook = keyof Reporter;
type EventOf<Name extends Hook> = Parameters<NonNullable<Reporter[Name]>>[0];

const HOOK_TIMEOUT_MS = 60_000;

interface Subscriber {
  readonly reporter: Reporter;
  /** Resolves when the reporter has handled all events so far. */
  queue: Promise<void>;
  hasTimedOut: boolean;
  readonly failedHooks: Set<Hook>;
}

/** Each reporter has a queue of its own, so that a slow one holds up neither a drill nor another reporter. */
export class Events {
  /** The first failure of each hook of each reporter. */
  readonly reporterErrors: string[] = [];
  readonly #subscribers: readonly Subscriber[];
  readonly #clock: Clock;
  #pendingCount = 0;

  constructor(reporters: readonly Reporter[], clock: Clock = systemClock()) {
    this.#clock = clock;
    this.#subscribers = reporters.map((reporter) => ({
      reporter,
      queue: Promise.resolve(),
      hasTimedOut: false,
      failedHooks: new Set(),
    }));
  }

  /** Queues an event. Its texts must come from the ledger, or have been redacted. */
  emit<Name extends Hook>(hook: Name, event: EventOf<Name>): void {
    for (const subscriber of this.#subscribers) {
      if (subscriber.reporter[hook] === undefined) continue;

      // With a copy, a reporter cannot edit a result.
      const copy = structuredClone(event);
      this.#pendingCount++;
      subscriber.queue = subscriber.queue.then(() => this.#deliver(subscriber, hook, copy));
    }
  }

  readonly status = (text: string): void => this.#note("status", text);
  readonly info = (text: string): void => this.#note("info", text);
  readonly warn = (text: string): void => this.#note("warning", text);

  /** Waits until every event has been handled, including the warnings about reporters that fail meanwhile. */
  async flush(): Promise<void> {
    while (this.#pendingCount > 0) {
      await Promise.all(this.#subscribers.map(({ queue }) => queue));
    }
  }

  #note(level: Note["level"], text: string): void {
    this.emit("onNote", { level, text: redact(text) });
  }

  async #deliver(subscriber: Subscriber, hook: Hook, event: unknown): Promise<void> {
    try {
      if (subscriber.hasTimedOut) return;

      const handled = Promise.resolve(subscriber.reporter[hook]?.(event as never));
      if (await finishesWithin(this.#clock, handled, HOOK_TIMEOUT_MS)) {
        await handled;
      } else {
        subscriber.hasTimedOut = true;
        this.#reportFailure(hook, `it did not finish within ${HOOK_TIMEOUT_MS / 1000} s, and gets no more events`);
      }
    } catch (error) {
      // Only once, or an `onNote` that throws would be told of its own failures for ever.
      if (!subscriber.failedHooks.has(hook)) {
        subscriber.failedHooks.add(hook);
        this.#reportFailure(hook, messageOf(error));
      }
    } finally {
      this.#pendingCount--;
    }
  }

  #reportFailure(hook: Hook, reason: string): void {
    const message = `A reporter failed in ${hook}: ${reason}`;
    this.reporterErrors.push(redact(message));
    this.warn(message);
  }
}
