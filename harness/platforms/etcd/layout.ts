/** A member's files: its systemd unit, configuration and certificates. */
import parseMs from "ms";
import type { Credentials, Machine } from "../../api.ts";

/** The name of etcd's systemd service. */
export const ETCD_SERVICE = "etcd";

/** The paths of a member's files. */
export const LAYOUT = {
  dataDir: "/var/lib/etcd",
  configuration: "/etc/etcd/etcd.conf.yml",
  clientVariables: "/etc/etcd/etcdctl.env",
  unit: "/etc/systemd/system/etcd.service",
  authority: "/etc/etcd/pki/ca.crt",
  authorityKey: "/etc/etcd/pki/ca.key",
  memberCertificate: "/etc/etcd/pki/member.crt",
  memberKey: "/etc/etcd/pki/member.key",
  clientCertificate: "/etc/etcd/pki/client.crt",
  clientKey: "/etc/etcd/pki/client.key",
} as const;

/**
 * etcd's systemd unit. With `Type=notify`, as in etcd's contrib/systemd, `systemctl start` blocks until the member has
 * joined, which it never does without quorum. There is no `Restart=`, so the drill controls how long a member is down.
 */
export function etcdUnit(user: string, environmentFile?: string): string {
  const settings =
    environmentFile === undefined ? ` --config-file=${LAYOUT.configuration}` : `\nEnvironmentFile=${environmentFile}`;

  return `[Unit]
Description=etcd key-value store
Documentation=https://etcd.io

[Service]
Type=notify
User=${user}
ExecStart=/usr/local/bin/etcd${settings}
LimitNOFILE=40000
TimeoutStartSec=infinity

[Install]
WantedBy=multi-user.target
`;
}

/** A member's name and URLs, from which its entry in `initial-cluster` is built. */
export interface MemberAddress {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
}

export interface ConfigurationOptions {
  readonly member: MemberAddress & { readonly dataDir?: string };
  /** All members of the new cluster, including `member`. */
  readonly initialCluster: readonly MemberAddress[];
  /** etcd's `initial-cluster-token`. It gives the cluster a different id from those of other runs. */
  readonly token: string;
  /** Extra settings, written as command-line flags, e.g. `--snapshot-count=100`. Default: none. */
  readonly flags?: readonly string[];
}

/** Generates `etcd.conf.yml` for a member of a new cluster. Other settings keep etcd's defaults. */
export function etcdConfiguration({ flags = [], initialCluster, member, token }: ConfigurationOptions): string {
  const extraSettings = flags.map(flagToYaml);
  const tlsSettings = `  client-cert-auth: true
  trusted-ca-file: ${LAYOUT.authority}
  cert-file: ${LAYOUT.memberCertificate}
  key-file: ${LAYOUT.memberKey}
`;

  return `name: ${member.name}
data-dir: ${member.dataDir ?? LAYOUT.dataDir}
listen-client-urls: ${member.clientUrl},https://127.0.0.1:2379
advertise-client-urls: ${member.clientUrl}
listen-peer-urls: ${member.peerUrl}
initial-advertise-peer-urls: ${member.peerUrl}
initial-cluster: ${initialCluster.map((peer) => `${peer.name}=${peer.peerUrl}`).join(",")}
initial-cluster-state: new
initial-cluster-token: ${token}
${extraSettings.join("")}client-transport-security:
${tlsSettings}peer-transport-security:
${tlsSettings}`;
}

/** Generates the settings of `etcdConfiguration` as `ETCD_*` variables, for systemd's `EnvironmentFile=`. */
export function etcdEnvFile({ flags = [], ...options }: ConfigurationOptions): string {
  const [mainYaml = "", peerYaml = ""] = etcdConfiguration(options).split("peer-transport-security:\n");
  // The two sections on TLS have the same keys. As variables, those for peers have a prefix.
  const flatYaml = mainYaml + peerYaml.replaceAll("  ", "peer-");
  const baseSettings = [...flatYaml.matchAll(/([\w-]+): (.+)/g)].map(([, name = "", value = ""]) => ({ name, value }));

  const settings = [...baseSettings, ...flags.map(parseFlag)];
  return settings.map(({ name, value }) => `ETCD_${variableNameOf(name)}="${value}"\n`).join("");
}

function variableNameOf(name: string): string {
  return name.toUpperCase().replaceAll("-", "_");
}

function parseFlag(flag: string): { readonly name: string; readonly value: string } {
  const [, name = "", value = "true"] = /^--([\w-]+)(?:=(.*))?$/.exec(flag) ?? [];
  return { name, value };
}

/** Converts a flag to YAML. Durations must be in nanoseconds (etcd, server/embed/config.go). */
function flagToYaml(flag: string): string {
  const { name, value } = parseFlag(flag);
  const isDuration = name !== "auto-compaction-retention" && /^[\d.]+(?:ms|s|m|h)$/.test(value);
  if (isDuration) return `${name}: ${parseMs(value as parseMs.StringValue) * 1e6}\n`;

  const isList = ["cipher-suites", "log-outputs"].includes(name);
  return isList ? `${name}: [${value}]\n` : `${name}: ${value}\n`;
}

/** The environment variables that give etcdctl its endpoints and TLS credentials. */
export function etcdctlEnvironment(endpoints: readonly string[]): Readonly<Record<string, string>> {
  return { ETCDCTL_ENDPOINTS: endpoints.join(","), ...ETCDCTL_TLS_VARIABLES };
}

/** etcdctl's TLS variables, without the endpoints. */
export const ETCDCTL_TLS_VARIABLES: Readonly<Record<string, string>> = {
  ETCDCTL_CACERT: LAYOUT.authority,
  ETCDCTL_CERT: LAYOUT.clientCertificate,
  ETCDCTL_KEY: LAYOUT.clientKey,
};

/** The shell variables of a drill with several clusters: `CLUSTERS`, and each one's URLs, e.g. `EVENTS_ENDPOINTS`. */
export function multiClusterEnv(
  endpointsByCluster: Readonly<Record<string, readonly string[]>>,
): Readonly<Record<string, string>> {
  const variables: Record<string, string> = { CLUSTERS: Object.keys(endpointsByCluster).join(" ") };

  for (const [name, urls] of Object.entries(endpointsByCluster)) {
    variables[`${variableNameOf(name)}_ENDPOINTS`] = urls.join(",");
  }
  return variables;
}

/** Writes the CA certificate and the client's certificate and key to the paths where etcdctl expects them. */
export async function writeCredentials(machine: Machine, { authority, certificate, key }: Credentials): Promise<void> {
  await machine.write(LAYOUT.authority, authority);
  await machine.write(LAYOUT.clientCertificate, certificate);
  await machine.write(LAYOUT.clientKey, key, 0o600);
}

/** The member of a machine, with etcd's usual ports. */
export function memberAt({ address, name }: Pick<Machine, "address" | "name">): MemberAddress {
  return { name, clientUrl: `https://${address}:2379`, peerUrl: `https://${address}:2380` };
}
