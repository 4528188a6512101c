/** Watches one real member. The tests share it, in their order. */
import { afterAll, expect, test, type TestContext } from "vitest";
import { memoryLedger } from "../../../../fixtures/fakes/in-memory/ledger.ts";
import { startTestCluster, statusesOf } from "../../../../fixtures/helpers/live/etcd-cluster.ts";
import { programsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { requiredPrograms } from "../../../sandbox/cluster/index.ts";
import { etcd } from "../../../platforms/etcd/etcd.ts";
import { moveHost, nodeNamed, startProbes } from "../../../sandbox/store/index.ts";
import { watchLogs } from "./logs.ts";
import { enterPhase } from "../../phases/stage.ts";
import { watchMembers } from "./watch.ts";

const DROP_IN = "/etc/systemd/system/etcd.service.d/test.conf";
const RESTART = "systemctl daemon-reload; systemctl reset-failed; systemctl restart etcd";
const STOP = "systemctl kill --signal=KILL etcd || true; systemctl stop etcd";
const SCHEDULE = { periodMs: 100, timeoutMs: 1000 };

const platform = etcd({ members: 1 });
const ledger = memoryLedger();
const lastState = () => ledger.all("member-state").at(-1);

const cleanup = new AsyncDisposableStack();
afterAll(async () => cleanup.disposeAsync());

async function startWatching(programs: Readonly<Record<string, string>>) {
  const { cluster, run } = await startTestCluster(platform, { cleanup, programs });
  const ctx = { cluster, run, ledger };
  const spec = { serviceProbe: SCHEDULE, clusterProbe: SCHEDULE, store: { unsupported: {} } };

  cleanup.use(startProbes({ cluster, run, recorder: ledger, spec }));
  cleanup.use(watchLogs(ctx));
  const watch = cleanup.use(await watchMembers(ctx));
  enterPhase(ctx, "fault");
  enterPhase(ctx, "runbook");
  return { cluster, watch, node: nodeNamed(cluster.nodes, "n1") };
}

let shared: ReturnType<typeof startWatching> | undefined;
async function watched(context: TestContext): ReturnType<typeof startWatching> {
  const programs = await programsOrSkip(context, ...requiredPrograms(platform));
  shared ??= startWatching(programs);
  return shared;
}

test("reads from the data directory the ids that the member reports", async (context) => {
  const { cluster } = await watched(context);
  const [status] = await statusesOf(cluster);

  const data = { found: "data", clusterId: status?.clusterId, memberId: status?.memberId };
  expect(lastState()).toMatchObject({ when: "before", user: "etcd", data });
});

test("records changes of roles, members, keys and timers, but not the end of a lease", async (context) => {
  const { node, watch } = await watched(context);
  const changes = () => ledger.all("cluster-change").map(({ change, subject }) => `${subject} ${change}`);

  await node.run("etcdctl role add reader");
  await expect.poll(changes).toEqual(["authentication changed"]);

  await node.run(
    'lease=$(etcdctl lease grant 600 | cut -d" " -f2); etcdctl put --lease=$lease a b; etcdctl lease revoke $lease',
  );
  await node.write("/etc/systemd/system/job.service", "[Service]\nExecStart=/bin/true\n");
  await node.write("/etc/systemd/system/job.timer", "[Timer]\nOnActiveSec=1h\n");
  await node.run("systemctl start job.timer; systemctl stop job.timer; journalctl --sync");
  await node.run("etcdctl member add n2 --learner --peer-urls=https://127.0.0.1:1");
  await expect.poll(changes).toContain("member added");

  await watch.afterReadBack?.({ isSteady: true, mayRestart: true });
  expect(changes()).toEqual(["authentication changed", "member added", "keys changed"]);
  expect(ledger.all("unit-change")).toMatchObject([{ unit: "job.timer", event: "started" }, { event: "stopped" }]);
  expect(ledger.all("members-watched")).toMatchObject([{ gaps: [] }]);
});

test("names an environment file whose path has a specifier", async (context) => {
  const { node } = await watched(context);
  await node.write("/etc/default/etcd", "EXAMPLE=1\n");
  await node.write(DROP_IN, "[Service]\nEnvironmentFile=-/etc/default/%p\n");
  await node.run(RESTART);

  await expect.poll(() => lastState()?.settingFiles.map(({ path }) => path)).toContain("/etc/default/etcd");
});

test("records a file that a member may not open, and the member's fatal error", async (context) => {
  const { node } = await watched(context);
  await node.run(`${STOP}; chown root /var/lib/etcd/member/snap/db; ${RESTART} || true`);

  await expect
    .poll(() => lastState()?.data?.denied)
    .toEqual({ path: "/var/lib/etcd/member/snap/db", owner: "root", mode: 0o600 });
  await expect
    .poll(() => ledger.all("trouble").find(({ level }) => level === "fatal")?.error)
    .toContain("permission denied");
});

test("records a start whose program never runs", async (context) => {
  const { node } = await watched(context);
  await node.write(DROP_IN, "[Service]\nEnvironment=NAME=lost\nExecStart=\nExecStart=/opt/etcd --name=${NAME}\n");
  await node.run(`${RESTART} || true`);

  await expect.poll(lastState).toMatchObject({ user: "etcd", settings: { name: "lost" } });
  await expect
    .poll(() =>
      ledger
        .all("trouble")
        .map(({ message }) => message)
        .join(),
    )
    .toContain("203/EXEC");
});

test("reads settings in /run, and ignores the data that the member has just made", async (context) => {
  const { node } = await watched(context);
  await node.write(DROP_IN, "[Service]\nExecStart=\nExecStart=/usr/local/bin/etcd --config-file=/run/etcd.yml\n");
  await node.run(`install -m 644 ${node.configuration} /run/etcd.yml; rm -r /var/lib/etcd/member; ${RESTART}`);

  await expect.poll(lastState).toMatchObject({ settings: { name: "n1" }, data: { found: "empty", owner: "etcd" } });
  expect(lastState()?.settingFiles.slice(1)).toMatchObject([{ path: DROP_IN }, { path: "/run/etcd.yml" }]);
});

test("follows a machine to another address in the run's network, but to no other", async (context) => {
  const { node } = await watched(context);
  const newAddress = `${node.address}0`;
  context.onTestFinished(() => moveHost({ from: node.address, to: node.address }));

  await node.run(`${STOP}; ip addr del ${node.address}/24 dev eth0; ip addr add 192.0.2.1/24 dev eth0`);
  expect(await node.machine.network.followMove?.()).toBeUndefined();

  await node.run(
    `ip addr add ${newAddress}/24 dev eth0; sed -i s/${node.address}:/${newAddress}:/g /run/etcd.yml; ${RESTART}`,
  );
  await expect.poll(() => ledger.all("node-moved")).toMatchObject([{ address: newAddress }]);

  // The probes' thread has reached the member, whose certificate lacks the new address.
  await expect.poll(() => ledger.all("service-probe").at(-1)?.reason).toMatch(/tls|handshake|cert/i);
});
