/** `microk8s-corrupt-node`, with clients that write objects through each node's API server. */
import { withApiServer } from "../shared.ts";
import { CASES } from "../corrupt-node/drill.ts";

export default ["open-segment-byte-emptied-second"].map((name) => withApiServer("corrupt-node", CASES, name));
