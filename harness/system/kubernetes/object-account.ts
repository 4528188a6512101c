/** Settings for drills that write Kubernetes objects instead of etcd keys. */
import type { UnsupportedFeatures } from "../../ledger/index.ts";
import type { SystemSettings } from "../cluster.ts";

export const OBJECTS_LACK: UnsupportedFeatures = {
  transactions: "the API of Kubernetes writes one object in one call",
};

/** An API write costs several times as much as an etcd write, and probes are writes too. */
export const OBJECT_SETTINGS: Partial<SystemSettings> = {
  writesPerSecond: 20,
  readsPerSecond: 10,
  serviceProbePeriodMs: 300,
};
