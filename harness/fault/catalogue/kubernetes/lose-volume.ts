/** A claim loses its data. The cluster serves on, and the claim stays bound. */
import { z } from "zod";
import { listVolumes } from "../../../cluster/index.ts";
import { formatMs, parseInput, shellQuote, unique, waitUntil } from "../../../core/index.ts";
import type { ClusterNode } from "../../../store/index.ts";
import { defineFault } from "../../define-fault.ts";
import { API_SERVES } from "../../drill-defaults.ts";
import { FAULT_TYPES } from "../../fault-type.ts";
import type { ChosenTargets, Fault, FaultContext } from "../../fault.ts";
import { injectionError } from "../../steps.ts";

/** For a pod to start and write something. */
const DATA_WITHIN_MS = 60_000;
const POLL_EVERY_MS = 1000;

interface Folder {
  readonly node: ClusterNode;
  readonly path: string;
}

interface Volume extends ChosenTargets {
  readonly folders: readonly Folder[];
  /** What the folders held before the fault. */
  readonly files: ReadonlySet<string>;
}

interface Pod {
  readonly metadata: { readonly name: string };
  readonly spec: { readonly volumes?: readonly { readonly persistentVolumeClaim?: { readonly claimName: string } }[] };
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
 * alert fires: the runbook starts once the old pods are gone.
 * @param claim `NAMESPACE/NAME` of a claim of your manifests, on a volume of the type `hostPath` or `local`. If it
 * has no file, there is nothing to lose, and the drill is broken.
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
    blastRadius: ({ folders }) => folders.map(({ node, path }) => `${node.name}: empties ${path}`),
    inject: async ({ folders }, context) => {
      for (const folder of folders) await swapForEmpty(folder);
      await deletePods(claim, context);
      for (const { node, path } of folders) await node.disk.remove(`${path}.lost`);
    },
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

  return { ...fault, name: "loseVolume" };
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

async function deletePods(claim: string, { workstation }: FaultContext): Promise<void> {
  const [namespace, claimName] = claim.split("/");
  const kubectl = `kubectl --namespace=${namespace}`;

  const { items } = JSON.parse(await workstation.run(`${kubectl} get pods --output=json`)) as { items: Pod[] };
  const names = items
    .filter(({ spec }) => spec.volumes?.some((volume) => volume.persistentVolumeClaim?.claimName === claimName))
    .map(({ metadata }) => shellQuote(metadata.name));

  if (names.length > 0) await workstation.run(`${kubectl} delete pod --grace-period=1 ${names.join(" ")}`);
}
