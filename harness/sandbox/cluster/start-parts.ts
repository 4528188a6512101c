import type { EntryOf } from "../../ledger/index.ts";
import type { ClusterStartOptions } from "./nodes.ts";

/** Runs a part of a cluster's start. If it succeeds, records how long it took. */
export async function timeStartPart<T>(
  { recorder, run }: Pick<ClusterStartOptions, "recorder" | "run">,
  part: EntryOf<"start-part">["part"],
  task: () => Promise<T>,
): Promise<T> {
  const startedAtMs = run.clock.nowMs();
  const result = await task();

  recorder.record({ kind: "start-part", atMs: run.clock.nowMs(), startedAtMs, part });
  return result;
}
