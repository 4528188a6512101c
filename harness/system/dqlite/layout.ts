/** `dqlite-demo` stores its data in `--dir`/<address>. That is a symlink here, so that runbooks see MicroK8s's path. */

/** The member's service, as MicroK8s calls it. */
export const DQLITE_SERVICE = "snap.microk8s.daemon-k8s-dqlite";

/** The database that `dqlite-demo` makes (go-dqlite cmd/dqlite-demo). */
export const DATABASE = "demo";

/** Relative to the machine's root. */
export const LAYOUT: Readonly<Record<"addresses" | "dataDir" | "disk" | "unit", string>> = {
  dataDir: "var/snap/microk8s/current/var/kubernetes/backend",
  /** Mounted one level above the data, so that other files can fill it. */
  disk: "var/snap/microk8s/current/var/kubernetes",
  /** The value of `--dir`. */
  addresses: "var/lib/dqlite",
  unit: `etc/systemd/system/${DQLITE_SERVICE}.service`,
};

export interface MemberAddress {
  /** `host:port` of the server for clients. */
  readonly api: string;
  /** `host:port` for replication. */
  readonly db: string;
}

/** With an empty data folder, the member joins `joins`, or bootstraps a cluster if there are none. */
export function dqliteUnit(member: MemberAddress, joins: readonly MemberAddress[]): string {
  const asked = joins.map(({ db }) => ` --join=${db}`);
  return `[Unit]
Description=Service for snap application microk8s.daemon-k8s-dqlite

[Service]
ExecStart=/usr/local/bin/dqlite-demo --api=${member.api} --db=${member.db} --dir=/${LAYOUT.addresses}${asked.join("")}
TimeoutStopSec=30

[Install]
WantedBy=multi-user.target
`;
}

/** dqlite uses plain `host:port`; the ledger needs URLs. */
const SCHEME = "dqlite://";

export function peerUrlOf(db: string): string {
  return `${SCHEME}${db}`;
}

export function hostAndPort(peerUrl: string): { readonly host: string; readonly port: number } {
  const { hostname, port } = new URL(peerUrl);
  return { host: hostname, port: Number(port) };
}
