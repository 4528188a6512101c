/** Writes the source text of a new drill.ts. */
import { readFileSync } from "node:fs";
import { docsPath } from "../../core/index.ts";
import { hasFeature } from "../../sandbox/cluster/index.ts";
import type { OfferedDisaster } from "../../drill/fault/index.ts";
import { druid, etcd, hypershift, kind, microk8s, rke, type Platform } from "../../index.ts";
import type { Code } from "../../runbook/index.ts";
import type { BackupChoice } from "../../runbook/skeleton/index.ts";
import { renderBackupJob } from "./backup-job.ts";
import { isInstalled, listsHosts, type MachineChoice } from "./choose-machines.ts";
import type { Objectives } from "./choose-objectives.ts";
import type { Choice } from "../read/prompts.ts";

/** Small enough to be filled in a drill. */
export const QUOTA_BYTES = String(16 * 1024 * 1024);

/** A platform, by the name of its function. */
export interface PlatformChoice extends Choice {
  /** Makes it with all that a disaster may need. A site's hosts override `members`, whose default is 3. */
  readonly create: (machines?: MachineChoice, members?: number) => Platform;
  /** The numbers of members that `init` offers. Undefined if the platform has a fixed number. */
  readonly sizes?: readonly number[];
  /** The options that give it a small quota, if it has any. */
  readonly smallQuota?: object;
}

export const PLATFORMS: readonly PlatformChoice[] = [
  {
    value: "etcd",
    description: "etcd under systemd",
    create: (machines, members = 3) =>
      isInstalled(machines)
        ? etcd(machines)
        : etcd({ ...machines, ...(!listsHosts(machines) && { members }), authorityKey: "with-members" }),
    sizes: [1, 3, 5, 7],
    smallQuota: { flags: [`--quota-backend-bytes=${QUOTA_BYTES}`] },
  },
  {
    value: "kind",
    description: "kubeadm, with etcd in static pods",
    create: (machines, members = 3) =>
      kind({ ...machines, ...(!listsHosts(machines) && { controlPlanes: members === 1 ? 1 : 3 }) }),
    sizes: [1, 3],
    smallQuota: { etcdFlags: { "quota-backend-bytes": QUOTA_BYTES } },
  },
  {
    value: "microk8s",
    description: "MicroK8s, as a model or from your snap file",
    create: (machines, members = 3) => microk8s({ ...machines, members }),
    sizes: [1, 3],
  },
  { value: "rke", description: "simulated RKE 1, without the rke command", create: () => rke() },
  { value: "hypershift", description: "a hosted control plane of HyperShift", create: () => hypershift() },
  { value: "druid", description: "Gardener's etcd-druid", create: () => druid() },
];

export interface DrillChoice {
  readonly platform: PlatformChoice;
  readonly machines: MachineChoice;
  readonly disaster: OfferedDisaster;
  readonly hasApplication: boolean;
  readonly backup: BackupChoice | Code;
  /** Undefined if the runbook is Markdown. */
  readonly recovery: Code | undefined;
  readonly members: number;
  readonly objectives: Objectives;
}

/**
 * @param runbook the path of the runbook, or of its plan.
 * @param pathFromDrill makes a path of the command line relative to drill.ts.
 */
export function renderDrillModule(
  runbook: string,
  choice: DrillChoice,
  pathFromDrill: (path: string) => string,
): string {
  const { backup, disaster, hasApplication, objectives, platform, recovery } = choice;

  const faultName = disaster.fault.name ?? disaster.fault.id;
  const helpers = [recovery, backup].flatMap((part) => (isCode(part) && part.form !== "function" ? part.form : []));
  const imports = new Set(["defineDrill", platform.value, faultName, ...helpers]);
  if (hasApplication) imports.add("withBucket");

  const cluster = `${platform.value}(${renderValue(clusterOptions(choice, pathFromDrill))})`;
  const fields = [
    `title: ${JSON.stringify(titleOf(choice))}`,
    ...(hasApplication
      ? applicationFields(cluster, disaster)
      : [`cluster: ${cluster}`, `fault: ${faultName}(${renderValue(disaster.options)})`]),
    ...procedureFields(runbook, choice, pathFromDrill),
    `objectives: ${renderValue(objectives)}`,
  ];

  return `import { ${[...imports].toSorted().join(", ")} } from "drillbook";

export default defineDrill({
  ${fields.join(",\n  ")},
});
`;
}

/** The title of a disaster that hits most members counts them, for a cluster of three. */
function titleOf({ disaster, members }: DrillChoice): string {
  return disaster.scope === "majority" && members !== 3 ? `${disaster.name} with ${members} members` : disaster.title;
}

const MANIFESTS_TODO = `// TODO: to deploy your application, add manifests: ["FILE.yaml"] to the options of kind().`;
const VELERO_HINT = `// For Velero, add its images and your volumeType (${docsPath("how-to/drill-velero.md")}).`;

