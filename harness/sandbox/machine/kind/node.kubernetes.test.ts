/** Tests the behaviour of a node on kind's official image. The imitation of that image must pass the same tests. */
import { expect, test } from "vitest";
import { startKindOrSkip } from "../../../../fixtures/live/kind-cluster.ts";
import { scratchRun } from "../../../../fixtures/machine/scratch-run.ts";
import { kind } from "../../../index.ts";
import { runDocker, RUN_LABEL } from "../index.ts";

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
