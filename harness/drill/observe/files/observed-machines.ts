import type { Cluster } from "../../../sandbox/cluster/index.ts";
import { tryOr } from "../../../core/index.ts";
import type { MachineDriver } from "../../../sandbox/machine/index.ts";
import { WORKSTATION_ROLE } from "../../../runbook/index.ts";
import { withoutHostFiles } from "./host-files.ts";
import type { ObservedMachine } from "./machine-files.ts";

/** Every machine that a step can reach. An operator's pod has no shell, and is no machine. */
export function observedMachines({ nodes, secondCluster, workers = [], workstation }: Cluster): ObservedMachine[] {
  const allNodes = [...nodes, ...workers, ...(secondCluster?.nodes ?? [])];
  const candidates = [
    { name: WORKSTATION_ROLE, machine: workstation, isMemberRunning: () => false },
    ...allNodes.map(({ machine, name, process }) => ({
      name,
      machine,
      isMemberRunning: () => machine.isRunning(process),
      frozenServices: () => machine.frozenServices?.() ?? [],
    })),
  ];

  return candidates
    .filter(({ machine }) => machine.commandPrefix !== undefined)
    .map(({ machine, ...fields }) => ({
      ...fields,
      disk: withoutHostFiles(machine),
      usr: machine,
      isOn: () => isOn(machine),
    }));
}

function isOn({ disk }: MachineDriver): boolean {
  return tryOr(() => disk.exists("/proc/1"), false);
}
