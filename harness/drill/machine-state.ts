/** Records what a machine must keep through a recovery: its units and timers, the member's user, and who can read its secrets. */
import { isRebooted } from "../cluster/index.ts";
import { DrillError, unique } from "../core/index.ts";
import type { EntryOf } from "../ledger/index.ts";
import type { ClusterNode } from "../store/index.ts";
import { shellScript } from "./shell-script.ts";
import { currentMembers, type Context } from "./stage.ts";

const SCRIPT = new URL("machine-state.sh", import.meta.url);

type MachineState = Omit<EntryOf<"machine-state">, "atMs" | "kind" | "node" | "when">;

/**
 * Does nothing unless the drill ends with a reboot.
 * @throws DrillError `usage` if a member is not enabled before the fault, since no runbook could pass then.
 */
export async function recordMachineState(ctx: Context, when: "before" | "after"): Promise<void> {
  const { cluster, drill, ledger, run } = ctx;
  if (!isRebooted(drill.platform.member)) return;

  const record = async (node: ClusterNode): Promise<void> => {
    const { initialRole, name, process } = node;
    const output = await node.run(shellScript(SCRIPT, { SERVICE: process }));
    const state = parseMachineState(output);
    ledger.record({ kind: "machine-state", atMs: run.clock.nowMs(), when, node: name, ...state });

    if (when === "before" && initialRole === "member" && !state.enabledUnits.includes(`${process}.service`)) {
      const problem = `${process} is not enabled on ${name}, and the drill ends with a reboot`;
      throw new DrillError("usage", "setup", `${problem}. Add \`systemctl enable ${process}\` to the platform's setup`);
    }
  };

  const nodes = when === "before" ? cluster.nodes : await currentMembers(ctx);
  await Promise.all(nodes.map(record));
}

function parseMachineState(output: string): MachineState {
  const lines = output.split("\n");
  const factsOf = (kind: string): string[] =>
    lines.filter((line) => line.startsWith(`${kind} `)).map((line) => line.slice(kind.length + 1));

  const keyModes: Record<string, string> = {};
  for (const [, mode = "", path = ""] of output.matchAll(/^key (\d+) (.+)/gm)) keyModes[path] = mode;

  const caCounts: Record<string, number> = {};
  for (const [, path = "", count] of output.matchAll(/^ca (.+):(\d+)$/gm)) caCounts[path] = Number(count);

  const checksums: Record<string, string> = {};
  for (const [, checksum = "", path = ""] of output.matchAll(/^file (\d+) \d+ (.+)/gm)) checksums[path] = checksum;

  return {
    user: factsOf("user")[0] ?? null,
    enabledUnits: unique(factsOf("unit")).sort(),
    activeTimers: factsOf("timer"),
    limits: factsOf("limit"),
    writableFiles: factsOf("writable"),
    keyModes,
    caCounts,
    checksums,
    ...(lines.includes("restarted") && { isRestarted: true }),
    ...(lines.includes("public") && { isDatabasePublic: true }),
  };
}
