/** Two of three etcd members are temporarily unavailable and keep their data. No runbook is needed. */
import { defineCases, type DrillDefinition } from "../../harness/drill/index.ts";
import { partition } from "../../harness/fault/partition.ts";
import { kill, pause } from "../../harness/fault/process-fault.ts";
import { etcd } from "../../harness/cluster/index.ts";

/** How long the members are unavailable. This exceeds the election timeout (1 s) and the alert's threshold. */
const DOWNTIME_MS = 5000;

const SHARED: Partial<DrillDefinition> = {
  runbook: null,
  membership: { clusterId: "kept" },
  cluster: etcd({ members: 3 }),
  // The RTO is the downtime plus four times the measured time for two elections and two restarts.
  objectives: { rto: "20s", rpo: "0s" },
};

export default defineCases(SHARED, {
  "majority-paused": {
    title: "two of three etcd members hang for a while",
    proves: "that etcd heals by itself when members that hung go on, with every acknowledged write, and how fast",
    fault: pause({ targets: "majority", lasts: { forMs: DOWNTIME_MS } }),
    controls: { selfHealing: "the members that hung go on" },
  },
  "majority-restarted": {
    title: "two of three etcd members are killed and started again",
    proves:
      "that etcd heals by itself when killed members are started again, with every acknowledged write, and how fast",
    fault: kill({ targets: "majority", lasts: { forMs: DOWNTIME_MS } }),
    controls: { selfHealing: "the machines start their members again" },
  },
  "majority-partitioned": {
    title: "the network between three etcd members is gone for a while",
    proves: "that etcd heals by itself when the network comes back, with every acknowledged write, and how fast",
    fault: partition({ targets: "majority", manner: "drop", lasts: { forMs: DOWNTIME_MS } }),
    controls: { selfHealing: "the network comes back" },
  },
  "majority-unheard": {
    title: "what two of three etcd members send is lost for a while, and what they are sent arrives",
    proves:
      "that etcd heals by itself when a network that had failed in one direction comes back, with every acknowledged write, and how fast",
    fault: partition({ targets: "majority", manner: "drop-sent", lasts: { forMs: DOWNTIME_MS } }),
    controls: { selfHealing: "the network comes back" },
  },
});
