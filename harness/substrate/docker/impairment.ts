/** Packet loss and bandwidth limits, applied with the tools in the node's image. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { DrillError, messageOf } from "../../core/index.ts";
import { COMMAND_PATH, type Impairer } from "../process/cuts.ts";
import type { Impairment } from "../substrate.ts";

/** A few full packets, so that the rate is the limit (tc-tbf(8)). */
const BURST = "16kb";
/** Packets that queue longer are dropped, as in a router. */
const QUEUE = "400ms";

/** `init` returns the host pid of the container's first process. */
export function impairmentIn(init: () => number): Impairer {
  const inNode = async ([program, ...args]: readonly [string, ...string[]]): Promise<void> => {
    const enter = [`--net=/proc/${init()}/ns/net`, `--mount=/proc/${init()}/ns/mnt`];
    try {
      await promisify(execFile)("nsenter", [...enter, program, ...args], { env: { PATH: COMMAND_PATH } });
    } catch (error) {
      const message = `the network of a node could not be changed by ${[program, ...args].join(" ")}: ${messageOf(error)}`;
      throw new DrillError("environment", "network", message, { cause: error });
    }
  };
  return {
    start: async (impairment) => inNode(commandOf(impairment, "start")),
    end: async (impairment) => inNode(commandOf(impairment, "end")),
  };
}

/** Drops on ingress: a sender notices an egress drop and resends. */
export function commandOf(impairment: Impairment, what: "start" | "end"): readonly [string, ...string[]] {
  if (impairment.kind === "slow") {
    const queue = ["tbf", "rate", `${impairment.bitsPerSecond}bit`, "burst", BURST, "latency", QUEUE];
    const root = ["dev", "eth0", "root"];
    return what === "start" ? ["tc", "qdisc", "add", ...root, ...queue] : ["tc", "qdisc", "del", ...root];
  }
  const chance = ["-m", "statistic", "--mode", "random", "--probability", String(impairment.share)];
  return ["iptables", "--wait", what === "start" ? "-A" : "-D", "INPUT", "-i", "eth0", ...chance, "-j", "DROP"];
}
