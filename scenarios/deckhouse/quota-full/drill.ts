/** etcd on the only master reaches its quota. Deckhouse's runbook doubles the quota and disarms the alarm through the API. */
import { defineDrill, fillQuota } from "drillbook";
import { deckhouse } from "../platform.ts";

export default defineDrill({
  title: "etcd on the only master has used up its quota",
  proves: "that a doubled quota and a disarmed alarm make the API writable again",
  // The quota is ten times the size of a new cluster's data.
  cluster: deckhouse({ etcdFlags: { "quota-backend-bytes": String(32 * 1024 * 1024) } }),
  fault: fillQuota(),
  membership: { clusterId: "kept", quota: "raised" },
  controls: { recoveryOnly: { kind: "harmless", stopsAt: "confirm-alarm" } },
});
