/** Writes the source text of a new drill.ts. */
import { readFileSync } from "node:fs";
import { docsPath } from "../../core/index.ts";
import { hasFeature } from "../../sandbox/cluster/index.ts";
import { defineDrill, runEnvOf } from "../../drill/phases/index.ts";
import type { OfferedDisaster } from "../../drill/fault/index.ts";
import { druid, etcd, hypershift, kind, microk8s, rke, type Platform } from "../../index.ts";
import {
  renderCode,
  renderSnapshot,
  snapshotPathFor,
  worksRemotely,
  type BackupChoice,
  type ProposedApplication,
} from "../../runbook/draft/index.ts";
import type { Code } from "../../runbook/index.ts";
import { listsHosts, type MachineChoice } from "./choose-machines.ts";
import type { Objectives } from "./choose-objectives.ts";
import type { Choice } from "./prompts.ts";
import type { OutlinedRunbook } from "../read/outline.ts";

/** Small enough to be filled in a drill. */
const QUOTA_BYTES = String(16 * 1024 * 1024);

/** The roles of a member that the fault does not hit. */
const SPARED_ROLES = ["survivor", "healthy"];

/** A platform, by the name of its function. */
export interface PlatformChoice extends Choice {
  /** Makes it with all that a disaster may need. */
  readonly create: (machines?: MachineChoice) => Platform;
  /** The options that give it a small quota, if it has any. */
  readonly smallQuota?: object;
}

export const PLATFORMS: readonly PlatformChoice[] = [
  {
    value: "etcd",
    description: "etcd under systemd",
    create: (machines) => etcd({ ...machines, authorityKey: "with-members" }),
    smallQuota: { flags: [`--quota-backend-bytes=${QUOTA_BYTES}`] },
  },
  {
    value: "kind",
    description: "kubeadm, with etcd in static pods",
    create: (machines) => kind({ ...machines, ...(!listsHosts(machines) && { controlPlanes: 3 }) }),
    smallQuota: { etcdFlags: { "quota-backend-bytes": QUOTA_BYTES } },
  },
  { value: "microk8s", description: "simulated MicroK8s", create: () => microk8s() },
  { value: "rke", description: "simulated RKE 1, without the rke command", create: () => rke() },
  { value: "hypershift", description: "a hosted control plane of HyperShift", create: () => hypershift() },
  { value: "druid", description: "Gardener's etcd-druid", create: () => druid() },
];

export interface DrillChoice {
  readonly platform: PlatformChoice;
  readonly machines: MachineChoice;
  readonly disaster: OfferedDisaster;
  /** Set if the drill needs an `application`. */
  readonly application?: ProposedApplication | undefined;
  readonly backup: BackupChoice | Code;
  readonly members: number;
  readonly objectives: Objectives;
}

/** @param pathFromDrill makes a path of the command line relative to drill.ts. */
export function renderDrillModule(
  runbook: OutlinedRunbook,
  choice: DrillChoice,
  pathFromDrill: (path: string) => string,
): string {
  const { application, backup, disaster, objectives, platform } = choice;
  const { code } = runbook;

  const faultName = disaster.fault.name ?? disaster.fault.id;
  const helpers = [code, backup].flatMap((part) =>
    typeof part === "object" && part.form !== "function" ? part.form : [],
  );
  const imports = new Set(["defineDrill", platform.value, faultName, ...helpers]);
  if (application !== undefined) imports.add("withBucket");

  const cluster = `${platform.value}(${renderValue(clusterOptions(choice, pathFromDrill))})`;
  const fields = [
    `title: ${JSON.stringify(disaster.title)}`,
    ...(application === undefined
      ? [`cluster: ${cluster}`, `fault: ${faultName}(${renderValue(disaster.options)})`]
      : applicationFields(application, cluster, disaster)),
    ...procedureFields(runbook, choice, pathFromDrill),
    `objectives: ${renderValue(objectives)}`,
  ];

  return `import { ${[...imports].toSorted().join(", ")} } from "drillbook";

export default defineDrill({
  ${fields.join(",\n  ")},
});
`;
}

const MANIFESTS_TODO = `// TODO: to deploy your application, add manifests: ["FILE.yaml"] to the options of kind().`;
const VELERO_TODO = `// TODO: add Velero's images and your volumeType to the options of kind() (${docsPath("how-to/drill-velero.md")}).`;

/** The fields `cluster`, `application` and `fault`, for the user to fill in. */
function applicationFields(
  { namespace = "app", usesVelero }: ProposedApplication,
  cluster: string,
  { fault, name, options }: OfferedDisaster,
): readonly string[] {
  const template = readFileSync(new URL("templates/application.ts.txt", import.meta.url), "utf8");
  const target = new Map([
    ["volume-lost", `${namespace}/data`],
    ["namespace-deleted", namespace],
  ]).get(name);
  const targetKind = name === "volume-lost" ? "volume claim, as NAMESPACE/CLAIM" : "namespace";

  const chart = renderValue({ path: "CHART", release: namespace, namespace, values: ["VALUES.yaml"] });
  const todos = [MANIFESTS_TODO, `// For a Helm chart, add charts: [${chart}].`];
  if (usesVelero) todos.push(VELERO_TODO);

  const faultField = `fault: ${fault.name ?? fault.id}(${renderValue(target ?? options)})`;
  return [
    [...todos, `cluster: withBucket(${cluster})`].join("\n  "),
    `application: ${template.trim().replace("__TUTORIAL__", docsPath("tutorials/database.md")).replaceAll("__NAME__", namespace)}`,
    target === undefined
      ? faultField
      : `// TODO: check that this names your application's ${targetKind}.\n  ${faultField}`,
  ];
}

