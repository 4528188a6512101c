/** Permanent loss of disks or machines. A replacement machine has the old address and the programs, but no data. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import type { ClusterNode } from "../cluster/index.ts";
import { defineFault, type Fault, type Observation } from "./define-fault.ts";
import {
  dataFoldersGone,
  probeDockerEmpty,
  existsOn,
  onEveryNode,
  othersAcknowledgeNoWrite,
  processesGone,
  refusesConnections,
} from "./probes.ts";
import { killAll } from "./steps.ts";
import { chooseTargets, effectOf, type ChosenTargets, type TargetContext, type Targets } from "./targets.ts";

/** Kills the members in `targets` (SIGKILL) and destroys their data folders; certificates and settings stay. */
export function loseDisks({ targets }: { readonly targets: Targets }): Fault {
  return defineFault({
    ...diskLossFields(targets),
    id: "lose-disks",
    symptoms: { ...MEMBER_DOWN_SYMPTOMS, "target-data-folders-are-gone": dataFoldersGone },
  });
}

/** Like `loseDisks`, for pods. Their addresses change, so a failed write confirms the fault instead of a port probe. */
export function loseVolumes({ targets }: { readonly targets: Targets }): Fault {
  return defineFault({
    ...diskLossFields(targets),
    id: "lose-volumes",
    noRestartReason: "the kubelet starts the containers again, and they wait for a quorum",
    symptoms: {
      "target-processes-are-gone": processesGone,
      "target-data-folders-are-gone": dataFoldersGone,
      "others-acknowledge-no-write": othersAcknowledgeNoWrite,
    },
  });
}

function diskLossFields(targets: Targets) {
  return {
    effect: effectOf(targets, "processes killed, their data destroyed"),
    choose: (context: TargetContext) => chooseTargets(targets, context),
    blastRadius: ({ nodes }: ChosenTargets) =>
      nodes.map(({ dataDir, name, process }) => `${name}: kills ${process}, deletes /${dataDir}`),
    inject: async ({ nodes }: ChosenTargets) => {
      await killAll(nodes);
      await Promise.all(nodes.map(async ({ dataDir, machine }) => machine.remove(dataDir)));
    },
  };
}

/** Deletes the target machines and replaces each with an empty one at the same address. */
export function loseMachines({ targets }: { readonly targets: Targets }): Fault {
  return defineFault({
    id: "lose-machines",
    effect: effectOf(targets, "processes killed, their machines deleted; empty ones stand at their addresses"),
    noRestartReason: "what stopped was on machines that are gone, with their start files",
    choose: (context) => chooseTargets(targets, context),
    blastRadius: ({ nodes }) =>
      nodes.map(({ name }) => `${name}: deletes the machine with its disk; a new one gets its address`),
    inject: async ({ nodes }) => {
      // Kill all these members first, so that none accepts writes while another one's machine is being deleted.
      await killAll(nodes);
      await Promise.all(
        nodes.map(async ({ machine }) => {
          await machine.deleteMachine("fault");
          await machine.installMachine();
        }),
      );
    },
    symptoms: { ...MEMBER_DOWN_SYMPTOMS, "target-machines-hold-programs-only": onEveryNode(probeEmptyMachine) },
  });
}

const MEMBER_DOWN_SYMPTOMS = {
  "target-processes-are-gone": processesGone,
  "nobody-listens-at-the-targets": refusesConnections("clientUrl", "peerUrl"),
};

/** Checks that the machine has no cluster data, configuration, files in /root or containers. */
async function probeEmptyMachine(node: ClusterNode): Promise<Observation> {
  const { configuration, dataDir, machine } = node;
  const homeFiles = (await readdir(join(machine.disk, "root"))).filter((name) => !name.startsWith("."));
  const leftovers = [...homeFiles, ...[dataDir, configuration].filter((path) => existsOn(node, path))];
  if (leftovers.length > 0) return { seen: false, detail: `still has ${leftovers.join(", ")}` };
  return machine.engine() === null ? { seen: true, detail: "empty" } : probeDockerEmpty(node, "containers");
}
