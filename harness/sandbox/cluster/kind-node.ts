/** Makes a node of kind like a server of a kubeadm cluster: with etcd's tools, sudo, SSH and D-Bus. */
import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { commandFromFile } from "../../core/index.ts";
import {
  installSessionsUnit,
  installSystemBus,
  UNSET_LIST_VARIABLE,
  type Machine,
  type MachineDriver,
} from "../machine/index.ts";
import type { ClusterNode } from "../store/index.ts";
import { ownVariablesOf, type NodeRequest } from "./nodes.ts";
import { onDemandPrograms, providedPrograms } from "./requirements.ts";

/** With the workstation's files, root reaches every other machine. */
const SSH_FILES = [
  ...["ssh_config", "sshd_config", "ssh_host_ed25519_key", "ssh_known_hosts"].map((name) => `/etc/ssh/${name}`),
  ...["id_ed25519", "authorized_keys"].map((name) => `/root/.ssh/${name}`),
];

/** Installs what a base image would have. Runs on each node, and on each replacement. */
export async function installNode(
  node: ClusterNode,
  workstation: MachineDriver,
  { platform, programs }: NodeRequest,
): Promise<void> {
  const demanded = onDemandPrograms(platform).filter((name) => name in programs);
  for (const name of new Set([...providedPrograms(platform), ...demanded, "crictl"])) {
    await installProgram(node, name, programs[name] ?? name);
  }

  for (const path of SSH_FILES) await node.write(path, workstation.disk.readText(path), 0o600);
  await node.write("/usr/local/bin/kubeadm", readFileSync(new URL("kubeadm.sh", import.meta.url), "utf8"), 0o755);
  await node.export(ownVariablesOf(node));
  await node.write("/etc/sudoers.d/drillbook", `Defaults env_keep += "ETCDCTL_* ${UNSET_LIST_VARIABLE}"\n`, 0o440);

  await installSessionsUnit(node.disk);
  await installSystemBus(node.disk);
  // `enable` also reloads the units.
  await node.run("systemctl enable --now ssh; systemctl start dbus.socket");
  await node.run(commandFromFile(new URL("provide-pause-image.sh", import.meta.url)));

  await platform.install?.(node);
}

async function installProgram({ disk }: ClusterNode, name: string, source: string): Promise<void> {
  const target = `/usr/local/bin/${name}`;
  const hasLibraries = existsSync(join(dirname(source), "libraries"));

  if (hasLibraries) {
    await disk.copyIn(dirname(source), `/usr/local/lib/${name}`);
    await disk.symlink(`../lib/${name}/${basename(source)}`, target);
  } else {
    await disk.copyIn(source, target);
  }
}

/** kind's defaults. The tenth address of the Services is the DNS server's. */
const SERVICE_SUBNET = "10.96.0.0/16";
const POD_SUBNET = "10.244.0.0/16";

/** Lets the workstation reach the Services and pods through the node at this address. */
export async function routeToPods(workstation: Machine, address: string): Promise<void> {
  for (const subnet of [SERVICE_SUBNET, POD_SUBNET]) await workstation.run(`ip route replace ${subnet} via ${address}`);
}

/** Lets the workstation reach the nodes by name, and the Services and pods through the last node. */
export async function connectWorkstation(workstation: Machine, nodes: readonly ClusterNode[]): Promise<void> {
  const hosts = nodes.map(({ address, name }) => `${address} ${name}`);
  // A name such as POD.SERVICE.NAMESPACE has two dots.
  const resolver = ["nameserver 10.96.0.10", "search svc.cluster.local", "options ndots:3 timeout:1"];

  await workstation.run(`echo '${hosts.join("\n")}' >>/etc/hosts`);
  await routeToPods(workstation, nodes.at(-1)?.address ?? "");
  await workstation.run(`echo '${resolver.join("\n")}' >/etc/resolv.conf`);
}
