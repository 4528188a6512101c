/** Records each member's state now, and again at each start. */
import { basename } from "node:path";
import { messageOf, runTimeOf } from "../../../core/index.ts";
import type { ProcessStart } from "../../../sandbox/machine/index.ts";
import { readCompleteMemberState, type ClusterNode } from "../../../sandbox/store/index.ts";
import type { WatchContext } from "../context.ts";
import type { ReportGap } from "./gap.ts";

export async function watchMemberStates(
  { cluster, ledger, run }: WatchContext,
  reportGap: ReportGap,
): Promise<AsyncDisposable | undefined> {
  const { files, nodes, starts } = cluster;
  if (starts === undefined || files === undefined) return undefined;

  const lastStartByNode = new Map<string, string>();
  const pendingByNode = new Map<string, Promise<void>>();

  const record = async (
    { name: node, process }: ClusterNode,
    when: "before" | "start",
    start: ProcessStart,
  ): Promise<void> => {
    const startedAtMs = runTimeOf(run.clock, start.startedAtUnixMs);
    // For the state before the fault, include the data that the member itself has written since its start.
    const seenStart = when === "before" ? { ...start, startedAtUnixMs: Infinity } : start;

    try {
      // Waiting for the node's previous start keeps the ledger in order.
      const [state] = await Promise.all([
        readCompleteMemberState(seenStart, files, run.clock),
        pendingByNode.get(node),
      ]);
      const stateText = JSON.stringify([when, state]);
      if (lastStartByNode.get(node) === stateText) return;

      lastStartByNode.set(node, stateText);
      ledger.record({ kind: "member-state", atMs: run.clock.nowMs(), when, node, process, startedAtMs, ...state });
    } catch (error) {
      reportGap({ subject: "starts", node, fromMs: startedAtMs, reason: messageOf(error) });
    }
  };

  const programs: string[] = [];
  for (const node of nodes) {
    const start = starts.latestOf(node);
    if (start === undefined) continue;

    programs.push(programOf(start));
    pendingByNode.set(node.name, record(node, "before", start));
  }

  const subscription = starts.onStart((name, process, start) => {
    const node = nodes.find((candidate) => candidate.name === name && candidate.process === process);
    // A service also runs helpers, such as its ExecStartPre.
    const isMember = programs.some((program) => programOf(start).startsWith(program));
    if (node !== undefined && isMember) pendingByNode.set(name, record(node, "start", start));
  });
  await Promise.all(pendingByNode.values());

  return {
    [Symbol.asyncDispose]: async () => {
      subscription[Symbol.dispose]();
      await Promise.all(pendingByNode.values());
    },
  };
}

function programOf({ command }: ProcessStart): string {
  return basename(command[0] ?? "");
}
