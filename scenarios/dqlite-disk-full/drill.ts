/** The disk of one of three dqlite members fills up. The runbook frees space and restarts the member. */
import { defineCases, type DrillDefinition } from "../../harness/drill/index.ts";
import { fillDisk } from "../../harness/fault/fill-disk.ts";
import { dqlite, laggingAndHealthy } from "../../harness/cluster/index.ts";
import { NEEDS_FAILED_MEMBER } from "../shared.ts";

/** The disk's size. It fits dqlite's three preallocated 8 MiB segments, the drill's writes and a snapshot. */
const DISK_BYTES = 128 * 1024 * 1024;
/** How many large values to write after the disk is full: 32 MiB in total, more than dqlite preallocates. */
const WRITES = 64;

const SHARED: Partial<DrillDefinition> = {
  membership: { clusterId: "kept" },
  cluster: dqlite({ members: 3, diskBytes: DISK_BYTES }),
  // The RTO is four times the measured time for an election, the alert and a member's start.
  objectives: { rto: "2m", rpo: "0s" },
  controls: NEEDS_FAILED_MEMBER,
};

export default defineCases(SHARED, {
  leader: {
    title: "the disk of the leader of three dqlite members is full",
    proves: "that room on its disk and a start bring a member back whose disk was full while it led",
    fault: fillDisk({ targets: "leader", writes: WRITES }),
  },
  follower: {
    title: "the disk of a follower of three dqlite members is full",
    proves: "that room on its disk and a start bring a member back whose disk was full while it followed",
    fault: fillDisk({ targets: "a-follower", writes: WRITES }),
    roles: laggingAndHealthy,
    detection: { kind: "none", because: "the alert is on the disk itself: every probe of the store stays good" },
    controls: {
      ...NEEDS_FAILED_MEMBER,
      selfHealing: "no probe sees an outage: the stalled member still runs, answers and is listed",
    },
  },
});
