/** Tests the behaviour of a node on kind's official image. The imitation of that image must pass the same tests. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { startKindOrSkip } from "../../../../fixtures/helpers/live/kind-cluster.ts";
import { expectConfined } from "../../../../fixtures/helpers/machine/confinement.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { shellQuote } from "../../../core/index.ts";
import { kind } from "../../../index.ts";
import { runDocker, RUN_LABEL } from "../index.ts";
import { CLUSTERS_FILE } from "./load-balancer.ts";
import { releaseLeaderLeases } from "./reboot-delays.ts";
import { stopWorkloads, type RunOnNode } from "./stop-workloads.ts";

const secondsNow = (): number => Date.now() / 1000;

test("boots and replaces a node that passes kubeadm's preflight in the closed network", async (context) => {
  await using scratch = scratchRun();
  const platform = kind({ workers: 0 });
  await using started = await startKindOrSkip(context, platform, { ...scratch, allowOutside: false });
  const { cluster, engine } = started;
  const node = cluster.nodes[0] ?? expect.unreachable();

  const config = await node.read("/kind/kubeadm.conf");
  expect.soft(config, "the configuration skips the preflight").not.toContain("preflight");

  await node.machine.deleteMachine("fault");
  const since = secondsNow();
  await node.machine.installMachine();
  await node.machine.setPower?.("off", "fault");
  await node.machine.setPower?.("on", "fault");

  const filters = [`--filter=label=${RUN_LABEL}=${scratch.run.runId}`, `--since=${since}`, `--until=${secondsNow()}`];
  const actions = await runDocker(engine, ["events", ...filters, "--format={{.Action}}"]);
  expect.soft(actions.match(/^start$/gm)).toHaveLength(2);
  expect.soft(actions, "on cgroup v2, a `docker exec` during the boot breaks systemd").not.toContain("exec_create");

  const blockedRequests = (): unknown[] => scratch.entries.filter((entry) => entry.kind === "blocked-request");
  expect.soft(blockedRequests(), "a boot counts as a request for the outside").toEqual([]);

  const output = await node.run("kubeadm init phase preflight 2>&1");
  expect.soft(output).toMatch(/falling back to the local client version[^]*Pulling images/);
  expect.soft(blockedRequests(), "kubeadm's lookup of the newest version counts as one").toEqual([]);
  expect.soft(await node.read("/etc/hosts")).not.toContain("dl.k8s.io");
});

test("confines a node's steps, units and ssh sessions, and starts a pod that asks for more", async (context) => {
  await using scratch = scratchRun();
  await using started = await startKindOrSkip(context, kind({ workers: 0 }), { ...scratch, allowOutside: false });
  const node = started.cluster.nodes[0] ?? expect.unreachable();

  await expectConfined(async (command) => node.run(command));
  expect(scratch.entries.filter((entry) => entry.kind === "refused-call")).toEqual([]);

  const image = await node.run("kubectl get daemonset kindnet -n kube-system -o jsonpath={..image}");
  const securityContext = { capabilities: { add: ["SYS_MODULE", "SYS_TIME"] } };
  const container = { name: "agent", image: image.trim(), command: ["sleep", "infinity"], securityContext };
  const spec = { nodeName: node.name, hostNetwork: true, automountServiceAccountToken: false, containers: [container] };
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "agent", namespace: "kube-system" }, spec };

  await node.run(`kubectl create --filename - <<<'${JSON.stringify(pod)}'`);
  await node.run("kubectl wait pod/agent -n kube-system --for=condition=Ready --timeout=50s");
  expect(await node.run("kubectl exec agent -n kube-system -- echo started")).toContain("started");
});

test("keeps a node's kernel settings from the host, and turns off the load balancer's panic mode", async (context) => {
  const hostSetting = (): string => readFileSync("/proc/sys/vm/stat_interval", "utf8");
  const settingBefore = hostSetting();

  await using scratch = scratchRun();
  const platform = kind({ controlPlanes: 3, workers: 0 });
  await using started = await startKindOrSkip(context, platform, { ...scratch, allowOutside: false });
  const { cluster, engine } = started;
  const node = cluster.nodes[0] ?? expect.unreachable();

  // Check this first, so that a failure of the test cannot change the host.
  expect(await node.run("stat --file-system --format=%T /proc/sys/vm")).toContain("tmpfs");
  expect(await node.run("sysctl --quiet vm.stat_interval=7; sysctl --values vm.stat_interval")).toMatch(/^7$/m);
  expect(hostSetting()).toBe(settingBefore);

  // The real kind has written this file from its template.
  const filters = [`--filter=label=${RUN_LABEL}=${scratch.run.runId}`, "--filter=name=load-balancer"];
  const loadBalancer = await runDocker(engine, ["ps", "--quiet", ...filters]);
  const [apiServers] = parse(await runDocker(engine, ["exec", loadBalancer, "cat", CLUSTERS_FILE])).resources;
  expect(apiServers.common_lb_config).toEqual({ healthy_panic_threshold: { value: 0 } });
  expect(apiServers.health_checks).toMatchObject([{ transport_socket_match_criteria: { tls_mode: "true" } }]);
  expect(apiServers.load_assignment.endpoints[0].lb_endpoints).toHaveLength(3);

  const everything = await node.run("kubectl get configmaps,daemonsets --all-namespaces --output=yaml");
  expect(everything, "a runbook's new certificate would lack this name").not.toContain("external-load-balancer");
});

test("releases a node's own leader leases before a reboot, and leaves another node's", async (context) => {
  await using scratch = scratchRun();
  await using started = await startKindOrSkip(context, kind({ workers: 0 }), { ...scratch, allowOutside: false });
  const node = started.cluster.nodes[0] ?? expect.unreachable();
  const runOnNode: RunOnNode = async (command) => node.run(command.map(shellQuote).join(" "));
  const holderOf = async (lease: string): Promise<string> =>
    node.run(`kubectl get lease ${lease} -n kube-system --ignore-not-found -o jsonpath={.spec.holderIdentity}`);

  await expect.poll(async () => holderOf("kube-scheduler"), { timeout: 60_000 }).toContain(node.name);
  await stopWorkloads(runOnNode);

  // A frozen scheduler cannot notice that it has lost its lease.
  await node.run("kill -STOP $(pidof kube-scheduler)");
  const patch = JSON.stringify({ spec: { holderIdentity: `${node.name}1_id` } });
  await node.run(`kubectl patch lease kube-scheduler -n kube-system --patch '${patch}'`);

  await releaseLeaderLeases(runOnNode);

  expect(await holderOf("kube-controller-manager")).toBe("");
  expect(await holderOf("kube-scheduler")).toBe(`${node.name}1_id`);
});
