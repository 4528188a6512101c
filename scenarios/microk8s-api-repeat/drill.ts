/** `microk8s-repeat`, with clients that write objects through each node's API server. */
import drills from "../microk8s-repeat/drill.ts";
import { withApiServer } from "../microk8s-runbook.ts";

export default [withApiServer("microk8s-repeat", drills, "unpacked-first")];
