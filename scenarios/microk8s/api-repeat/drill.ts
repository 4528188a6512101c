/** `microk8s-repeat`, with clients that write objects through each node's API server. */
import { CASES } from "../repeat/drill.ts";
import { withApiServer } from "../shared.ts";

export default [withApiServer("repeat", CASES, "unpacked-first")];
