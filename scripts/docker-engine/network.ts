/**
 * Networking for the private Docker engine: bridges and at most one iptables rule. dockerd's firewall management is disabled, since
 * two engines would flush each other's rules. Containers can reach only each other and the host.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { CommandResult } from "../../harness/tools/command.ts";

/** Runs a host program or one bundled with the engine. */
export type Run = (file: string, ...args: readonly string[]) => Promise<CommandResult>;

/** The default network's bridge. Interface names are limited to 15 characters. */
export const BRIDGE = "drillbook0";

/** The address range that RFC 2544 reserves for benchmarks. Drills use its lower half. */
const BENCHMARK_RANGE = "198.18.0.0/15";
const BRIDGE_RANGE = "198.19.0.0/24";
const BRIDGE_ADDRESS = "198.19.0.1/24";
/** The address pool for Docker networks that are created without `--subnet`. */
export const ADDRESS_POOL = { base: "198.19.128.0/17", size: 24 };

/** Identifies our iptables rule. */
const COMMENT = "drillbook-engine";

/**
 * Allows bridged traffic within our range. Another Docker engine may have set the FORWARD policy to DROP, which br_netfilter also
 * applies to bridges.
 */
const RULE = [
  ...["-s", BENCHMARK_RANGE, "-d", BENCHMARK_RANGE, "-m", "physdev", "--physdev-is-bridged"],
  ...["-m", "comment", "--comment", COMMENT, "-j", "ACCEPT"],
];

/**
 * Creates the bridge, and the iptables rule if forwarding is blocked.
 * @throws if the bridge name or its addresses are in use, or a command fails.
 */
export async function setUpNetwork(run: Run): Promise<void> {
  const routes = await run("ip", "-4", "route", "show", "root", BRIDGE_RANGE);
  const conflicts = routes.stdout.split("\n").filter((line) => line.trim() !== "");
  if (conflicts.length > 0 || (await hasBridge(run, BRIDGE))) {
    throw new Error(
      `The interface ${BRIDGE} or addresses of ${BRIDGE_RANGE} are taken: ${conflicts.join("; ") || BRIDGE}. ` +
        `If a private engine left them: npm run docker-engine -- stop. Otherwise remove them (ip link delete NAME), or set DOCKER_HOST.`,
    );
  }
  for (const args of [
    ["link", "add", BRIDGE, "type", "bridge"],
    ["addr", "add", BRIDGE_ADDRESS, "dev", BRIDGE],
    ["link", "set", BRIDGE, "up"],
  ]) {
    const result = await run("ip", ...args);
    if (!result.ok) throw new Error(`ip ${args.join(" ")} failed: ${result.error}`);
  }
  for (const iptables of iptablesVariants()) {
    const policy = await run(iptables, "-w", "-S", "FORWARD");
    if (!/^-P FORWARD (DROP|REJECT)/m.test(policy.stdout)) continue;
    const added = await run(iptables, "-w", "-I", "FORWARD", ...RULE);
    if (!added.ok) throw new Error(`${iptables} refuses a rule: ${added.error}`);
  }
}

/**
 * Removes the bridges and iptables rules. Returns the interfaces that remain.
 * @param dataFolder Docker's data root, which lists its bridges.
 */
export async function tearDownNetwork(run: Run, dataFolder: string): Promise<readonly string[]> {
  const left: string[] = [];
  for (const name of [BRIDGE, ...bridgesOf(dataFolder)]) {
    if (await hasBridge(run, name)) await run("ip", "link", "delete", name);
    if (await hasBridge(run, name)) left.push(name);
  }
  for (const iptables of iptablesVariants()) {
    // Remove every match, since a killed start can leave duplicates.
    const rules = (await run(iptables, "-w", "-S", "FORWARD")).stdout.split("\n");
    for (const rule of rules.filter((line) => line.includes(`--comment ${COMMENT} `))) {
      await run(iptables, "-w", "-D", ...rule.split(" ").slice(1));
    }
  }
  return left;
}

/**
 * Reads bridge names from Docker's network database, which also works after a crash. The result can include deleted
 * bridges, but never another engine's.
 */
export function bridgesOf(dataFolder: string): readonly string[] {
  const store = join(dataFolder, "network/files/local-kv.db");
  if (!existsSync(store)) return [];
  const names = readFileSync(store, "latin1").matchAll(/"BridgeName":"([a-zA-Z0-9_.-]{1,15})"/g);
  return [...new Set([...names].map(([, name = ""]) => name))].filter((name) => name !== BRIDGE);
}

async function hasBridge(run: Run, name: string): Promise<boolean> {
  return (await run("ip", "link", "show", "dev", name, "type", "bridge")).stdout.trim() !== "";
}

/** Uses iptables-legacy only if its tables exist, since running it would load the kernel module. */
function iptablesVariants(): readonly string[] {
  const legacyTables = "/proc/net/ip_tables_names";
  const hasLegacy = existsSync(legacyTables) && readFileSync(legacyTables, "utf8").split("\n").includes("filter");
  return ["iptables-nft", ...(hasLegacy ? ["iptables-legacy"] : [])];
}
