/** `microk8s-wrong-source`, with clients that write objects through each node's API server. */
import { withApiServer } from "../microk8s-runbook.ts";
import drills from "../microk8s-wrong-source/drill.ts";

export default [withApiServer("microk8s-wrong-source", drills, "emptied")];
