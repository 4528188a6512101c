/** Permanent loss of disks or machines. A replacement machine has the old address and only the programs. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import type { ClusterNode } from "../system/index.ts";
import { defineFault, type FaultDefinition, type Probe, type Fault } from "./define-fault.ts";
import { acceptsConnection, engineListsNone, isThere, processGone } from "./probes.ts";
import { killAll } from "./steps.ts";
import { chooseTargets, effectOn, type ChosenTargets, type Targets } from "./targets.ts";

/** Kills the members of the targets (SIGKILL) and destroys their data folders; certificates and settings stay. */
export function loseDisks({ targets }: { readonly targets: Targets }): Fault {
  return defineFault({
    id: "lose-disks",
    effect: effectOn(targets, "processes killed, their data destroyed"),
    choose: (context) => chooseTargets(targets, context),
    touches: ({ nodes }) => nodes.map(({ dataDir, name, process }) => `${name}: kills ${process}, deletes /${dataDir}`),
    inject: async ({ nodes }) => {
      await killAll(nodes);
      await Promise.all(nodes.map(async ({ dataDir, machine }) => machine.remove(dataDir)));
    },
    symptoms: {
      ...GONE,
      "target-data-folders-are-gone": allOf(async ({ dataDir, machine }) => !isThere(join(machine.disk, dataDir))),
    },
  });
}

/** Deletes the machines of the targets with all that is on them; an empty one takes the address of each. */
export function loseMachines({ targets }: { readonly targets: Targets }): Fault {
  return defineFault({
    id: "lose-machines",
    effect: effectOn(targets, "processes killed, their machines deleted; empty ones stand at their addresses"),
    nothingToStart: "what stopped was on machines that are gone, with their start files",
    choose: (context) => chooseTargets(targets, context),
    touches: ({ nodes }) =>
      nodes.map(({ name }) => `${name}: deletes the machine with its disk; a new one gets its address`),
    inject: async ({ nodes }) => {
      // Kills all first, so that none accepts writes while another machine is being deleted.
      await killAll(nodes);
      await Promise.all(
        nodes.map(async ({ machine }) => {
          await machine.deleteMachine("fault");
          await machine.installMachine();
        }),
      );
    },
    symptoms: { ...GONE, "target-machines-hold-programs-only": allOf(holdsProgramsOnly) },
  });
}

/** Three-valued AND over the observations. */
function allOf(isSo: (node: ClusterNode) => Promise<boolean | null>): Probe<ChosenTargets> {
  return async ({ nodes }) => {
    const found = await Promise.all(nodes.map(isSo));
    const words = (is: boolean | null | undefined): string => (is === true ? "yes" : is === false ? "no" : "not known");
    return {
      seen: found.includes(false) ? false : found.includes(null) ? null : true,
      detail: nodes.map(({ name }, index) => `${name}: ${words(found[index])}`).join(", "),
    };
  };
}

const GONE: FaultDefinition<ChosenTargets>["symptoms"] = {
  "target-processes-are-gone": allOf(async (node) => (await processGone(node)).seen),
  "nobody-listens-at-the-targets": allOf(async ({ clientUrl, peerUrl }) => {
    const taken = await Promise.all([clientUrl, peerUrl].map(acceptsConnection));
    return taken.includes(true) ? false : taken.includes(null) ? null : true;
  }),
};

/** No cluster data, configuration, home files or containers. */
async function holdsProgramsOnly(node: ClusterNode): Promise<boolean | null> {
  const { configuration, dataDir, machine } = node;
  const inHome = (await readdir(join(machine.disk, "root"))).filter((name) => !name.startsWith("."));
  const holds = [dataDir, configuration].some((path) => isThere(join(machine.disk, path)));
  if (holds || inHome.length > 0) return false;
  return machine.engine() === null ? true : (await engineListsNone(node, "containers")).seen;
}
