/** Records the requests that a run's machines were refused. */
import type { RunContext } from "../../../core/index.ts";
import type { EntryOf, Recorder } from "../../../ledger/index.ts";

/** Records one request. */
export type RecordBlocked = (request: Pick<EntryOf<"blocked-request">, "destination" | "download">) => void;

/** Numbers the destinations. A run needs a single one of these, so that equal numbers mean equal requests. */
export function blockedRequestRecorder(run: Pick<RunContext, "clock">, recorder: Recorder): RecordBlocked {
  const idByRequest = new Map<string, number>();

  return (request) => {
    const key = `${request.destination} ${request.download?.reason}`;
    const destinationId = idByRequest.get(key) ?? idByRequest.size;
    idByRequest.set(key, destinationId);

    recorder.record({ kind: "blocked-request", atMs: run.clock.nowMs(), ...request, destinationId });
  };
}
