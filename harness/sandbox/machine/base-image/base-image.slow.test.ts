/** Boots real machines from Debian's image. */
// @images images
import { join } from "node:path";
import { expect, test } from "vitest";
import { baseImageOrSkip } from "../../../../fixtures/helpers/machine/base-image.ts";
import { scratchRun } from "../../../../fixtures/helpers/machine/scratch-run.ts";
import type { RunContext } from "../../../core/index.ts";
import { openProcessSubstrate } from "../kinds.ts";
import { stateFolder } from "../process/paths.ts";
import { privateFolder } from "../process/private-folder.ts";
import { runOn } from "../run-on.ts";
import { UNSET_LIST_VARIABLE } from "../shell-driver.ts";
import type { MachineDriver } from "../substrate.ts";

/** Builds and installs a package whose maintainer script adds a user and starts a service, as Debian's helpers do. */
const INSTALL_PACKAGE = `
mkdir -p /tmp/package/{DEBIAN,usr/lib/systemd/system} && cd /tmp/package
printf '%s\\n' 'Package: napper' 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: naps' >DEBIAN/control
printf '%s\\n' '[Service]' User=napper StateDirectory=napper 'ExecStart=sleep infinity' '[Install]' WantedBy=multi-user.target \\
  >usr/lib/systemd/system/napper.service
printf '%s\\n' '#!/bin/sh -e' 'useradd --system napper' 'systemctl enable napper' 'deb-systemd-invoke start napper.service' \\
  >DEBIAN/postinst
chmod +x DEBIAN/postinst
dpkg-deb --build . ../napper.deb
apt-get install --yes /tmp/napper.deb
`;

function shellOf(machine: MachineDriver, run: RunContext): (command: string) => Promise<string> {
  return async (command) => (await runOn(machine, command, { ...run, timeoutMs: 100_000 })).trim();
}

test("boots a server with the image's system, on which packages install and start their services", async (context) => {
  const baseImage = await baseImageOrSkip(context);
  await using scratch = scratchRun(stateFolder());
  await using substrate = await openProcessSubstrate({ ...scratch, baseImage });

  const node = await substrate.createNode({ name: "n1", programs: {} });
  const workstation = await substrate.createWorkstation({ name: "workstation", programs: {} });
  const onNode = shellOf(node, scratch.run);

  expect(await shellOf(workstation, scratch.run)("ssh n1 sudo hostnamectl")).toContain("Debian GNU/Linux 13");
  expect(await onNode("systemctl is-system-running --wait >/dev/null || systemctl --failed")).toBe("");
  expect(await onNode("stat -c %U:%G:%a /etc/shadow /usr/bin/sudo")).toBe("root:shadow:640\nroot:root:4755");
  expect(await onNode("apt-cache show etcd-server")).toContain("Version:");

  await onNode(INSTALL_PACKAGE);

  expect(await onNode("systemctl is-active napper")).toBe("active");
  expect(workstation.disk.exists("/usr/lib/systemd/system/napper.service")).toBe(false);
});

test("gives a login the variables of the profile, also over ssh, and other shells none", async (context) => {
  const baseImage = await baseImageOrSkip(context);
  await using scratch = scratchRun(stateFolder());
  await using substrate = await openProcessSubstrate({ ...scratch, baseImage });
  const node = await substrate.createNode({ name: "n1", programs: {} });

  await node.export({ ETCDCTL_ENDPOINTS: "preset", ETCDCTL_CERT: "preset", ETCDCTL_KEY: "listed" });
  await node.disk.write("/etc/profile.d/etcd.sh", "echo Welcome; PATH=/opt/etcd:$PATH; export ETCDCTL_ENDPOINTS=team");
  await node.disk.append("/etc/environment", 'REGION="eu 1"\n');
  await node.disk.append("/root/.bashrc", '[ -z "$PS1" ] && return\nexport TYPED=yes\n');

  const print = 'echo "${PATH%%:*},$REGION,$ETCDCTL_ENDPOINTS,$ETCDCTL_CERT,$ETCDCTL_KEY"';
  const asLogin = async (command: string): Promise<string> => {
    const limits = { ...scratch.run, timeoutMs: 30_000, isLogin: true };
    return runOn(node, command, limits, { [UNSET_LIST_VARIABLE]: "ETCDCTL_ENDPOINTS ETCDCTL_CERT" });
  };

  expect(await asLogin(`${print}; echo $TYPED`)).toBe("/opt/etcd,eu 1,team,,listed\nyes\n");
  expect(await asLogin(`ssh -T n1 <<'END' | tail -1\n${print}\nEND`)).toBe("/opt/etcd,eu 1,team,,listed\n");
  expect(await shellOf(node, scratch.run)(print)).toBe("/usr/local/sbin,,preset,preset,listed");
});

test("boots a later run from saved disks, and replaces a machine with a blank one", async (context) => {
  const baseImage = await baseImageOrSkip(context);
  using folder = privateFolder(stateFolder());
  const savedDisks = join(folder.path, "disks");

  {
    await using install = scratchRun(stateFolder());
    await using substrate = await openProcessSubstrate({ ...install, baseImage });
    const node = await substrate.createNode({ name: "n1", programs: {} });
    await substrate.createWorkstation({ name: "workstation", programs: {} });

    await node.export({ ONLY_IN_INSTALL: "1" });
    await shellOf(
      node,
      install.run,
    )(`${INSTALL_PACKAGE}
      rm /usr/bin/yes
      rm -r /usr/share/base-files && mkdir /usr/share/base-files
      install -o napper -m 2750 /dev/null /usr/local/bin/nap
      echo '192.0.2.9 added' >>/etc/hosts
      logger a line of the install`);
    await substrate.saveDisks(savedDisks);
  }

  await using scratch = scratchRun(stateFolder());
  await using substrate = await openProcessSubstrate({ ...scratch, baseImage, savedDisks });
  // In another order, the machines would get each other's addresses.
  const workstation = await substrate.createWorkstation({ name: "workstation", programs: {} });
  const node = await substrate.createNode({ name: "n1", programs: { mine: "/usr/bin/true" } });
  const onNode = shellOf(node, scratch.run);
  const onWorkstation = shellOf(workstation, scratch.run);

  // With --keep, the machines outlive the saved disks.
  folder[Symbol.dispose]();

  expect(await onWorkstation("ssh n1 'echo $HOSTNAME $ONLY_IN_INSTALL'")).toBe("n1");
  expect(await onNode("find /usr/share/base-files /usr/bin -name yes -o -name motd")).toBe("");
  expect(await onNode("stat -c %U:%a /usr/local/bin/nap /var/lib/napper")).toBe("napper:2750\nnapper:755");
  expect(await onNode("grep -c 'n1\\|added' /etc/hosts")).toBe("2");
  expect(await onNode("journalctl --merge")).not.toContain("a line of the install");
  expect(await onNode("systemctl show-environment")).toContain(scratch.run.runId);
  expect(scratch.entries).toMatchObject([{ process: "napper", event: "started", actor: "harness" }]);

  await node.deleteMachine("fault");
  await node.installMachine();

  expect(await onWorkstation("ssh n1 'id -u napper 2>/dev/null; type -p yes nap mine; true'")).toBe("/usr/bin/yes");
});
