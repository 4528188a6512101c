/** Records which volume each claim has before the fault, and after the recovery. */
import { hasFeature, listVolumes } from "../../../sandbox/cluster/index.ts";
import { hashValue } from "../../../sandbox/store/index.ts";
import type { ObserverContext } from "../context.ts";
import type { Observer } from "../observer.ts";

/** Only on kubeadm. Where the members are a StatefulSet, the claims are the store's, and a recovery may replace them. */
export function watchVolumes({ cluster, drill, ledger, run }: ObserverContext): Observer {
  if (!hasFeature(drill.platform, "kubeadm")) return {};

  const record = async (when: "before" | "after"): Promise<void> => {
    const volumes = await listVolumes(cluster);
    const claims = volumes
      .filter(({ identity }) => identity !== "")
      .map(({ claim, identity, type }) => ({ name: claim, type, volumeId: hashValue(identity) }));

    ledger.record({ kind: "volumes", atMs: run.clock.nowMs(), when, claims });
  };

  return {
    beforeFault: async () => record("before"),
    afterReadBack: async ({ isSteady }) => {
      // Ignore errors. If the volumes are not recorded, `volumes-kept` is inconclusive.
      if (isSteady) await record("after").catch(() => run.signal.throwIfAborted());
    },
  };
}
