import { DrillError } from "../core/index.ts";
import { isOfSecondCluster } from "./entries.ts";
import type { LedgerFeed, Recorder } from "./writer.ts";

/**
 * Wraps each entry with the second cluster's name, except `trouble`, which concerns the whole run.
 * @throws DrillError `harness` for an entry kind that second clusters do not have.
 */
export function recorderOfSecondCluster(recorder: Recorder, cluster: string): Recorder {
  return {
    record: (entry) => {
      if (isOfSecondCluster(entry)) recorder.record({ kind: "second-cluster", atMs: entry.atMs, cluster, entry });
      else if (entry.kind === "trouble") recorder.record(entry);
      else
        throw new DrillError(
          "harness",
          "second-cluster",
          `"${entry.kind}" is not recorded of the second cluster ${cluster}`,
        );
    },
    flush: () => recorder.flush(),
  };
}

/** The second cluster's entries, unwrapped. */
export function feedOfSecondCluster(feed: LedgerFeed, cluster: string): LedgerFeed {
  return {
    subscribe: (listener) =>
      feed.subscribe((one) => {
        if (one.kind === "second-cluster" && one.cluster === cluster) listener(one.entry);
      }),
  };
}
