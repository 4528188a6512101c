/** Permanent loss of data, disks or machines. */
import { z } from "zod";
import { processState } from "../../../../sandbox/machine/index.ts";
import { dataDirsOf, noRoles, type ClusterNode } from "../../../../sandbox/store/index.ts";
import { defineFault } from "../../define-fault.ts";
import { CLUSTER_DOWN, outageDefaults } from "../../drill-defaults.ts";
import { faultType } from "../../fault-type.ts";
import type {
  DrillDefaults,
  FaultContext,
  FaultDefinition,
  FaultPlatform,
  Observation,
  Probe,
  ProbeContext,
  Targets,
} from "../../fault.ts";
import { addressesChanged, moveMachines, WHAT_FOLLOWS } from "./move-machines.ts";
import {
  closedPortSymptoms,
  dataDirectoriesGone,
  eventually,
  minoritySymptoms,
  onEveryNode,
  probeDataDirectory,
  probeDockerEmpty,
  processesGone,
  replyTimeoutOf,
} from "../../probes.ts";
import { destroyData, killAll } from "../../steps.ts";
import { countSpared, effectOf, leavesQuorum, statusesOf, TARGETS_SCHEMA } from "../../targets.ts";

interface LossOptions {
  readonly targets: Targets;
}

interface MachineLossOptions extends LossOptions {
  /** Gives the new machines other addresses, as `changeAddress` does. Default: false. */
  readonly newAddresses?: boolean;
}

const options = { targets: TARGETS_SCHEMA };
const KUBELET_RESTARTS = "the kubelet starts the containers again by itself";

const JOIN_FAILS = {
  name: "join-fails",
  title: "A new machine cannot join, because its old member is still listed",
  scope: "one-member",
  options: { targets: "a-follower" },
} as const;

/**
 * Kills the members in `targets` (SIGKILL) and deletes their data directories. Backups and other files are kept.
 * @example
 * loseData({ targets: "all" });
 */
export const loseData = faultType(
  "loseData",
  {
    requires: [],
    options,
    disasters: [
      {
        name: "all-data-lost",
        title: "All members lose their data",
        scope: "all-members",
        options: { targets: "all" },
      },
      {
        name: "majority-data-lost",
        title: "Two of three members lose their data, and a random one survives",
        scope: "majority",
        options: { targets: "majority" },
        resembles: "loseMajority",
      },
      // A replacement would be the blank image. But a machine that tries to join has etcd installed, and only lacks data.
      { ...JOIN_FAILS, onBaseImage: true },
      {
        name: "member-data-lost",
        title: "One member loses its data",
        scope: "one-member",
        options: { targets: "a-follower" },
      },
    ],
  },
  ({ targets }: LossOptions, platform) => defineFault(dataLoss(targets, platform)),
);

/**
 * Like `loseData`, but also deletes the files that the backup steps wrote on these machines. Settings and certificates
 * are kept.
 * @example
 * loseDisks({ targets: "majority" });
 */
export const loseDisks = faultType(
  "loseDisks",
  {
    requires: ["machines"],
    options,
    disasters: [
      {
        name: "all-disks-lost",
        title: "All members lose their data, and their local backups",
        scope: "all-members",
        options: { targets: "all" },
        destroysBackups: true,
      },
    ],
  },
  ({ targets }: LossOptions, platform) => {
    const loss = dataLoss(targets, platform);

    return defineFault({
      ...loss,
      id: "disk-loss",
      effect: effectOf(targets, "processes killed, their data and the backups on their machines destroyed"),
      blastRadius: ({ nodes }) =>
        nodes.map((node) => ({ node: node.name, effect: `${describeDataLoss(node)} and what the backup steps wrote` })),
      inject: async (chosen, context) => {
        await loss.inject(chosen, context);
        for (const node of chosen.nodes) {
          for (const path of backupPathsOn(node, context)) await node.machine.disk.remove(path);
        }
      },
      symptoms: {
        ...memberDownSymptoms(targets, platform),
        "target-data-and-backups-are-gone": onEveryNode(probeLostDisk),
      },
    });
  },
);

