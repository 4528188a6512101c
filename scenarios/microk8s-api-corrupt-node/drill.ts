/** `microk8s-corrupt-node`, with clients that write objects through each node's API server. */
import { withApiServer } from "../microk8s-runbook.ts";
import drills from "../microk8s-corrupt-node/drill.ts";

export default ["open-segment-byte-emptied-second"].map((name) => withApiServer("microk8s-corrupt-node", drills, name));
