import { mkdirSync, mkdtempDisposableSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import type { ApiCall } from "./application.ts";
import { listUnreadyPods } from "./unready-pods.ts";

const LOST_NODE = { metadata: { name: "lost" }, spec: { taints: [{ key: "node.kubernetes.io/unreachable" }] } };
const NOT_READY = { phase: "Running", conditions: [{ type: "Ready", status: "False" }] };

function waitingFor(reason: string, message?: string): object {
  return { ...NOT_READY, containerStatuses: [{ name: "main", ready: false, state: { waiting: { reason, message } } }] };
}

function podOf(fullName: string, status: object, { labels = {}, nodeName = "n1", owner = "ReplicaSet" } = {}): object {
  const [namespace, name] = fullName.split("/");
  return { metadata: { namespace, name, labels, ownerReferences: [{ kind: owner }] }, spec: { nodeName }, status };
}

function apiWith(...pods: readonly object[]): ApiCall {
  return async ({ path }) => ({ status: 200, body: { items: path.endsWith("/nodes") ? [LOST_NODE] : pods } });
}

/** A node with these files below /var/log/pods, the oldest first. */
function nodeWith(linesByPath: Record<string, readonly string[]>, containers: readonly object[] = []) {
  const folder = mkdtempDisposableSync(join(tmpdir(), "drillbook-pod-logs-"));
  onTestFinished(() => folder.remove());

  for (const [index, [path, lines]] of Object.entries(linesByPath).entries()) {
    const file = join(folder.path, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, lines.map((line) => `2027-01-04T10:00:00.1Z stderr F ${line}\n`).join(""));
    utimesSync(file, index, index);
  }

  const run = async (script: string): Promise<string> => {
    if (script.startsWith("crictl")) return JSON.stringify({ containers });

    const { stdout } = await execa("bash", ["-euo", "pipefail", "-c", script.replace("/var/log/pods", folder.path)]);
    return stdout;
  };
  return { name: "n1", run };
}

test("gives the log of a pod that crashes, and the status of those that cannot start", async () => {
  const unscheduled = { phase: "Pending", conditions: [{ type: "PodScheduled", message: "unbound claim" }] };
  const call = apiWith(
    podOf("a/web", { phase: "Running", conditions: [{ type: "Ready", status: "True" }] }),
    podOf("a/job", { phase: "Succeeded" }),
    podOf("a/cache", unscheduled, { nodeName: "" }),
    podOf("a/api", waitingFor("CreateContainerConfigError", "no secret")),
    podOf("a/db", waitingFor("CrashLoopBackOff")),
  );
  const node = nodeWith({ "a_api_1/main/0.log": ["listening"], "a_db_2/main/0.log": ["FATAL:", "no data"] });

  expect(await listUnreadyPods(call, [node])).toEqual([
    { name: "a/db", node: "n1", state: "CrashLoopBackOff", message: "FATAL: no data" },
    { name: "a/cache", state: "Pending", message: "unbound claim" },
    { name: "a/api", node: "n1", state: "CreateContainerConfigError", message: "no secret" },
  ]);
});

test("gives the last line of the last start that has logged anything, for a system pod", async () => {
  const node = nodeWith({
    "kube-system_kube-proxy-x_1/main/9.log": ["older"],
    "kube-system_kube-proxy-x_1/main/10.log": ["starting", "permission denied", ""],
    "kube-system_kube-proxy-x_1/main/11.log": [],
  });

  const pods = await listUnreadyPods(apiWith(podOf("kube-system/kube-proxy-x", waitingFor("CrashLoopBackOff"))), [
    node,
  ]);

  expect(pods).toMatchObject([{ message: "permission denied" }]);
});

test("names an evicted pod, and a pod on a lost node unless it is bound to that node", async () => {
  const call = apiWith(
    podOf("kube-system/coredns-a", { phase: "Failed", reason: "Evicted", message: "The node was low on disk. " }),
    podOf("kube-system/coredns-b", NOT_READY, { nodeName: "lost" }),
    podOf("kube-system/kube-proxy-x", NOT_READY, { nodeName: "lost", owner: "DaemonSet" }),
  );

  expect(await listUnreadyPods(call, [nodeWith({})])).toEqual([
    { name: "kube-system/coredns-a", node: "n1", state: "Evicted", message: "The node was low on disk." },
    { name: "kube-system/coredns-b", state: "its node is unreachable", message: "" },
  ]);
});

test.for([
  { states: ["CONTAINER_EXITED"], messages: ["unknown flag"] },
  { states: ["CONTAINER_RUNNING", "CONTAINER_EXITED"], messages: [] },
])("names the API server only if it has exited, when no API answers: $states", async ({ messages, states }) => {
  const labels = { "io.kubernetes.container.name": "kube-apiserver", "io.kubernetes.pod.name": "kube-apiserver-n1" };
  const containers = states.map((state) => ({ labels, state }));
  const node = nodeWith({ "kube-system_kube-apiserver-n1_1/kube-apiserver/3.log": ["unknown flag"] }, containers);

  const pods = await listUnreadyPods(async () => ({ status: null, body: "ECONNREFUSED" }), [node]);

  expect(pods.map(({ message }) => message)).toEqual(messages);
});

test("leaves out Drillbook's own pods", async () => {
  const call = apiWith(podOf("default/drillbook-new", NOT_READY, { labels: { "drillbook/sample": "true" } }));

  expect(await listUnreadyPods(call, [])).toEqual([]);
});
