// @images kind-images registry:2
import { expect, test } from "vitest";
import { startKindOrSkip } from "../../../../fixtures/helpers/live/kind-cluster.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { startExternalServer } from "../../../../fixtures/helpers/external-network/server.ts";
import { kind } from "../../../index.ts";
import { runOn } from "../index.ts";

test.for([
  { title: "blocks nodes and pods, and loads images into a node and its replacement", allowOutside: false },
  { title: "lets nodes and pods through with allowOutside", allowOutside: true },
])("$title", async ({ allowOutside }, context) => {
  await using outside = await startExternalServer(context);
  await using scratch = scratchRun();
  const { signal } = scratch.run;
  const manifests = ["../../../../fixtures/helpers/external-network/pod.yaml"];
  const platform = kind({ workers: 0, manifests, images: ["registry:2"] });

  await using started = await startKindOrSkip(context, platform, { ...scratch, allowOutside });
  const { machine } = started.cluster.nodes[0] ?? expect.unreachable();
  const onNode = async (command: string) => runOn(machine, command, { signal, timeoutMs: 240_000 });
  const inPod = async (command: string) => onNode(`kubectl exec daemonset/caller -- bash -c '${command}'`);
  // Until its node is ready, a DaemonSet wants no pod, and counts as rolled out.
  await onNode("kubectl wait daemonset/caller --for=jsonpath={.status.numberReady}=1 --timeout=3m");

  const socket = `/dev/tcp/${outside.endpoint.replace(":", "/")}`;
  await inPod(`(exec 3<>${socket} && printf "GET /pod HTTP/1.0\\r\\n\\r\\n" >&3 && read <&3) || true`);
  await onNode(`iptables -F; curl ${outside.endpoint}/node || true`);
  expect(outside.requests).toEqual(allowOutside ? ["/pod", "/node"] : []);
  if (allowOutside) {
    return;
  }

  // Docker's DNS must send these queries over the bridge, and not from the host.
  await onNode("kubectl rollout status --namespace=kube-system deployment/coredns");
  await onNode("getent ahostsv4 node.example.test || true");
  await inPod("getent ahostsv4 pod.example.test || true");
  const blocked = scratch.entries.flatMap((entry) => (entry.kind === "blocked-request" ? entry.destination : []));
  expect(new Set(blocked)).toEqual(new Set([outside.endpoint, "node.example.test", "pod.example.test"]));

  const loadedImages = /debian +trixie-slim[^]*registry +2/;
  expect(await onNode("crictl images")).toMatch(loadedImages);
  await machine.deleteMachine("fault");
  await machine.installMachine();
  expect(await onNode("crictl images")).toMatch(loadedImages);
  await expect(onNode(`curl ${outside.endpoint}/replacement`)).rejects.toThrow("exited with 7");
});
