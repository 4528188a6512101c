import type { WatchEvent } from "../ledger/index.ts";

export interface Watches {
  /** One attempt on its own connection. Yields `created` first and never throws (law 5). */
  open(node: string, options: WatchOptions): AsyncGenerator<WatchMessage, WatchEnd>;
}

export interface WatchOptions {
  readonly prefix: string;
  /** Inclusive; null means from now. */
  readonly fromRevision: string | null;
  readonly openWithinMs: number;
  readonly signal: AbortSignal;
}

export type WatchMessage =
  | { readonly kind: "created"; readonly revision: string | null }
  | { readonly kind: "events"; readonly events: readonly WatchEvent[] };

export type WatchEnd =
  | { readonly kind: "not-opened"; readonly reason: string }
  | { readonly kind: "lost"; readonly reason: string }
  /** By the server. `compactRevision` is set if compaction was the reason. */
  | { readonly kind: "cancelled"; readonly reason: string; readonly compactRevision: string | null }
  /** By the harness. */
  | { readonly kind: "ended" };

/** A FIFO queue with one async consumer. */
export class Mailbox<T> {
  readonly #kept: T[] = [];
  #wake: (() => void) | null = null;

  put(one: T): void {
    this.#kept.push(one);
    this.#wake?.();
  }

  async take(): Promise<T> {
    for (;;) {
      const one = this.#kept.shift();
      if (one !== undefined) return one;
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}
