import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, type TestContext } from "vitest";
import { platformProgramsOrSkip } from "../../../../fixtures/helpers/live/programs.ts";
import { scratchRun, type ScratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import { writeFiles } from "../../../../fixtures/helpers/sites/write-files.ts";
import { makeBase, makeSnap, type SnapChanges } from "../../../../fixtures/fakes/snap/small-snap.ts";
import {
  ANSWER_ON_NEW_MACHINE,
  ANSWERS_IF_ABSENT,
  ANSWERS_IF_INSTALLED,
} from "../../../../fixtures/fakes/snap/snapd-answers.ts";
import { readComponents } from "../../../drill/observe/machines/components.ts";
import { runDrill, type Machine } from "../../../index.ts";
import type { Platform, SetupContext } from "../../../platform-api.ts";
import { machineOf } from "../../../sandbox/cluster/index.ts";
import { openProcessSubstrate, type NodeDriver } from "../../../sandbox/machine/index.ts";
import { localHost, unpackSnaps } from "../../../sandbox/programs/index.ts";
import { microk8s } from "../microk8s.ts";

const DATASTORE = "snap.microk8s.daemon-k8s-dqlite";

interface Installed {
  readonly node: Machine;
  readonly driver: NodeDriver;
  readonly scratch: ScratchRun;
  readonly platform: Platform;
}

/** Boots one machine, and runs the platform's `install` there. */
async function installSmallSnap(context: TestContext, changes?: SnapChanges): Promise<Installed> {
  const files = { snap: await makeSnap(context, changes), base: await makeBase(context) };
  const platform = microk8s(files);
  const programs = await platformProgramsOrSkip(context, platform);
  const snaps = await unpackSnaps({ name: "microk8s", ...files }, { machine: localHost(), progress: () => {} });

  const cleanup = new AsyncDisposableStack();
  context.onTestFinished(async () => cleanup.disposeAsync());
  const scratch = cleanup.use(scratchRun());
  const substrate = cleanup.use(await openProcessSubstrate(scratch));

  const readOnlyFolders = Object.fromEntries(snaps.map(({ folder, name }) => [`/snap/${name}/x1`, folder]));
  const driver = await substrate.createNode({ name: "n1", programs, readOnlyFolders });
  const node = machineOf(driver, scratch.run);

  await platform.install?.(node);
  return { node, driver, scratch, platform };
}

test("runs the hooks around the start of the services, and gives the commands the snap's variables", async (context) => {
  const { node } = await installSmallSnap(context);

  expect(await node.read("/root/hooks")).toBe("install inactive\nconfigure active\n");
  expect(await node.run("microk8s kubectl 'a b'; sudo /snap/bin/microk8s.status -w")).toBe(
    "hello from microk8s, /var/snap/microk8s/x1: kubectl a b\nhello from microk8s, /var/snap/microk8s/x1: status -w\n",
  );
  expect(await node.run("readlink /snap/{core22,microk8s}/current /var/snap/microk8s/current")).toBe("x1\nx1\nx1\n");
});

test("stops, disables and restarts services as snapd does", async (context) => {
  const { node } = await installSmallSnap(context);
  const statesAfter = async (command: string): Promise<readonly string[]> => {
    const output = await node.run(`${command}; snapctl services microk8s | awk 'NR > 1 { print $2, $3 }'`);
    return output.trim().split("\n");
  };

  expect(await statesAfter("snap stop microk8s")).toEqual(["enabled inactive", "enabled inactive"]);
  expect(await statesAfter("snap stop microk8s.daemon-kubelite --disable; snap restart microk8s")).toEqual([
    "enabled active",
    "disabled inactive",
  ]);
  expect(await statesAfter("snapctl start microk8s --enable")).toEqual(["enabled active", "enabled active"]);
  await expect(node.run("snap start microk8s.daemon-other")).rejects.toThrow("has no service");
  await expect(node.run("snap refresh microk8s")).rejects.toThrow("does not support snap refresh");
});

test("lets the administrator list the services without sudo, but not stop them", async (context) => {
  const { node } = await installSmallSnap(context);
  context.skip((await node.run("id -u ubuntu")) === "0\n", "the machine has only one user; install uidmap");

  expect(await node.run("ssh ubuntu@n1 'snap services; snap list' | grep -c ' active \\| v1.0 '")).toBe("3\n");
  await expect(node.run("ssh ubuntu@n1 snap stop microk8s")).rejects.toThrow("access denied");
});

test("removes the snap's services, commands and data, and can install it again", async (context) => {
  const { node } = await installSmallSnap(context);
  await node.run("touch /var/snap/microk8s/current/old; snap remove microk8s --purge");

  const leftovers =
    "ls -d /var/snap/microk8s /snap/bin/* /etc/systemd/system/snap.* /snap/microk8s/current 2>/dev/null";
  expect(await node.run(`${leftovers} || true; pgrep -x sleep || true`)).toBe("");

  await node.run("snap install microk8s --classic --channel=1.34/stable");
  expect(await node.run("ls /var/snap/microk8s/current/; tail -3 /root/hooks")).toBe(
    "remove inactive\ninstall inactive\nconfigure active\n",
  );
});

test("answers install and remove as snapd does", async (context) => {
  const { node } = await installSmallSnap(context);
  const expectAnswers = async (answers: typeof ANSWERS_IF_ABSENT): Promise<void> => {
    for (const { command, exitCode, says } of answers) {
      const output = await node.run(`${command} 2>&1 && echo exit 0 || echo exit $?`);
      expect(output, command).toContain(says);
      expect(output, command).toContain(`exit ${exitCode}\n`);
    }
  };

  await expectAnswers([ANSWER_ON_NEW_MACHINE]);
  await node.run("snap install microk8s --classic");
  await expectAnswers(ANSWERS_IF_INSTALLED);
  await node.run("snap remove microk8s");
  await expectAnswers(ANSWERS_IF_ABSENT);

  expect(await node.run("cut -d' ' -f1 /root/hooks")).toBe("install\nconfigure\nremove\n");
});

test("shows an added flag, and a scheduler whose credentials no longer work", async (context) => {
  // This kubectl accepts a kubeconfig that is not empty.
  const files = { kubectl: '#!/bin/sh\ntest -s "${1#--kubeconfig=}"\n' };
  const { driver, node, platform } = await installSmallSnap(context, { files });
  const list = async (): Promise<ReadonlySet<string>> =>
    new Set(await platform.inventory?.({ node: () => node } as unknown as SetupContext, "n1"));

  const data = "/var/snap/microk8s/current";
  for (const component of ["kube-apiserver", "kube-controller-manager", "kube-scheduler"]) {
    await node.write(`${data}/args/${component}`, `--kubeconfig=\${SNAP_DATA}/${component}.config\n`);
    await node.write(`${data}/${component}.config`, "credentials");
  }
  const before = await list();

  await node.run(`: >${data}/kube-scheduler.config; echo --leader-elect=false >>${data}/args/kube-scheduler`);

  expect([...before.difference(await list())]).toEqual(["kube-scheduler's access to its lease on n1"]);
  expect(readComponents(driver.disk).at(-1)).toMatchObject({ settings: { "leader-elect": "false" } });
});

test("records the program that a slow wrapper starts, also after systemd has restarted it", async (context) => {
  const { driver, scratch } = await installSmallSnap(context);
  const countPrograms = (): number =>
    scratch.entries.filter(
      (entry) => entry.kind === "exec" && entry.process === DATASTORE && entry.command[0] === "tail",
    ).length;

  await expect.poll(countPrograms).toBe(1);
  await driver.signal(DATASTORE, "SIGKILL", "fault");
  await expect.poll(countPrograms).toBe(2);
});

test("keeps the snap read-only, and the host's kernel unchanged, also after a reboot", async (context) => {
  const { driver, node } = await installSmallSnap(context);
  const setting = "/proc/sys/kernel/panic";
  const valueOfHost = readFileSync(setting, "utf8");

  await driver.reboot?.([DATASTORE]);

  expect(await node.run(`echo 4321 >${setting}; cat ${setting}`)).toBe("4321\n");
  expect(readFileSync(setting, "utf8")).toBe(valueOfHost);
  await expect(node.run("mount -o remount,rw /snap/microk8s/x1 || true; touch /snap/microk8s/x1/new")).rejects.toThrow(
    "Read-only file system",
  );
});

test("quotes a hook that fails", async (context) => {
  const files = { "meta/hooks/install": "#!/bin/sh\necho no default route; exit 1\n" };

  await expect(installSmallSnap(context, { files })).rejects.toThrow(/run hook "install": no default route/);
});

test("breaks a drill with the log of a service that keeps crashing, and offers the model", async (context) => {
  const snap = await makeSnap(context, { files: { idle: "#!/bin/sh\necho iptables is missing; sleep 0.2; exit 1\n" } });
  const drill = `import { defineDrill, kill, microk8s } from "drillbook";
    export default defineDrill({
      title: "a crash",
      cluster: microk8s({ members: 1 }),
      fault: kill({ targets: "all", temporary: { forMs: 1000 } }),
      runbook: null,
    });`;
  const folder = writeFiles({ "crash/drill.ts": drill });

  const { outcome, verdict } = await runDrill(join(folder, "crash/drill.ts"), {
    with: { snap, base: await makeBase(context) },
    out: join(folder, "reports"),
    signal: context.signal,
  });

  expect(outcome).toBe("broken");
  expect(verdict).toContain('snap.microk8s.daemon-kubelite has failed, and its log ends with "iptables is missing".');
  expect(verdict).toContain("To drill on Drillbook's model of MicroK8s instead");
  expect(verdict).toMatch(/the snap microk8s v1\.0 \(SHA-256 [\da-f]{12}\) runs without snapd or pods/);
});
