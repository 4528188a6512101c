/** Gives each machine what a site says on every platform: further host names, login users and stubs. */
import { commandFromFile } from "../../../core/index.ts";
import { VARIABLES_FILE, type Machine } from "../../machine/index.ts";
import type { Site, SiteUser } from "../../site/index.ts";
import { currentHost } from "../../store/index.ts";
import type { Platform } from "../platform.ts";
import { appendTo } from "./append-to.ts";
import { installStubs } from "./stubs.ts";

const ROOT_KUBECONFIG = "/root/.kube/config";

/** Prepares all machines before the platform's `setup`, when their addresses are known, and later each replacement. */
export function withSite(platform: Platform): Platform {
  const { site } = platform;
  if (site === undefined) return platform;

  let nodes: readonly Machine[] | undefined;
  const prepare = async (machine: Machine): Promise<void> => {
    if (nodes === undefined) return;

    await addAliases(machine, site, nodes);
    await redirectLogins(machine, replacedAddressesOf(platform));
    for (const [name, user] of Object.entries(site.users)) await addUser(machine, name, user);
    await shareKubeconfig(machine, site);
    await installStubs(machine, site.stubs);
  };

  return {
    ...platform,
    install: async (node) => {
      await platform.install?.(node);
      await prepare(node);
    },
    setup: async (context) => {
      ({ nodes } = context);

      // The disks of installed machines were prepared before the install.
      const unprepared = site.installation === undefined ? [...nodes, context.workstation] : [];
      for (const machine of unprepared) await prepare(machine);
      return platform.setup(context);
    },
  };
}

/** The addresses of the site that the machines do not get, as on kind, each with the name of its machine. */
export function replacedAddressesOf({ addresses = {}, site }: Platform): Readonly<Record<string, string>> {
  const hosts = site?.hosts.filter(({ name }) => !(name in addresses)) ?? [];
  return Object.fromEntries(hosts.flatMap(({ address, name }) => (address === undefined ? [] : [[address, name]])));
}

async function addAliases(machine: Machine, { hosts }: Site, nodes: readonly Machine[]): Promise<void> {
  const lines = nodes.flatMap(({ address, name }) => {
    const aliases = hosts.find((host) => host.name === name)?.aliases ?? [];
    return aliases.map((alias) => `${currentHost(address)} ${alias}`);
  });
  await appendTo(machine, "/etc/hosts", lines);
}

/** An address in a script or an inventory cannot be replaced. In this way, no packet has it either. */
async function redirectLogins(machine: Machine, nameByAddress: Readonly<Record<string, string>>): Promise<void> {
  const blocks = Object.entries(nameByAddress).map(([address, name]) => `Host ${address}\n  HostName ${name}`);
  await appendTo(machine, "/etc/ssh/ssh_config", blocks);
}

async function addUser(machine: Machine, name: string, { sudo }: SiteUser): Promise<void> {
  if (name === "root") return;

  const args = [name, String(sudo === true), VARIABLES_FILE];
  await machine.run(commandFromFile(new URL("add-user.sh", import.meta.url), { args }));
}

/** Copies root's kubeconfig to the users who have one on the site. */
export async function shareKubeconfig(machine: Machine, { users }: Site): Promise<void> {
  for (const [name, { kubeconfig }] of Object.entries(users)) {
    if (name === "root" || kubeconfig !== true) continue;

    // A worker and a replacement have none.
    const folder = `/home/${name}/.kube`;
    const copy = `install -D -m 600 ${ROOT_KUBECONFIG} ${folder}/config; chown -R ${name}: ${folder}`;
    await machine.run(`if [ -f ${ROOT_KUBECONFIG} ]; then ${copy}; fi`);
  }
}
