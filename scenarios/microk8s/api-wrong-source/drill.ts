/** `microk8s-wrong-source`, with clients that write objects through each node's API server. */
import { withApiServer } from "../shared.ts";
import { CASES } from "../wrong-source/drill.ts";

export default [withApiServer("wrong-source", CASES, "emptied")];
