/** Runs the whole script on a machine where etcd's user, kv, or the service's program is hostile. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { expect, test, type TestContext } from "vitest";
import { runInFreshShell } from "../../../../fixtures/helpers/live/etcd-cluster.ts";
import { runOn, startHosts } from "../../../../fixtures/helpers/sites/capture-cluster.ts";
import { readFiles } from "../../../../fixtures/helpers/sites/read-files.ts";
import type { MachineDriver } from "../../machine/index.ts";
import { captureScript } from "./ask-host.ts";

interface Host extends AsyncDisposable {
  readonly machine: MachineDriver;
  /** Runs commands as root. */
  run(commands: string): Promise<string>;
  /** Runs the script. The output is all that would leave the host, including errors. */
  describe(): ReturnType<typeof runInFreshShell>;
}

const SITE = readFiles(join(import.meta.dirname, "../../../../fixtures/data/sites/yaml"));
const DROP_INS = "/etc/systemd/system/kv.service.d";
const CONFIG = "/etc/kv/kv.yml";
const ENVIRONMENT = "/etc/kv/env/kv.env";
const AS_KV = "setpriv --reuid=kv --regid=kv --clear-groups";

/** kv owns its configuration. Root's secrets look like settings, so that no filter would hold them back. */
const PREPARE = `
  install -d -m 700 /opt/private
  echo ETCD_NAME=CANARY >/opt/private/kv.env
  echo 'name: CANARY' >/opt/private/kv.yml
  chown kv /etc/kv
  install -d -o kv /etc/kv/env
  printf '[Service]\\nEnvironmentFile=-${ENVIRONMENT}\\n' >${DROP_INS}/env.conf
  systemctl daemon-reload`;

const RESTART_AS_ROOT = `
  printf '[Service]\\nUser=root\\n' >${DROP_INS}/root.conf
  systemctl daemon-reload
  systemctl restart kv`;

async function startHost(context: TestContext): Promise<Host> {
  await using cleanup = new AsyncDisposableStack();
  const { cluster } = cleanup.use(await startHosts(context, SITE));
  const machine = cluster.nodes[0]?.machine;
  assert.ok(machine !== undefined);

  await machine.disk.write("/root/describe-host.sh", captureScript());
  await runOn(machine, PREPARE);

  return Object.assign(cleanup.move(), {
    machine,
    run: async (commands: string) => runOn(machine, commands),
    describe: async () => runInFreshShell(machine, "ssh kv1 bash -s </root/describe-host.sh"),
  });
}

async function expectRefusal(host: Host, attack: string, message: string): Promise<void> {
  await host.run(attack);
  const { exitCode, output } = await host.describe();

  expect.soft(exitCode, attack).toBe(1);
  expect.soft(output, attack).toContain(message);
  expect.soft(output, attack).not.toContain("CANARY");
}

async function expectAnswer(host: Host, setup: string, text: string): Promise<void> {
  await host.run(setup);

  expect.soft(await host.describe(), setup).toEqual({ exitCode: 0, output: expect.stringContaining(text) });
}

test("reads etcd's configuration with no more rights than etcd has", async (context) => {
  await using host = await startHost(context);
  const moveConfig = `${AS_KV} mv ${CONFIG} /etc/kv/v2.yml; ${AS_KV} ln -s v2.yml ${CONFIG}`;
  const linkToSecret = `${AS_KV} ln -sf /opt/private/kv.yml ${CONFIG}`;

  await expectAnswer(host, moveConfig, "|name: kv1");
  await expectRefusal(host, linkToSecret, `may not read ${CONFIG}`);
  await expectRefusal(host, `echo CANARY >/etc/kv/token; ${AS_KV} ln -sf token ${CONFIG}`, "a YAML key");

  await expectAnswer(host, `mv /etc/kv/v2.yml ${CONFIG}; chmod 600 ${CONFIG}; ${RESTART_AS_ROOT}`, "|name: kv1");
  await expectRefusal(host, linkToSecret, `${CONFIG} is a symlink`);
});

test("follows no link that another user could have planted", async (context) => {
  await using host = await startHost(context);
  const attacks = [
    [`${AS_KV} ln -s /opt/private/kv.env ${ENVIRONMENT}`, `${ENVIRONMENT} is a symlink`],
    [`ln -s /opt/private/kv.env /etc/kv/link; ${AS_KV} mv /etc/kv/link ${ENVIRONMENT}`, `${ENVIRONMENT} is a symlink`],
    [`ln /opt/private/kv.env ${ENVIRONMENT}`, "is a hard link"],
    [`printf -- '-----BEGIN KEY-----\\nCANARY==' >/etc/kv/key; ${AS_KV} mv /etc/kv/key ${ENVIRONMENT}`, "holds a key"],
    [`${AS_KV} mkfifo ${ENVIRONMENT}`, "is not a regular file"],
    [`${AS_KV} truncate --size=1G ${ENVIRONMENT}`, "has more than"],
    [`rmdir /etc/kv/env; ${AS_KV} ln -s /opt/private /etc/kv/env`, "/etc/kv/env is a symlink"],
  ] as const;

  for (const [attack, message] of attacks) await expectRefusal(host, `rm -f ${ENVIRONMENT}; ${attack}`, message);
});

