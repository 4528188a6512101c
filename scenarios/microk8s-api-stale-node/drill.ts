/** `microk8s-stale-node`, with clients that write objects through each node's API server. */
import { withApiServer } from "../microk8s-runbook.ts";
import drills from "../microk8s-stale-node/drill.ts";

export default ["killed-crashed-few-log-emptied-last", "killed-halted-few-log-stay-second"].map((name) =>
  withApiServer("microk8s-stale-node", drills, name),
);