/** The fields `cluster`, `application` and `fault`, for the user to fill in. */
function applicationFields(cluster: string, { fault, name, options }: OfferedDisaster): readonly string[] {
  const namespace = "app";
  const template = readFileSync(new URL("templates/application.ts.txt", import.meta.url), "utf8");
  const target = new Map([
    ["volume-lost", `${namespace}/data`],
    ["namespace-deleted", namespace],
  ]).get(name);
  const targetKind = name === "volume-lost" ? "volume claim, as NAMESPACE/CLAIM" : "namespace";

  const chart = renderValue({ path: "CHART", release: namespace, namespace, values: ["VALUES.yaml"] });
  const todos = [MANIFESTS_TODO, `// For a Helm chart, add charts: [${chart}].`, VELERO_HINT];

  const faultField = `fault: ${fault.name ?? fault.id}(${renderValue(target ?? options)})`;
  return [
    [...todos, `cluster: withBucket(${cluster})`].join("\n  "),
    `application: ${template.trim().replace("__TUTORIAL__", docsPath("tutorials/database.md")).replaceAll("__NAME__", namespace)}`,
    target === undefined
      ? faultField
      : `// TODO: check that this names your application's ${targetKind}.\n  ${faultField}`,
  ];
}

/** The fields `backup` and `runbook`. A Markdown runbook has its backup in its plan, unless that is code. */
function* procedureFields(
  runbook: string,
  choice: DrillChoice,
  pathFromDrill: (path: string) => string,
): Iterable<string> {
  const { backup, recovery } = choice;

  if (isCode(backup)) {
    yield `backup: ${renderCall(backup, pathFromDrill)}`;
  } else if (typeof backup === "object" && recovery !== undefined) {
    yield `backup: ${renderBackupJob(backup, membersOf(choice))}`;
  }

  yield `runbook: ${recovery === undefined ? JSON.stringify(pathFromDrill(runbook)) : renderCall(recovery, pathFromDrill)}`;
}

function renderCall(code: Code, pathFromDrill: (path: string) => string): string {
  const { answers, args, cwd, env, form, groups, hosts, on, vars } = code;
  const file = JSON.stringify(pathFromDrill(code.file));
  if (form === "function") return file;

  const given = Object.entries({ on, cwd, args, env, groups, vars, hosts, answers });
  const options = given.filter(([, value = {}]) => Object.keys(value).length > 0);
  return options.length === 0 ? `${form}(${file})` : `${form}(${file}, ${renderValue(Object.fromEntries(options))})`;
}

export function isCode(part: DrillChoice["backup"] | undefined): part is Code {
  return typeof part === "object" && "form" in part;
}

export function membersOf({ machines, members, platform }: DrillChoice): readonly string[] {
  return platform.create(machines, members).members;
}

/** The machines that have the data, or else the workstation. */
export function machinesOf(choice: DrillChoice): readonly string[] {
  const platform = choice.platform.create(choice.machines);
  const isOnlyApplication = choice.disaster.needsApplication === true;
  return hasFeature(platform, "machines") && !isOnlyApplication ? membersOf(choice) : ["workstation"];
}

/** Fields that are undefined are left out, and so is an object without any. */
function renderValue(value: unknown): string {
  if (value === undefined) return "";
  if (typeof value !== "object" || value === null || Array.isArray(value)) return JSON.stringify(value);

  const given = Object.entries(value).filter(([, field]) => field !== undefined);
  const fields = given.map(
    ([key, field]) => `${/^[a-z_]\w*$/i.test(key) ? key : JSON.stringify(key)}: ${renderValue(field)}`,
  );
  return fields.length === 0 ? "" : `{ ${fields.join(", ")} }`;
}

function clusterOptions(
  { disaster, machines, members, platform }: DrillChoice,
  pathFromDrill: (path: string) => string,
): object {
  const { base, snap, version } = machines;
  if (platform.value === "microk8s") {
    return { members, snap: snap && pathFromDrill(snap), base: base && pathFromDrill(base) };
  }

  const folder = machines.site?.folder;
  // A lost volume or cluster needs no worker, and the drill starts sooner without one.
  const workers = disaster.needsApplication === true && members === 1 ? 0 : 1;
  const size = platform.value === "kind" ? { controlPlanes: members, workers } : { members };
  const layout = { site: folder && pathFromDrill(folder), ...(!listsHosts(machines) && size) };

  const quota = disaster.needsSmallQuota === true ? platform.smallQuota : undefined;
  if (platform.value === "kind") return { ...layout, version, ...quota };
  if (platform.value !== "etcd") return {};
  if (isInstalled(machines)) return layout;

  return {
    ...layout,
    version,
    authorityKey: disaster.needsAuthorityKey === true ? "with-members" : undefined,
    ...quota,
  };
}