test("follows no symlink that is swapped in after its check", async (context) => {
  await using host = await startHost(context);

  // The script calls dirname between its check and its read, so a dirname that swaps always wins the race.
  const expectLostRace = async (swap: string, message: string): Promise<void> => {
    const dirname = `#!/bin/sh\nif [ "$1" = ${ENVIRONMENT} ]; then ${swap}; fi\nexec /usr/bin/dirname "$1"\n`;
    await host.machine.disk.write("/usr/local/sbin/dirname", dirname, 0o755);
    await expectRefusal(host, `rm -f ${ENVIRONMENT}; touch ${ENVIRONMENT}`, message);
  };

  await expectLostRace(`ln -sf /opt/private/kv.env ${ENVIRONMENT}`, "symbolic links");
  await expectLostRace("rm -r /etc/kv/env; ln -s /opt/private /etc/kv/env", "was replaced");
});

test("captures root's private files, root's symlinks and a program that only its owner may run", async (context) => {
  await using host = await startHost(context);
  const linkDropIns = `
    printf '[Service]\\nNice=1\\n' >/opt/private/nice.conf
    ln -s opt/private /current
    ln -s ../../../../current/nice.conf ${DROP_INS}/nice.conf
    ln -s /dev/null ${DROP_INS}/masked.conf
    systemctl daemon-reload`;
  const restrictProgram = `
    install -m 700 -o kv /opt/kv/bin/etcd /opt/kv/bin/new
    mv /opt/kv/bin/new /opt/kv/bin/etcd
    systemctl restart kv`;

  await expectAnswer(host, `umask 077; echo ETCD_NAME=private >${ENVIRONMENT}`, "|ETCD_NAME=private");
  await expectAnswer(
    host,
    `echo ETCD_NAME=public >/opt/kv.env; ln -sf /opt/kv.env ${ENVIRONMENT}`,
    "|ETCD_NAME=public",
  );
  await expectAnswer(host, linkDropIns, "|Nice=1");
  await expectAnswer(host, restrictProgram, "version etcd 3.");
});

test("runs the program of a root service without root's rights", async (context) => {
  await using host = await startHost(context);
  const compiler = await runInFreshShell(host.machine, "type cc");
  if (compiler.exitCode !== 0) context.skip("there is no C compiler; install gcc");

  const source = `#include <stdio.h>
    #include <unistd.h>
    int main(int count, char **words) {
      if (count == 1) pause();
      fopen("/etc/marker", "w");
      printf("etcd Version: 3.6.%d\\netcd Version: name other\\n  --name\\n", geteuid());
    }`;
  await host.machine.disk.write("/root/etcd.c", source);
  await host.run("systemctl stop kv; cc -o /opt/etcd /root/etcd.c; chmod u+s /opt/etcd");

  await expectAnswer(host, "systemd-run --service-type=exec /opt/etcd", "version etcd 3.6.65534\nprogram etcd ");
  expect(host.machine.disk.exists("/etc/marker")).toBe(false);
});

test("confines the etcdctl of a control plane, and follows no planted manifest", async (context) => {
  await using host = await startHost(context);
  const manifests = "/etc/kubernetes/manifests";
  const etcdctl = `#!/bin/sh
    touch /etc/marker /var/tmp/marker
    setsid sleep 4711 &
    capabilities=$(sed -n 's/^CapPrm:.0*\\(.\\)/\\1/p' /proc/self/status)
    echo "etcdctl version: user-$(id -u).capabilities-$capabilities.networks-$(grep -c eth0 /proc/net/dev)"`;
  await host.machine.disk.write("/usr/local/sbin/etcdctl", etcdctl, 0o755);
  const addManifests = `
    install -d -o kv ${manifests}
    touch ${manifests}/{etcd,kube-apiserver,kube-controller-manager,kube-scheduler}.yaml`;

  await expectAnswer(host, addManifests, "version etcdctl user-65534.capabilities-0.networks-0\n");
  expect(await host.run("find /etc /var/tmp -name marker; pgrep -fx 'sleep 4711' || true")).toBe("");

  await expectRefusal(host, `${AS_KV} ln -sf /opt/private/kv.yml ${manifests}/etcd.yaml`, "etcd.yaml is a symlink");
});

test("names the script if the service's etcd is a wrapper", async (context) => {
  await using host = await startHost(context);
  const wrapper = "/opt/kv/bin/etcd";
  const restartWith = (script: string): string => `
    printf '${script}\\n' | install /dev/stdin ${wrapper}
    systemctl restart kv`;
  await host.run(`printf '[Service]\\nNotifyAccess=all\\n' >${DROP_INS}/notify.conf; systemctl daemon-reload`);

  await expectAnswer(host, restartWith('#!/bin/bash\n/usr/local/bin/etcd "$@"'), `wrapper ${wrapper}\n`);
  for (const interpreter of ["/bin/bash", "/usr/bin/env bash"]) {
    const script = `#!${interpreter}\nsystemd-notify --ready\nsleep infinity`;
    await expectRefusal(host, restartWith(script), `${wrapper} is a wrapper script`);
  }
});
