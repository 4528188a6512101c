/**
 * Where everything of a member lies on its machine, and the unit that starts it. `dqlite-demo` keeps its store in
 * `--dir`/<its address>, whose name differs from machine to machine; MicroK8s has the same path on every one. So that name is a link
 * here, to a folder with the path that MicroK8s has.
 */

/** The member's service, as MicroK8s calls it. */
export const DQLITE_SERVICE = "snap.microk8s.daemon-k8s-dqlite";

/** The database that `dqlite-demo` makes (go-dqlite cmd/dqlite-demo). */
export const DATABASE = "demo";

/** Paths on a machine, without the first slash. */
export const LAYOUT: Readonly<Record<"addresses" | "dataDir" | "disk" | "unit", string>> = {
  dataDir: "var/snap/microk8s/current/var/kubernetes/backend",
  /** What a small disk is mounted at: the folder above, so that something else may fill it. */
  disk: "var/snap/microk8s/current/var/kubernetes",
  /** What `dqlite-demo` is told as `--dir`. */
  addresses: "var/lib/dqlite",
  unit: `etc/systemd/system/${DQLITE_SERVICE}.service`,
};

/** One member, as the command of it and of those that join it needs it. */
export interface MemberAddress {
  /** `host:port` of the server for clients. */
  readonly api: string;
  /** `host:port` at which it replicates, and by which dqlite knows it. */
  readonly db: string;
}

/**
 * The unit of a member. Everything that is not named in it is the default of go-dqlite's `app`.
 * @param joins the members that it asks to be let in, when its folder is empty. None: it makes a new cluster then.
 */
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

/** How dqlite's addresses stand on record. dqlite itself writes `host:port`, and knows neither names nor the clients' server. */
const SCHEME = "dqlite://";

/** The address that a member replicates at, as the harness writes it. */
export function peerUrlOf(db: string): string {
  return `${SCHEME}${db}`;
}

/** Host and port of it. */
export function placeOf(peerUrl: string): { readonly host: string; readonly port: number } {
  const { hostname, port } = new URL(peerUrl);
  return { host: hostname, port: Number(port) };
}