function dataLoss(targets: Targets, platform: FaultPlatform): FaultDefinition {
  return {
    id: "data-loss",
    effect: effectOf(targets, "processes killed, their data destroyed"),
    ...(platform.features.includes("pods") && { noRestartReason: KUBELET_RESTARTS }),
    targets,
    destroysAllData: countSpared(targets, platform) === 0,
    drillDefaults: dataLossDefaults(targets, platform),
    blastRadius: ({ nodes }) => nodes.map((node) => ({ node: node.name, effect: describeDataLoss(node) })),
    inject: async ({ nodes }) => {
      await killAll(nodes);
      await Promise.all(nodes.map(async (node) => destroyData(node, platform)));
    },
    symptoms: { ...memberDownSymptoms(targets, platform), "target-data-folders-are-gone": dataDirectoriesGone },
  };
}

function describeDataLoss(node: ClusterNode): string {
  return `kills ${node.process}, deletes ${dataDirsOf(node).join(" and ")}`;
}

function backupPathsOn({ name }: ClusterNode, { backupPaths = [] }: FaultContext): readonly string[] {
  return backupPaths.filter(({ node }) => node === name).map(({ path }) => path);
}

async function probeLostDisk(node: ClusterNode, context: ProbeContext): Promise<Observation> {
  const leftover = backupPathsOn(node, context).find((path) => node.machine.disk.exists(path));
  return leftover === undefined ? probeDataDirectory(node) : { seen: false, detail: `${leftover} exists` };
}

function memberDownSymptoms(targets: Targets, platform: FaultPlatform): Readonly<Record<string, Probe>> {
  if (!platform.features.includes("pods")) {
    return { "target-processes-are-gone": processesGone, ...closedPortSymptoms(platform) };
  }

  // The harness cannot reach a pod's own ports, so a failed write stands in for them.
  return { "target-processes-are-gone": processesGone, ...minoritySymptoms(targets, platform) };
}

function dataLossDefaults(targets: Targets, platform: FaultPlatform): DrillDefaults {
  if (!platform.features.includes("pods") || leavesQuorum(targets, platform)) return outageDefaults(targets, platform);

  // The kubelet starts the emptied members again, so an answer does not mark a survivor.
  if (countSpared(targets, platform) > 0) return CLUSTER_DOWN;

  return {
    roles: noRoles,
    detection: {
      kind: "none",
      reason: "an empty etcd still accepts writes, so the drill assumes that an operator notices the loss",
    },
  };
}

/**
 * Deletes the machines in `targets` with their disks. Each is replaced by an empty one with the same name and
 * programs, and by default the same address. On a site with `baseImage`, it is the blank image, without etcd. The old
 * member remains in the member list.
 * @example
 * loseMachines({ targets: "one", newAddresses: true });
 */
