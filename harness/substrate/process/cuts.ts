/** Network partitions, made with neighbour entries and routes in the node's network namespace. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { DrillError, messageOf } from "../../core/index.ts";
import type { CutManner, Impairment, NodeNetwork } from "../substrate.ts";

/** An unused MAC address: packets sent to it vanish silently. */
const UNUSED_MAC = "02:00:00:00:00:00";

/** An ordinary user's PATH often lacks sbin. */
export const COMMAND_PATH: string = `${process.env["PATH"] ?? ""}:/usr/local/sbin:/usr/sbin:/sbin:/usr/bin:/bin`;

export interface CuttableNetwork extends NodeNetwork {
  /** Reapplies cuts and impairments after the node gets a new namespace. */
  cutAgain(): Promise<void>;
}

export interface Impairer {
  start(impairment: Impairment): Promise<void>;
  end(impairment: Impairment): Promise<void>;
}

const CANNOT_IMPAIR: Impairer["start"] = async () =>
  Promise.reject(new DrillError("environment", "network", "packet-loss and bandwidth are absent here"));

/** `enter` returns the command prefix that enters the node's network namespace. */
export function cuttable(
  enter: () => readonly string[],
  harnessAddress: string,
  impairer: Impairer = { start: CANNOT_IMPAIR, end: CANNOT_IMPAIR },
): CuttableNetwork {
  const cuts = new Map<string, CutManner>();
  let impairment: Impairment | null = null;
  return {
    harnessAddress,
    impair: async (next) => {
      if (impairment !== null) await impairer.end(impairment);
      impairment = null;
      if (next !== null) await impairer.start(next);
      impairment = next;
    },
    cut: async (address, manner) => {
      if (cuts.get(address) === manner) return;
      await ip(enter(), `${healOf(cuts, address)}${cutOff(address, manner, "eth0")}\n`);
      cuts.set(address, manner);
    },
    heal: async (address) => {
      if (!cuts.has(address)) return;
      await ip(enter(), healOf(cuts, address));
      cuts.delete(address);
    },
    cutAgain: async () => {
      if (impairment !== null) await impairer.start(impairment);
      if (cuts.size === 0) return;
      await ip(enter(), [...cuts].map(([address, manner]) => `${cutOff(address, manner, "eth0")}\n`).join(""));
    },
  };
}

/** Both also cut open connections. A `blackhole` route is not silent: it fails with EINVAL (ip-route(8)). */
export function cutOff(address: string, manner: CutManner, device: string): string {
  return manner === "drop"
    ? `neigh replace ${address} lladdr ${UNUSED_MAC} nud permanent dev ${device}`
    : `route add unreachable ${address}/32`;
}

function healOf(cuts: ReadonlyMap<string, CutManner>, address: string): string {
  const manner = cuts.get(address);
  if (manner === undefined) return "";
  return manner === "drop" ? `neigh del ${address} dev eth0\n` : `route del unreachable ${address}/32\n`;
}

export async function ip(enter: readonly string[], commands: string): Promise<void> {
  const [program, ...args] = [...enter, "ip", "-batch", "-"];
  const running = promisify(execFile)(program, args, { env: { PATH: COMMAND_PATH } });
  running.child.stdin?.end(commands);
  try {
    await running;
  } catch (error) {
    throw new DrillError(
      "environment",
      "network",
      `the network of a node could not be changed by ${[program, ...args].join(" ")}: ${messageOf(error)}; it was told:\n${commands}`,
      { cause: error },
    );
  }
}
