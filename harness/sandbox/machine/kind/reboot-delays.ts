/**
 * Spares Drillbook's own reboot of a node two of Kubernetes' timeouts. A reboot by a fault or a runbook keeps both,
 * because they are part of the user's recovery time. Neither function throws: if one fails, the timeout just runs out.
 */
import { programText } from "../program-text.ts";
import type { RunOnNode } from "./stop-workloads.ts";

const RELEASE_LEASES = new URL("release-leases.sh", import.meta.url);

/** The first address of kind's Services, at which pods call the API. */
const API_SERVICE_ADDRESS = "10.96.0.1";

/**
 * Call it after `stopWorkloads`. Otherwise the next controller manager waits 15 s for the old one's lease to expire, and
 * until then every Service points to the addresses that its pods had before the reboot.
 */
export async function releaseLeaderLeases(runOnNode: RunOnNode): Promise<void> {
  await runOnNode(["bash", "-c", programText(RELEASE_LEASES)]).catch(() => {});
}

/**
 * Call it after the boot. If a pod such as CoreDNS calls the API before kube-proxy has written its rules, the node
 * forwards the packet untranslated. conntrack then does the same with each retransmission, so the call hangs for 30 s.
 * A dropped packet leaves no entry in conntrack, and a translated one no longer has this address.
 */
export async function dropEarlyApiCalls(runOnNode: RunOnNode): Promise<void> {
  const rule = ["FORWARD", `--destination=${API_SERVICE_ADDRESS}`, "--jump=DROP"];
  await runOnNode(["iptables", "--wait", "--append", ...rule]).catch(() => {});
}
