import { PROGRAM } from "../core/index.ts";
import type { Cluster } from "../system/index.ts";

/** How to connect to a cluster left running by `--keep`. */
export interface Reach {
  readonly nodes: readonly { readonly name: string; readonly clientUrl: string }[];
  /** Command prefix that enters the workstation from the worker's namespaces. */
  readonly workstation: readonly string[];
}

/** Collects the connection details of a running cluster. */
export function reachOf({ nodes, workstation }: Cluster): Reach {
  return { nodes: nodes.map(({ clientUrl, name }) => ({ name, clientUrl })), workstation: workstation.enter() };
}

/** Instructions for connecting. `enter` is the command that enters the worker's namespaces, or null if the run is gone. */
export function reachLines(reach: Reach, enter: readonly string[] | null, runId: string): readonly string[] {
  if (enter === null) return ["The cluster was to be kept, but its worker has ended."];
  const shell = [...enter, ...reach.workstation, "bash", "--login"];
  return [
    "The cluster is still up:",
    ...reach.nodes.map(({ name, clientUrl }) => `  ${name}  ${clientUrl}`),
    "A shell on its workstation, from which `ssh` reaches every machine by its name:",
    `  ${shell.join(" ")}`,
    `${PROGRAM} clean ${runId} takes it down.`,
  ];
}
