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
    title: "a MicroK8s store is down, and the stale node's folder is emptied before the copy",
    proves: "that a copy into an empty folder recovers every acknowledged write",
    fault: fallBehind(ALL_KILLED),
    variant: { leftovers: "emptied", order: "last" },
  },
  "open-segments-kept": {
    title: "a MicroK8s store is down, and the stale node keeps its open segments",
    proves: "that leftover open segments lose acknowledged writes, and that emptying the folder first does not",
    fault: fallBehind({ ...ALL_KILLED, othersStopMode: "stopped" }),
    variant: { leftovers: "stay", order: "second" },
    expected: STALE_ENTRIES_WIN,
  },
  "partly-cleaned": {
    title: "a MicroK8s store is down, and only the stale node's numbered files and snapshots are removed",
    proves: "that equal lists of the compared files do not prevent the loss, because the open segments stay",
    fault: fallBehind({ ...ALL_KILLED, othersStopMode: "stopped" }),
    roles: goodAndBehindRoles("names"),
    variant: { leftovers: "removed", order: "second" },
    expected: STALE_ENTRIES_WIN,
  },
  "closed-segments-kept": {
    title: "a MicroK8s store is down, and the stale node keeps its closed segments",
    proves: "that a node does not start if its own closed segments overlap the copied ones",
    fault: fallBehind({ ...ALL_KILLED, stopMode: "stopped", othersStopMode: "stopped" }),
    variant: { leftovers: "stay", order: "second" },
    expected: SEGMENTS_OVERLAP,
  },
  "far-behind": {
    title: "a MicroK8s store is down, and the stale node has missed a snapshot",
    proves: "that old closed segments do no harm if the copy has a snapshot that supersedes them",
    fault: fallBehind({ ...ALL_KILLED, stopMode: "stopped", missed: "many" }),
    roles: goodAndBehindRoles("names"),
    variant: { leftovers: "stay", order: "last" },
  },
  "chosen-by-file-names": {
    title: "a MicroK8s store is down, and the good node is chosen by the names of its files",
    proves: "that the runbook recovers every acknowledged write of three killed nodes, if file times break a tie",
    fault: fallBehind(ALL_KILLED),
    roles: goodAndBehindRoles("names"),
    variant: { leftovers: "stay", order: "second" },
  },
});
