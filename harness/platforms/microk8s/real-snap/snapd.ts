/** Translates a snap's meta/snap.yaml into the files with which the script `snap` does the work of snapd. */
import { parse } from "yaml";
import { z } from "zod";
import { commandLineOf } from "../../shared.ts";

/** The script `snap` reads its files from here. */
export const SNAPD_DIR = "/var/lib/snapd/microk8s";

/** The mounted snap. `x1` is the revision that snapd gives to a snap that is installed from a file. */
export const SNAP_DIR = "/snap/microk8s/x1";
const DATA_DIR = "/var/snap/microk8s/x1";

const APP_NAME = z.string().regex(/^[a-zA-Z\d][a-zA-Z\d-]*$/);
const WORD = z.string().regex(/^[\w.-]+$/);
const ENVIRONMENT = z.record(z.string().regex(/^\w+$/), z.string()).default({});

/** The fields and their defaults are from https://snapcraft.io/docs/the-snap-format. */
const APP_SCHEMA = z.object({
  command: z.string(),
  "command-chain": z.array(z.string()).default([]),
  environment: ENVIRONMENT,
  daemon: WORD.optional(),
  after: z.array(APP_NAME).default([]),
  before: z.array(APP_NAME).default([]),
  "restart-condition": WORD.default("on-failure"),
  "restart-delay": WORD.optional(),
  "start-timeout": WORD.optional(),
  "stop-timeout": WORD.default("30"),
  "stop-mode": WORD.optional(),
});
type App = z.infer<typeof APP_SCHEMA>;

const SNAP_SCHEMA = z.object({
  version: z.string(),
  base: APP_NAME,
  architectures: z.array(z.string()).default([]),
  environment: ENVIRONMENT,
  apps: z.record(APP_NAME, APP_SCHEMA),
});

/** Returns each file's content by its path below `SNAPD_DIR`. @throws if the metadata is invalid. */
export function snapdFilesOf(metadataText: string): ReadonlyMap<string, string> {
  const snap = SNAP_SCHEMA.parse(parse(metadataText, { schema: "failsafe" }));

  // https://snapcraft.io/docs/environment-variables
  const standardVariables = {
    SNAP: SNAP_DIR,
    SNAP_NAME: "microk8s",
    SNAP_INSTANCE_NAME: "microk8s",
    SNAP_VERSION: snap.version,
    SNAP_REVISION: "x1",
    SNAP_ARCH: snap.architectures[0] ?? "",
    SNAP_DATA: DATA_DIR,
    SNAP_COMMON: "/var/snap/microk8s/common",
    SNAP_USER_DATA: "${HOME:-/root}/snap/microk8s/x1",
    SNAP_USER_COMMON: "${HOME:-/root}/snap/microk8s/common",
    SNAP_LIBRARY_PATH: "/var/lib/snapd/lib/gl:/var/lib/snapd/lib/gl32:/var/lib/snapd/void",
  };
  const files = new Map([
    ["base", `${snap.base}\n`],
    ["environment", exportsOf(standardVariables) + exportsOf(snap.environment)],
  ]);

  for (const [name, app] of Object.entries(snap.apps)) {
    files.set(`apps/${name}`, launcherOf(app));
    if (app.daemon !== undefined) files.set(`units/${unitNameOf(name)}`, unitOf(name, app));
  }
  return files;
}

/** As in snapd, a value may refer to other variables. */
function exportsOf(variables: Readonly<Record<string, string>>): string {
  const escaped = (value: string): string => value.replaceAll(/["\\`]|\$(?=\()/g, String.raw`\$&`);
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}="${escaped(value)}"\n`);

  return lines.join("");
}

function launcherOf(app: App): string {
  const [program, ...args] = app.command.split(/\s+/);
  const programs = [...app["command-chain"], program].map((path) => `${SNAP_DIR}/${path}`);

  return `${exportsOf(app.environment)}exec ${commandLineOf([...programs, ...args])} "$@"\n`;
}

function unitNameOf(app: string): string {
  return `snap.microk8s.${app}.service`;
}

/** The same settings as in the units that snapd writes (its wrappers/internal/service_unit_gen.go). */
function unitOf(name: string, app: App): string {
  const { "restart-condition": restart, "stop-mode": stopMode } = app;
  const signalsOnlyMainProcess = stopMode !== undefined && !stopMode.endsWith("-all");

  const unit = {
    Description: `Service for snap application microk8s.${name}`,
    After: app.after.map(unitNameOf).join(" "),
    Before: app.before.map(unitNameOf).join(" "),
  };
  const service = {
    EnvironmentFile: "-/etc/environment",
    ExecStart: `/usr/local/bin/snap run microk8s.${name}`,
    SyslogIdentifier: `microk8s.${name}`,
    WorkingDirectory: DATA_DIR,
    Type: app.daemon,
    NotifyAccess: app.daemon === "notify" ? "all" : undefined,
    Restart: restart === "never" || app.daemon === "oneshot" ? "no" : restart,
    RestartSec: app["restart-delay"],
    TimeoutStartSec: app["start-timeout"],
    TimeoutStopSec: app["stop-timeout"],
    KillMode: signalsOnlyMainProcess ? "process" : undefined,
    KillSignal: stopMode?.replace("-all", "").toUpperCase(),
  };

  const sections = { Unit: unit, Service: service, Install: { WantedBy: "multi-user.target" } };
  return Object.entries(sections)
    .map(([title, settings]) => sectionOf(title, settings))
    .join("\n");
}

function sectionOf(title: string, settings: Readonly<Record<string, string | undefined>>): string {
  const lines = Object.entries(settings).flatMap(([name, value]) => (value ? `${name}=${value}\n` : []));
  return `[${title}]\n${lines.join("")}`;
}
