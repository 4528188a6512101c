/** All members crash at once in the middle of a WAL write, and restart. No runbook should be needed. */
import { defineDrill, etcd, k6, tornWrite } from "drillbook";

export default defineDrill({
  title: "all etcd members crash in the middle of a write, as in a power cut",
  proves: "that etcd repairs a torn WAL record on every member and keeps every acknowledged write",
  cluster: etcd({ members: 3 }),
  fault: tornWrite({ targets: "all", temporary: { forMs: 3000 } }),
  runbook: null,
  load: k6("orders.js"),
  // The RTO allows for each member copying its 64 MB WAL segment before the repair, which is slow on a busy disk.
  objectives: { rto: "40s", rpo: "0s" },
  membership: { clusterId: "kept" },
});
