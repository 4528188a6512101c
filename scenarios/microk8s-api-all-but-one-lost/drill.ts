/** `microk8s-all-but-one-lost`, with clients that write objects through each node's API server. */
import drills from "../microk8s-all-but-one-lost/drill.ts";
import { withApiServer } from "../microk8s-runbook.ts";

export default ["copied", "kept"].map((name) => withApiServer("microk8s-all-but-one-lost", drills, name));
