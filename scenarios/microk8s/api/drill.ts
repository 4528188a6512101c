/** Two of the MicroK8s disasters again, with clients that write objects through each node's API server. */
import { defineCases, fallBehind, microk8s } from "drillbook";
import {
  COPY_FROM_GOOD_NODE,
  COPY_INTO_EMPTY_FOLDERS,
  NEW_MACHINES_ARE_NO_MEMBERS,
  TWO_MACHINES_REPLACED,
} from "../shared.ts";

const STALE_READS = "clients read the stale data for as long as there is a leader";

export default defineCases(
  {},
  {
    "stale-node": {
      ...COPY_FROM_GOOD_NODE,
      title: "MicroK8s and its API are down, and the stale node keeps its open segments",
      proves: "that leftover open segments halt the good node, and that emptying the folder first does not",
      cluster: microk8s(),
      fault: fallBehind({ targets: "a-follower", stopMode: "killed", othersStopMode: "stopped", missed: "few" }),
      // k8s-dqlite takes a snapshot after 512 entries. Closed segments that stayed could then overlap the copied ones.
      variant: { leftovers: "removed", order: "second" },
      expected: {
        kind: "failed",
        findings: ["converged", "every-member-writes"],
        mayAlsoFail: {
          "every-step-ran": "the second node may not be ready before it loses its quorum",
          "acknowledged-writes-kept": STALE_READS,
          "no-stale-values": STALE_READS,
          linearizable: STALE_READS,
          "watches-complete": "a watch that resumes misses the writes that are gone",
        },
        stopsAt: ["start-behind-second"],
        reason: "the stale node's leftover entries corrupt the database, and the good node halts at its next snapshot",
        docsHeading: "Leftover open segments also take the good node down",
        corrected: COPY_INTO_EMPTY_FOLDERS,
      },
    },
    "all-but-one-lost": {
      ...TWO_MACHINES_REPLACED,
      title: "two of three MicroK8s machines are replaced, with their API servers",
      proves: "that the archive makes no member of a new machine, and that reconfiguring the survivor loses no object",
      cluster: microk8s(),
      variant: { files: "copied" },
      expected: NEW_MACHINES_ARE_NO_MEMBERS,
    },
  },
);
