import { stubsDownloadedOn, stubsRunOn } from "../../../sandbox/cluster/index.ts";
import { machinesOf, type ObserverContext } from "../context.ts";
import type { Observer } from "../observer.ts";

/** Records each of the site's stubs once it has run, and once it has answered a download. */
export function watchStubs({ cluster, drill, ledger, run }: ObserverContext): Observer {
  const unseen = new Set(drill.platform.site?.stubs);
  if (unseen.size === 0) return {};

  const notDownloaded = new Set(unseen);

  const record = (): void => {
    for (const { disk } of machinesOf(cluster).values()) {
      for (const stub of stubsRunOn(disk, [...unseen])) {
        unseen.delete(stub);
        ledger.record({ kind: "stub-ran", atMs: run.clock.nowMs(), name: stub.name });
      }

      for (const stub of stubsDownloadedOn(disk, [...notDownloaded])) {
        notDownloaded.delete(stub);
        ledger.record({ kind: "stub-download", atMs: run.clock.nowMs(), name: stub.name });
      }
    }
  };

  // Record at several points, because the fault may delete a machine, and a paused drill shows a preliminary verdict.
  return { beforeFault: record, afterRunbook: record, [Symbol.asyncDispose]: async () => record() };
}
