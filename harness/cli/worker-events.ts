import { DrillError } from "../core/index.ts";
import type { FromWorker } from "./messages.ts";
import type { Progress } from "./progress.ts";

/** A worker's first message. */
type Opening = Extract<FromWorker, { readonly kind: "ready" | "refused" | "cases" }>;

/** A worker's messages, as promises and state. */
export interface WorkerEvents {
  readonly opened: Promise<Opening>;
  readonly kept: Promise<Extract<FromWorker, { readonly kind: "kept" }>>;
  /** The run's clock, read from here; 0 before it began. */
  readonly nowMs: () => number;
  /** Null until `closed` arrives. */
  readonly ledgerSha256: () => string | null;
  /** The error that the worker reported, if any. */
  readonly failure: () => DrillError | null;
  hear(message: FromWorker, progress: Progress): void;
}

export function workerEvents(): WorkerEvents {
  const opened = Promise.withResolvers<Opening>();
  const kept = Promise.withResolvers<Extract<FromWorker, { readonly kind: "kept" }>>();
  let baseInstantNs: bigint | null = null;
  let ledgerSha256: string | null = null;
  let failure: DrillError | null = null;
  return {
    opened: opened.promise,
    kept: kept.promise,
    // All processes share the monotonic clock.
    nowMs: () => (baseInstantNs === null ? 0 : Number(process.hrtime.bigint() - baseInstantNs) / 1e6),
    ledgerSha256: () => ledgerSha256,
    failure: () => failure,
    hear: (message, progress) => {
      switch (message.kind) {
        case "ready":
        case "refused":
        case "cases":
          return opened.resolve(message);
        case "began":
          baseInstantNs = BigInt(message.baseInstantNs);
          return;
        case "entry":
          return progress.entry(message.entry);
        case "closed":
          ledgerSha256 = message.ledgerSha256;
          return;
        case "kept":
          return kept.resolve(message);
        case "failed":
          failure = new DrillError(message.code, "run", message.message);
          return;
      }
    },
  };
}
