/** The dqlite leader is killed or paused, then returns with its data. No runbook is needed. */
import { defineCases } from "../../harness/drill/index.ts";
import { kill, pause } from "../../harness/fault/process-fault.ts";
import { DQLITE_HEALS } from "../shared.ts";

/** How long the leader stays down. The others need 4 to 7 s to elect a new one and serve clients again. */
const DOWNTIME_MS = 10_000;
/** How long the leader hangs. This is longer than clients were seen to wait for a hung leader. */
const HANGS_FOR_MS = 30_000;

export default defineCases(DQLITE_HEALS, {
  killed: {
    title: "the leader of three dqlite members is killed and started again",
    proves:
      "that dqlite heals by itself when its leader is lost and comes back, with every acknowledged write, and how fast",
    fault: kill({ targets: "leader", lasts: { forMs: DOWNTIME_MS } }),
    // The RTO is the downtime plus four times the measured time for an election and a start.
    objectives: { rto: "40s", rpo: "0s" },
    controls: { selfHealing: "the machine starts its member again" },
  },
  hangs: {
    title: "the leader of three dqlite members hangs for a while",
    proves: "that dqlite heals by itself when a leader that hung goes on, with every acknowledged write, and how fast",
    fault: pause({ targets: "leader", lasts: { forMs: HANGS_FOR_MS } }),
    objectives: { rto: "1m", rpo: "0s" },
    controls: { selfHealing: "the member that hung goes on" },
  },
});
