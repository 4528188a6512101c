/** What a node has both on the model and with the real snap. */
import { commandFromFile, parseKubeconfig, type Access, type Machine, type SetupContext } from "../../platform-api.ts";

/** The systemd service that runs kube-apiserver. In real MicroK8s, it also runs the kubelet and the controllers. */
export const API_SERVICE = "snap.microk8s.daemon-kubelite";
export const PORTS = { peer: 19001, api: 16443 };

const KUBECONFIG = "/var/snap/microk8s/current/credentials/client.config";

/** Adds the user `ubuntu`, who has sudo and is in the group `microk8s`. */
export async function addAdministrator(node: Machine): Promise<void> {
  await node.copy(new URL("sudo.sh", import.meta.url), "/usr/local/sbin/sudo");
  await node.run(commandFromFile(new URL("add-administrator.sh", import.meta.url)));
}

/** Points the workstation's kubectl at the first node, and returns the same credentials. */
export async function shareKubeconfig(context: SetupContext): Promise<Access> {
  const first = context.node("n1");
  const config = await first.read(KUBECONFIG);

  await context.workstation.write("/root/.kube/config", config.replace("127.0.0.1", first.address), 0o600);
  return { api: parseKubeconfig(config) };
}
