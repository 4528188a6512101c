/** Permanent loss of disks or machines. */
import type { ClusterNode } from "../store/index.ts";
import { defineFault, type Fault, type Observation } from "./define-fault.ts";
import { faultType } from "./fault-type.ts";
import {
  dataFoldersGone,
  eventually,
  onEveryNode,
  othersAcknowledgeNoWrite,
  probeDockerEmpty,
  processesGone,
  refusesConnections,
  REPLY_TIMEOUT_MS,
} from "./probes.ts";
import { destroyData, killAll, onWorkstation } from "./steps.ts";
import { chooseTargets, effectOf, leavesMinority, TARGETS_SCHEMA, type Targets } from "./targets.ts";

interface LossOptions {
  readonly targets: Targets;
}

const options = { targets: TARGETS_SCHEMA };
const KUBELET_RESTARTS = "the kubelet starts the containers again by itself";

/**
 * Kills the members in `targets` (SIGKILL) and deletes their data folders; certificates and settings stay. Where
 * Drillbook has only the Kubernetes API, it deletes their pods and volume claims.
 */
export const loseDisks = faultType("loseDisks", { requires: [], options }, ({ targets }: LossOptions, platform) => {
  if (!platform.features.includes("files")) return loseClaims(targets);
  const isPod = platform.features.includes("pods");
  return defineFault({
    id: "disk-loss",
    effect: effectOf(targets, "processes killed, their data destroyed"),
    ...(isPod && { noRestartReason: KUBELET_RESTARTS }),
    targets,
    blastRadius: ({ nodes }) =>
      nodes.map(({ dataDir, name, process }) => `${name}: kills ${process}, deletes ${dataDir}`),
    inject: async ({ nodes }) => {
      await killAll(nodes);
      await Promise.all(nodes.map(async (node) => destroyData(node, platform)));
    },
    symptoms: {
      // The harness cannot reach a pod's own ports, so a failed write stands in for them.
      ...(isPod ? { "target-processes-are-gone": processesGone } : MEMBER_DOWN_SYMPTOMS),
      ...(isPod && leavesMinority(targets, platform) && { "others-acknowledge-no-write": othersAcknowledgeNoWrite }),
      "target-data-folders-are-gone": dataFoldersGone,
    },
  });
});

/** How long a deleted member may still answer. Its pod's grace period is 10 s. */
const DELETION_TIMEOUT_MS = 20_000;

/** The StatefulSet starts each pod again, on an empty volume. */
function loseClaims(targets: Targets): Fault {
  const listClaims = "kubectl get pvc --output=custom-columns=:metadata.name,:metadata.uid";
  return defineFault({
    id: "disk-loss",
    effect: effectOf(targets, "pods and volume claims deleted"),
    noRestartReason: KUBELET_RESTARTS,
    choose: async (context) => {
      const chosen = chooseTargets(targets, context);
      const claims = [...(await onWorkstation(context, listClaims, DELETION_TIMEOUT_MS)).matchAll(/^(\S+) +(\S+)$/gm)];
      const isTarget = (claim: string): boolean => chosen.nodes.some(({ name }) => claim.endsWith(`-${name}`));
      return { ...chosen, uids: claims.flatMap(([, claim = "", uid = ""]) => (isTarget(claim) ? uid : [])) };
    },
    blastRadius: ({ nodes }) => nodes.map(({ name }) => `${name}: deletes the pod and its volume claim`),
    inject: async ({ nodes }) => Promise.all(nodes.map(async ({ machine }) => machine.deleteMachine("fault"))),
    symptoms: {
      "target-claims-are-gone": async ({ uids }, context) =>
        eventually(context, 3 * DELETION_TIMEOUT_MS, async () => {
          const claims = await onWorkstation(context, listClaims, DELETION_TIMEOUT_MS);
          const remaining = uids.filter((uid) => claims.includes(uid)).length;
          return { seen: remaining === 0, detail: `${remaining} of ${uids.length} claims remain` };
        }),
      "targets-do-not-answer": onEveryNode(async ({ name }, context) =>
        eventually(context, DELETION_TIMEOUT_MS, async () => {
          const { answered, reason } = await context.cluster.status(name, { timeoutMs: 3 * REPLY_TIMEOUT_MS });
          return { seen: !answered, detail: reason ?? "answers" };
        }),
      ),
    },
    hasSlowSymptoms: true,
  });
}

/**
 * Deletes the machines in `targets` with their disks. Each is replaced by an empty one with the same address and
 * programs.
 */
export const loseMachines = faultType(
  "loseMachines",
  { requires: ["machines"], options },
  ({ targets }: LossOptions, platform) => {
    const isPod = platform.features.includes("pods");
    return defineFault({
      id: "machine-loss",
      effect: effectOf(targets, "processes killed, their machines deleted; empty ones stand at their addresses"),
      noRestartReason: "what stopped was on machines that are gone, with their start files",
      hasSlowSymptoms: isPod,
      targets,
      blastRadius: ({ nodes }) =>
        nodes.map(({ name }) => `${name}: deletes the machine with its disk; a new one gets its address`),
      inject: async ({ nodes }) => {
        // Kill all these members first, so that none accepts writes while another one's machine is being deleted. The
        // kubelet would start them again.
        if (!isPod) await killAll(nodes);
        await Promise.all(
          nodes.map(async ({ machine }) => {
            await machine.deleteMachine("fault");
            await machine.installMachine();
          }),
        );
      },
      symptoms: { ...MEMBER_DOWN_SYMPTOMS, "target-machines-hold-programs-only": onEveryNode(probeEmptyMachine) },
    });
  },
);

const MEMBER_DOWN_SYMPTOMS = {
  "target-processes-are-gone": processesGone,
  "ports-closed": refusesConnections("clientUrl", "peerUrl"),
};

/** Checks that the machine has no cluster data, configuration, files in /root or containers. */
async function probeEmptyMachine(node: ClusterNode): Promise<Observation> {
  const { configuration, dataDir, machine } = node;
  const homeFiles = machine.disk.list("/root").filter((name) => !name.startsWith("."));
  const leftovers = [
    ...homeFiles,
    ...[dataDir, configuration].filter((path) => path !== "" && machine.disk.exists(path)),
  ];
  if (leftovers.length > 0) return { seen: false, detail: `still has ${leftovers.join(", ")}` };
  return machine.engine() === null ? { seen: true, detail: "empty" } : probeDockerEmpty(node, "containers");
}
