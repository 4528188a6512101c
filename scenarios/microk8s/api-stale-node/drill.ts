/** `microk8s-stale-node`, with clients that write objects through each node's API server. */
import { withApiServer } from "../shared.ts";
import { CASES } from "../stale-node/drill.ts";

export default ["killed-crashed-few-log-emptied-last", "killed-halted-few-log-stay-second"].map((name) =>
  withApiServer("stale-node", CASES, name),
);
