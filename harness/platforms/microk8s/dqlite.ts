/** dqlite at MicroK8s' paths. Members run `dqlite-demo`, built on go-dqlite like MicroK8s (docs/reference/platforms.md). */
import { dirname, relative } from "node:path";
import {
  definePlatform,
  parseOptions,
  type Access,
  type Machine,
  type Member,
  type Platform,
  type SetupContext,
} from "../../platform-api.ts";
import {
  awaitPortCommand,
  DISK_BYTES_SCHEMA,
  MEMBER_COUNT_SCHEMA,
  numberedNames,
  SPARE_COUNT_SCHEMA,
} from "../shared.ts";

/** The options of `dqlite()`. */
export interface DqliteOptions {
  /** The number of members. They are named n1, n2... Default: 3. */
  readonly members?: number;
  /** Extra machines that have the systemd unit but run no member. Default: 0. */
  readonly spares?: number;
  /** Gives each member a disk of this size. dqlite needs about 100 MB. Default: 256 MiB with `fillDisk`, else none. */
  readonly diskBytes?: number;
}

/** The name of the member's systemd service, the same as in MicroK8s. */
export const DQLITE_SERVICE = "snap.microk8s.daemon-k8s-dqlite";

export const MEMBER = {
  runsAs: { service: DQLITE_SERVICE },
  dataDir: "/var/snap/microk8s/current/var/kubernetes/backend",
  configFile: `/etc/systemd/system/${DQLITE_SERVICE}.service`,
} satisfies Member;

/** The `--dir` of `dqlite-demo`. It keeps its data in the subfolder ADDRESS, which is a symlink to `dataDir`. */
const DEMO_DIR = "/var/lib/dqlite";
const DEMO_API_PORT = 8001;

/**
 * A dqlite cluster without TLS. Each member is a service on a machine of its own.
 * @throws DrillError `usage` for an unknown option.
 * @example
 * dqlite();
 */
export function dqlite(options: DqliteOptions = {}): Platform {
  const shape = { members: MEMBER_COUNT_SCHEMA.optional(), spares: SPARE_COUNT_SCHEMA, diskBytes: DISK_BYTES_SCHEMA };
  const { diskBytes, members: count = 3, spares = 0 } = parseOptions("dqlite", options, shape);
  const names = numberedNames("n", count + spares);

  return definePlatform({
    name: "dqlite",
    standIns: ["dqlite-demo for the application"],
    store: "dqlite",
    members: names.slice(0, count),
    spares: names.slice(count),
    // Mount the disk above the data directory, so that other files can fill it.
    member: {
      ...MEMBER,
      disk: { path: dirname(MEMBER.dataDir), bytes: diskBytes },
    },
    programs: { "dqlite-demo": "built-in", dqlite: "built-in" },
    setup: async (context) => setup(context, count),
  });
}

async function setup({ nodes, workstation }: SetupContext, memberCount: number): Promise<Access> {
  const members = nodes.slice(0, memberCount);
  await workstation.export({ DQLITE_SERVERS: members.map(dbAddressOf).join(",") });
  for (const node of nodes) await configureNode(node, nodes);

  for (const node of members) {
    await node.run(`systemctl start ${DQLITE_SERVICE}`, { timeout: "30s" });

    // Each member creates a table at startup, and exits if the database is locked. So wait for the first member's
    // port, which opens only after that.
    if (node === members[0]) await node.run(awaitPortCommand(node.address, DEMO_API_PORT), { timeout: "30s" });
  }
  return {};
}

async function configureNode(node: Machine, nodes: readonly Machine[]): Promise<void> {
  await node.export({ DB_ADDRESS: dbAddressOf(node) });

  const flags = `--api=${node.address}:${DEMO_API_PORT} --db=${dbAddressOf(node)} --dir=${DEMO_DIR}`;
  await node.write(
    MEMBER.configFile,
    snapUnit(DQLITE_SERVICE, `/usr/local/bin/dqlite-demo ${flags}${joinFlagOf(node, nodes)}`),
  );
  await node.run(`systemctl enable ${DQLITE_SERVICE}`);

  await node.run(`mkdir -p ${MEMBER.dataDir} ${DEMO_DIR}`);
  await node.run(`ln -s ${relative(DEMO_DIR, MEMBER.dataDir)} ${DEMO_DIR}/$DB_ADDRESS`);
}

function dbAddressOf({ address }: Machine): string {
  return `${address}:9001`;
}

/** The first node starts the cluster, and the others join it. */
function joinFlagOf(node: Machine, [first = node]: readonly Machine[]): string {
  return node === first ? "" : ` --join=${dbAddressOf(first)}`;
}

/**
 * Builds the systemd unit of a MicroK8s service.
 * @param restartSeconds how long after a crash systemd restarts the service, without a limit. Default: it doesn't.
 */
export function snapUnit(service: string, command: string, restartSeconds?: number): string {
  const restart = restartSeconds === undefined ? "Restart=no" : `Restart=on-failure\nRestartSec=${restartSeconds}`;

  return `[Unit]
Description=Service for snap application ${service.replace("snap.", "")}
StartLimitIntervalSec=0

[Service]
ExecStart=${command}
${restart}
TimeoutStopSec=30

[Install]
WantedBy=multi-user.target
`;
}
