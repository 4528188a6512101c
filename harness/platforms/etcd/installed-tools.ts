/**
 * Lets Drillbook's own commands, such as a backup with `snapshot`, call etcdctl on machines that an installer has built.
 * The files are copies of the installer's, in a directory that neither a runbook's PATH nor the change log has.
 */
import type { Machine, SetupContext, Site } from "../../platform-api.ts";
import { etcdctlResetVariable } from "../own-etcdctl.ts";
import type { EtcdSite } from "./etcd-site.ts";
import { urlOf } from "./member.ts";

type Installation = NonNullable<Site["installation"]>;

/** See harness/sandbox/machine/own-tools.ts. */
const OWN_TOOLS_DIRECTORY = "/usr/local/.drillbook-tools";
/** Where a machine has Drillbook's etcdctl, if the installer has left none (harness/sandbox/cluster/on-machines.ts). */
const BUILT_IN_ETCDCTL = "/usr/local/bin/drillbook-etcdctl";

const TLS_VARIABLES = {
  ETCDCTL_CACERT: `${OWN_TOOLS_DIRECTORY}/ca.crt`,
  ETCDCTL_CERT: `${OWN_TOOLS_DIRECTORY}/client.crt`,
  ETCDCTL_KEY: `${OWN_TOOLS_DIRECTORY}/client.key`,
};

/** The path of `etcdctl` or `etcdutl` on a machine, after `addOwnTools`. */
export function ownToolPath(name: string): string {
  return `${OWN_TOOLS_DIRECTORY}/${name}`;
}

export async function addOwnTools(
  context: SetupContext,
  installed: EtcdSite,
  installation: Installation,
): Promise<void> {
  const { first, memberByHost, site } = installed;
  const endpointOf = (host: string): string => urlOf(first.client, context.node(host).address);

  const prepare = async (machine: Machine): Promise<void> => {
    await copyTools(machine, installation);
    await writeClient(machine, installation);

    const hosts = machine === context.workstation ? [...memberByHost.keys()] : [machine.name];
    const ownVariables = {
      ETCDCTL_ENDPOINTS: hosts.map(endpointOf).join(","),
      ...(installation.client && TLS_VARIABLES),
    };
    // The etcdctl on the installer's PATH may be a script that adds endpoints and certificates of its own.
    const reset = etcdctlResetVariable(ownVariables, OWN_TOOLS_DIRECTORY);
    await machine.export({ ...ownVariables, ...reset, ...site.variables });
  };
  await Promise.all([...context.nodes, context.workstation].map(prepare));
}

async function copyTools(machine: Machine, { tools }: Installation): Promise<void> {
  await machine.run(`mkdir -p ${OWN_TOOLS_DIRECTORY}`);

  for (const [name, path] of Object.entries(tools)) await machine.copy(path, ownToolPath(name));
  if (!("etcdctl" in tools)) await machine.run(`ln -s ${BUILT_IN_ETCDCTL} ${ownToolPath("etcdctl")}`);
}

async function writeClient(machine: Machine, { client }: Installation): Promise<void> {
  if (client === undefined) return;

  await machine.write(TLS_VARIABLES.ETCDCTL_CACERT, client.authority);
  await machine.write(TLS_VARIABLES.ETCDCTL_CERT, client.certificate);
  await machine.write(TLS_VARIABLES.ETCDCTL_KEY, client.key, 0o600);
}
