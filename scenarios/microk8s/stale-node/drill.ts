/**
 * All three MicroK8s nodes are down, and one has stale data. The runbook does not say how to pick the good node, or
 * what to do with the stale node's old files. Each case is one way to read it.
 */
import { defineCases, fallBehind } from "drillbook";
import { goodAndBehindRoles } from "../../dqlite/roles.ts";
import { COPY_FROM_GOOD_NODE, SEGMENTS_OVERLAP, STALE_ENTRIES_WIN } from "../shared.ts";

// A killed node leaves open segments, and a node that stops cleanly closes them.
const ALL_KILLED = { targets: "a-follower", stopMode: "killed", othersStopMode: "killed", missed: "few" } as const;

// No case lets a killed node keep its segments after it missed many writes: the logs then mix differently in every run.
export default defineCases(COPY_FROM_GOOD_NODE, {
  "folder-emptied": {
    title: "MicroK8s is down, and the runbook empties the stale node's data directory before copying good data",
    proves: "that copying a good node's data into an empty directory recovers every acknowledged write",
    fault: fallBehind(ALL_KILLED),
    variant: { leftovers: "emptied", order: "last" },
  },
  "open-segments-kept": {
    title: "MicroK8s is down, and the runbook leaves the stale node's open log segments in place",
    proves: "that leftover open segments cause data loss, and that emptying the data directory first prevents it",
    fault: fallBehind({ ...ALL_KILLED, othersStopMode: "stopped" }),
    // As in the forum's procedure. This selects the node that stopped cleanly, whose archive has no open segment.
    roles: goodAndBehindRoles("names"),
    variant: { leftovers: "stay", order: "second" },
    expected: STALE_ENTRIES_WIN,
  },
  "partly-cleaned": {
    title: "MicroK8s is down, and the runbook removes only the stale node's closed log segments and snapshots",
    proves: "that writes are lost although the runbook's file comparison passes, because it ignores open segments",
    fault: fallBehind({ ...ALL_KILLED, othersStopMode: "stopped" }),
    roles: goodAndBehindRoles("names"),
    variant: { leftovers: "removed", order: "second" },
    expected: STALE_ENTRIES_WIN,
  },
  "closed-segments-kept": {
    title: "MicroK8s is down, and the runbook leaves the stale node's closed log segments in place",
    proves: "that a node does not start if its own closed segments overlap the copied ones",
    fault: fallBehind({ ...ALL_KILLED, stopMode: "stopped", othersStopMode: "stopped" }),
    variant: { leftovers: "stay", order: "second" },
    expected: SEGMENTS_OVERLAP,
  },
  "far-behind": {
    title: "MicroK8s is down, and the stale node has missed a snapshot",
    proves: "that old closed segments do no harm if the copy has a snapshot that supersedes them",
    fault: fallBehind({ ...ALL_KILLED, stopMode: "stopped", missed: "many" }),
    roles: goodAndBehindRoles("names"),
    variant: { leftovers: "stay", order: "last" },
  },
  "chosen-by-file-names": {
    title: "MicroK8s is down, and the node to recover from is chosen by its file names",
    proves:
      "that the runbook recovers every acknowledged write if modification times decide between nodes whose file names tie",
    fault: fallBehind(ALL_KILLED),
    roles: goodAndBehindRoles("names"),
    variant: { leftovers: "stay", order: "second" },
  },
});