/** The fields `backup` and `runbook`. A Markdown runbook has a snapshot, or its own backup, in its plan. */
function* procedureFields(
  runbook: OutlinedRunbook,
  choice: DrillChoice,
  pathFromDrill: (path: string) => string,
): Iterable<string> {
  const { code, file } = runbook;
  const { backup } = choice;
  const machines = machinesOf(choice);
  const locations = locationsOfScripts(runbook, choice);
  const call = (part: Code, on: string, snapshot?: string): string =>
    renderCode({ ...part, file: pathFromDrill(part.file) }, on, snapshot);

  if (typeof backup === "object") yield `backup: ${call(backup, locations.backup)}`;

  if (code === undefined) {
    yield `runbook: ${JSON.stringify(pathFromDrill(file))}`;
  } else if (backup === "snapshot") {
    yield `backup: ${renderSnapshot(code, machines, locations.recovery)}`;
    yield `runbook: ${call(code, locations.recovery, snapshotPathFor(code))}`;
  } else {
    yield `runbook: ${call(code, locations.recovery)}`;
  }
}

/** The machines that have the data, or else the workstation. */
function machinesOf(choice: DrillChoice): readonly string[] {
  const platform = choice.platform.create(choice.machines);
  const isOnlyApplication = choice.disaster.needsApplication === true || choice.application?.repairsCluster === false;
  const isOnMembers = hasFeature(platform, "machines") && !isOnlyApplication;
  return isOnMembers ? platform.members.slice(0, choice.members) : ["workstation"];
}

/** A machine or a role for each script. */
interface ScriptLocations {
  readonly backup: string;
  readonly recovery: string;
}

/** Says where the draft runs each script, since that is a guess. */
export function describeScriptLocations(runbook: OutlinedRunbook, choice: DrillChoice): readonly string[] {
  const locations = locationsOfScripts(runbook, choice);
  const describe = (part: BackupChoice | Code | undefined, on: string): readonly string[] =>
    isScript(part) ? [`${part.file} runs on: ${on}. If you start it elsewhere, change "on" in drill.ts.`] : [];

  return [...describe(choice.backup, locations.backup), ...describe(runbook.code, locations.recovery)];
}

function isScript(part: BackupChoice | Code | undefined): part is Code {
  return typeof part === "object" && part.form === "script";
}

function locationsOfScripts(runbook: OutlinedRunbook, choice: DrillChoice): ScriptLocations {
  const spared = sparedMachines(choice, machinesOf(choice));
  const locationOf = (part: BackupChoice | Code | undefined, machine: string): string =>
    isScript(part) && worksRemotely(part) ? "workstation" : machine;

  return { backup: locationOf(choice.backup, spared.backup), recovery: locationOf(runbook.code, spared.recovery) };
}

/** A member that the fault spares, if a role names one at that time. Otherwise the first machine. */
function sparedMachines(
  { disaster: { fault, name, title }, machines, platform }: DrillChoice,
  [first = "", ...others]: readonly string[],
): ScriptLocations {
  if (others.length === 0) return { backup: first, recovery: first };

  const drill = defineDrill({ title, cluster: platform.create(machines), fault });
  const { roles } = runEnvOf({ ...drill, id: name });
  const choose = (known: readonly string[]): string => SPARED_ROLES.find((role) => known.includes(role)) ?? first;
  return { backup: choose(roles.preparation), recovery: choose(roles.recovery) };
}

/** Fields that are undefined are left out, and so is an object without any. */
function renderValue(value: unknown): string {
  if (value === undefined) return "";
  if (typeof value !== "object" || value === null || Array.isArray(value)) return JSON.stringify(value);

  const given = Object.entries(value).filter(([, field]) => field !== undefined);
  const fields = given.map(([key, field]) => `${/^\w+$/.test(key) ? key : JSON.stringify(key)}: ${renderValue(field)}`);
  return fields.length === 0 ? "" : `{ ${fields.join(", ")} }`;
}

function clusterOptions(
  { disaster, machines, members, platform }: DrillChoice,
  pathFromDrill: (path: string) => string,
): object {
  const { version } = machines;
  const folder = machines.site?.folder;
  // A lost volume or cluster needs no worker, and the drill starts sooner without one.
  const workers = disaster.needsApplication === true && members === 1 ? 0 : 1;
  const size = platform.value === "kind" ? { controlPlanes: members, workers } : { members };
  const layout = { site: folder && pathFromDrill(folder), ...(!listsHosts(machines) && size) };

  const quota = disaster.needsSmallQuota === true ? platform.smallQuota : undefined;
  if (platform.value === "kind") return { ...layout, version, ...quota };
  if (platform.value !== "etcd") return {};

  return {
    ...layout,
    version,
    authorityKey: disaster.needsAuthorityKey === true ? "with-members" : undefined,
    ...quota,
  };
}