export const loseMachines = faultType(
  "loseMachines",
  {
    requires: ["machines"],
    options: { ...options, newAddresses: z.boolean().optional() },
    disasters: [
      {
        name: "all-machines-elsewhere",
        title: "All members' machines are replaced by empty ones with new addresses",
        scope: "all-members",
        options: { targets: "all", newAddresses: true },
        destroysBackups: true,
        needsAuthorityKey: true,
      },
      { ...JOIN_FAILS, onBaseImage: false },
      {
        name: "all-machines-lost",
        title: "All members' machines are replaced by empty ones",
        scope: "all-members",
        options: { targets: "all" },
        destroysBackups: true,
      },
      {
        name: "majority-machines-lost",
        title: "Two of three machines are replaced by empty ones",
        scope: "majority",
        options: { targets: "majority" },
      },
      {
        name: "member-machine-lost",
        title: "One machine is replaced by an empty one",
        scope: "one-member",
        options: { targets: "one" },
      },
    ],
  },
  ({ newAddresses = false, targets }: MachineLossOptions, platform) => {
    const isPod = platform.features.includes("pods");
    const place = newAddresses ? `new addresses; ${WHAT_FOLLOWS}` : "their addresses";

    // A new machine may run a cluster of its own, as after `snap install microk8s`. So only what is old must be gone.
    const symptoms: Record<string, Probe> = {
      "target-processes-are-gone": onEveryNode(probeOldProcess),
      "target-machines-hold-programs-only": onEveryNode(probeOldFiles),
    };
    if (newAddresses) symptoms["targets-have-new-addresses"] = addressesChanged;
    if (platform.features.includes("etcd") && leavesQuorum(targets, platform)) {
      symptoms["lost-members-are-still-listed"] = onEveryNode(probeListedButLost);
    }

    const fault = defineFault({
      id: "machine-loss",
      effect: effectOf(targets, `processes killed, their machines deleted and replaced by empty ones at ${place}`),
      requires: newAddresses ? ["etcd", "power"] : ["machines"],
      noRestartReason: "the members' machines were deleted, along with their configuration",
      hasSlowSymptoms: true,
      targets,
      destroysAllData: countSpared(targets, platform) === 0,
      drillDefaults: outageDefaults(targets, platform),
      blastRadius: ({ nodes }) =>
        nodes.map(({ name }) => ({
          node: name,
          effect: `deletes the machine with its disk; a new one gets ${newAddresses ? "another" : "its"} address`,
        })),
      inject: async ({ nodes }, context) => {
        // Kill all these members first, so that none accepts writes while another one's machine is being deleted. The
        // kubelet would start them again.
        if (!isPod) await killAll(nodes);
        await Promise.all(
          nodes.map(async ({ machine }) => {
            await machine.deleteMachine("fault");
            await machine.installMachine();
          }),
        );
        if (newAddresses) await moveMachines(nodes, context);
      },
      symptoms,
    });

    return newAddresses ? { ...fault, restrictingOption: "newAddresses" } : fault;
  },
);

/** The others may have to elect a leader first. */
const MEMBER_LIST_TIMEOUT_MS = 15_000;

async function probeListedButLost({ name, peerUrl }: ClusterNode, context: ProbeContext): Promise<Observation> {
  return eventually(context, MEMBER_LIST_TIMEOUT_MS, async () => {
    const statuses = await statusesOf(context.cluster.nodes, context, replyTimeoutOf(context.when));
    if (statuses.some(({ answered, node }) => node === name && answered)) return { seen: false, detail: "answers" };

    const isListed = statuses.some(({ members }) => members?.some(({ peerUrls }) => peerUrls.includes(peerUrl)));
    return { seen: isListed, detail: isListed ? "is listed, and does not answer" : "is not listed" };
  });
}

async function probeOldProcess({ processTag }: ClusterNode, { armedAtUnixMs }: ProbeContext): Promise<Observation> {
  const state = await processState(processTag, armedAtUnixMs);
  return { seen: state === null, detail: state === null ? "no old process" : `process state ${state}` };
}

/** Checks that the machine has no old cluster data, configuration, files in /root or containers. */
async function probeOldFiles(node: ClusterNode, { armedAtUnixMs }: ProbeContext): Promise<Observation> {
  const { configuration, machine } = node;
  const { disk } = machine;

  const filesIn = (folder: string): readonly string[] => disk.list(folder).map((name) => `${folder}/${name}`);
  const isOld = (path: string): boolean =>
    path !== "" && disk.exists(path) && disk.stat(path).createdAtUnixNs < BigInt(armedAtUnixMs + 1) * 1_000_000n;

  const leftovers = [
    ...filesIn("/root").filter((path) => !path.startsWith("/root/.") && isOld(path)),
    ...dataDirsOf(node).filter((folder) => disk.exists(folder) && filesIn(folder).some(isOld)),
    ...[configuration].filter(isOld),
  ];
  if (leftovers.length > 0) return { seen: false, detail: `still has ${leftovers.join(", ")}` };

  return machine.engine() === null ? { seen: true, detail: "nothing old" } : probeDockerEmpty(node, "containers");
}
