import { PROGRAM } from "../core/index.ts";

/** How to connect to a cluster left running by `--keep`. */
export interface ConnectionInfo {
  readonly nodes: readonly { readonly name: string; readonly clientUrl: string }[];
  /** The prefix that runs a command on the operator's machine. It works only inside the drill's Linux namespaces. */
  readonly workstation: readonly string[];
}

/** Explains how to reach a cluster left by `--keep`. `enterCommand` is null if its Linux namespaces are gone. */
export function connectionHelpLines(
  connection: ConnectionInfo,
  enterCommand: readonly string[] | null,
  runId: string,
): readonly string[] {
  if (enterCommand === null) return ["The cluster was to be kept, but its worker has ended."];

  const shellCommand = [...enterCommand, ...connection.workstation, "bash", "--login"];
  return [
    "The cluster is still up:",
    ...connection.nodes.map(({ name, clientUrl }) => `  ${name}  ${clientUrl}`),
    "A shell on its workstation, from which `ssh` reaches the machines and `kubectl` the pods:",
    `  ${shellCommand.join(" ")}`,
    `${PROGRAM} clean ${runId} takes it down.`,
  ];
}
