/** A fault that empties the volume of a PersistentVolumeClaim. The cluster keeps serving, and the claim stays bound. */
import { z } from "zod";
import {
  claimsOf,
  controllerOf,
  isPodActive,
  isPodReady,
  listPods,
  listVolumes,
  machineOf,
  type Pod,
} from "../../../../sandbox/cluster/index.ts";
import { formatMs, parseInput, shellQuote, unique, waitUntil } from "../../../../core/index.ts";
import type { ClusterNode } from "../../../../sandbox/store/index.ts";
import { defineFault } from "../../define-fault.ts";
import { API_SERVES } from "../../drill-defaults.ts";
import { FAULT_TYPES } from "../../fault-type.ts";
import type { ChosenTargets, ClusterRun, Fault, FaultContext } from "../../fault.ts";
import { injectionError } from "../../steps.ts";

/** For a pod to start and write something. */
const DATA_WITHIN_MS = 60_000;
/** For the new pods to start. Without its data, a pod may never become ready. */
const SETTLE_WITHIN_MS = 20_000;
const POLL_EVERY_MS = 250;

interface Folder {
  readonly node: ClusterNode;
  readonly path: string;
}

interface Volume extends ChosenTargets {
  readonly folders: readonly Folder[];
  /** What the folders held before the fault. */
  readonly files: ReadonlySet<string>;
}

FAULT_TYPES.set("loseVolume", {
  requires: ["kubeadm"],
  disasters: () => [
    {
      name: "volume-lost",
      title: "An application loses its volume",
      scope: "kubernetes",
      options: "app/data",
      needsApplication: true,
      fault: loseVolume("app/data"),
    },
  ],
});

/**
 * Replaces a claim's volume by an empty one, and deletes the pods that use it. The claim stays, and etcd is healthy. No
 * alert fires: the runbook starts once the new pods are ready or have crashed, or after 20 s.
 * @param claim A PersistentVolumeClaim from your manifests, as `NAMESPACE/NAME`. It must use a `hostPath` or `local`
 * volume. If the volume is already empty, the drill ends as `broken`.
 * @example
 * loseVolume("orders/data");
 */
export function loseVolume(claim: string): Fault {
  const schema = z
    .string()
    .regex(/^[a-z\d-]+\/[a-z\d.-]+$/, 'expected a namespace and a claim, such as "orders/data".');
  parseInput("loseVolume", schema, claim);

  const fault = defineFault({
    id: "volume-loss",
    effect: `the claim ${claim} loses its data, and its pods are deleted`,
    requires: ["kubeadm"],
    noRestartReason: "no member stops",
    choose: async (context) => findVolume(claim, context),
    blastRadius: ({ folders }) => folders.map(({ node, path }) => ({ node: node.name, effect: `empties ${path}` })),
    inject: async ({ folders }, context) => emptyVolume(claim, folders, context),
    symptoms: {
      "files-are-gone": async ({ files, folders }) => {
        const keptCount = files.intersection(filesIn(folders)).size;
        return {
          seen: keptCount === 0,
          detail: `${keptCount} of the volume's ${files.size} files and folders are there`,
        };
      },
    },
    drillDefaults: API_SERVES,
  });

  return { ...fault, name: "loseVolume", repeat: async (context) => emptyAgain(claim, context) };
}

async function emptyVolume(claim: string, folders: readonly Folder[], context: ClusterRun): Promise<void> {
  const { cluster, run } = context;
  const listUsers = async (): Promise<readonly Pod[]> => {
    const pods = await listPods(cluster);
    return pods.filter((pod) => claimsOf(pod).includes(claim));
  };
  const oldPods = await listUsers();

  for (const folder of folders) await swapForEmpty(folder);
  await deletePods(oldPods, context);
  for (const { node, path } of folders) await node.disk.remove(`${path}.lost`);

  // No operator is so quick that the first `kubectl exec` meets a container that is still being created.
  await waitUntil(run, SETTLE_WITHIN_MS, async () => haveSettled(oldPods, await listUsers()), POLL_EVERY_MS);
}

/** The earlier attempt may have left the volume empty, or given the claim another one. */
async function emptyAgain(claim: string, context: ClusterRun): Promise<void> {
  const volumes = await listVolumes(context.cluster);
  const volume = volumes.find((candidate) => candidate.claim === claim);
  if (volume === undefined) {
    throw injectionError(`the claim ${claim} no longer has a volume. Stop, and run the drill again`);
  }

  await emptyVolume(claim, volume.folders, context);
}

/** Whether each old pod that has a controller was replaced by one that is ready, or has crashed. */
export function haveSettled(oldPods: readonly Pod[], newPods: readonly Pod[]): boolean {
  const replaceable = oldPods.filter((pod) => isPodActive(pod) && controllerOf(pod) !== undefined);
  const settled = newPods.filter((pod) => isPodReady(pod) || hasCrashed(pod));
  return settled.length >= replaceable.length;
}

function hasCrashed({ status: { containerStatuses = [], initContainerStatuses = [] } }: Pod): boolean {
  return [...initContainerStatuses, ...containerStatuses].some(({ restartCount }) => restartCount > 0);
}

async function findVolume(claim: string, { cluster, run }: FaultContext): Promise<Volume> {
  let volumes: Awaited<ReturnType<typeof listVolumes>> = [];
  const foldersOfClaim = (): readonly Folder[] => volumes.find((volume) => volume.claim === claim)?.folders ?? [];

  const hasData = async (): Promise<boolean> => {
    volumes = await listVolumes(cluster);
    return filesIn(foldersOfClaim()).size > 0;
  };
  if (!(await waitUntil(run, DATA_WITHIN_MS, hasData, POLL_EVERY_MS))) {
    const bound = volumes.map((volume) => volume.claim).join(", ") || "none";
    const problem = `after ${formatMs(DATA_WITHIN_MS)}, the claim ${claim} has no data in a folder of a node`;
    const isEmpty = foldersOfClaim().length > 0;
    const hint = isEmpty
      ? "Its volume is empty, so the application keeps its data elsewhere. Check its volumeMounts"
      : `These claims are bound: ${bound}`;
    throw injectionError(`${problem}. ${hint}`);
  }

  const folders = foldersOfClaim();
  const nodes = unique(folders.map(({ node }) => node));
  return { nodes, rationale: `the volume of ${claim} is there`, isByName: true, folders, files: filesIn(folders) };
}

/** A database makes its files again under the same names, so each is known by its time of birth. */
function filesIn(folders: readonly Folder[]): ReadonlySet<string> {
  const files = folders.flatMap(({ node, path }) =>
    [...node.disk.entries(path)].map(({ name, stats }) => `${node.name}:${name}:${stats.createdAtUnixNs}`),
  );
  return new Set(files);
}

/** Running pods keep the old folder, so that none of them writes into the new one. */
async function swapForEmpty({ node: { disk }, path }: Folder): Promise<void> {
  const { gid, mode, uid } = disk.stat(path);

  await disk.rename(path, `${path}.lost`);
  await disk.makeFolder(path, { gid, mode, uid });
}

/** Returns once they are gone. */
async function deletePods(pods: readonly Pod[], { cluster, run }: ClusterRun): Promise<void> {
  const namespace = pods[0]?.metadata.namespace;
  if (namespace === undefined) return;

  const names = pods.map(({ metadata }) => shellQuote(metadata.name));
  const workstation = machineOf(cluster.workstation, run);
  await workstation.run(
    `kubectl --namespace=${namespace} delete pod --grace-period=1 --ignore-not-found ${names.join(" ")}`,
  );
}
