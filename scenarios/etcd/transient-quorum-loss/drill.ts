/** Two of three etcd members are temporarily unavailable and keep their data. No runbook is needed. */
import { defineCases, etcd, kill, partition, pause, type DrillDefinition } from "drillbook";

/** How long the members are down. It exceeds the election timeout (1 s) and the time needed to detect an outage. */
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
    proves: "that etcd recovers without an operator when hung members resume, and loses no acknowledged write",
    fault: pause({ targets: "majority", temporary: { forMs: DOWNTIME_MS } }),
    controls: { selfHealing: "the hung members resume" },
  },
  "majority-restarted": {
    title: "two of three etcd members are killed and started again",
    proves: "that etcd recovers without an operator when killed members restart, and loses no acknowledged write",
    fault: kill({ targets: "majority", temporary: { forMs: DOWNTIME_MS } }),
    controls: { selfHealing: "the members are restarted when the fault ends" },
  },
  "majority-partitioned": {
    title: "all three etcd members are partitioned from each other for a while",
    proves: "that etcd recovers from a network partition without an operator, and loses no acknowledged write",
    fault: partition({ targets: "majority", mode: "drop", temporary: { forMs: DOWNTIME_MS } }),
    controls: { selfHealing: "the network comes back" },
  },
  "majority-unheard": {
    title: "two of three etcd members can receive packets but not send any for a while",
    proves: "that etcd recovers from a one-way partition without an operator, and loses no acknowledged write",
    fault: partition({ targets: "majority", mode: "drop-sent", temporary: { forMs: DOWNTIME_MS } }),
    controls: { selfHealing: "the network comes back" },
  },
});
