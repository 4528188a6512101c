/** `microk8s-all-but-one-lost`, with clients that write objects through each node's API server. */
import { CASES } from "../all-but-one-lost/drill.ts";
import { withApiServer } from "../shared.ts";

export default ["copied", "kept"].map((name) => withApiServer("all-but-one-lost", CASES, name));
