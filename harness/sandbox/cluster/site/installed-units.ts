/** Finds the hosts on which an installer has started etcd, and says why if it does not run there. */
import { commandFromFile, DrillError, listOf, redact, waitUntil, type RunContext } from "../../../core/index.ts";
import { isFatalEtcdLogLine, readProcessLog, type ClusterNode } from "../../store/index.ts";

/** An installer may return before its members are ready, for example after `systemctl start --no-block`. */
export const HEALTHY_WITHIN_MS = 60_000;
const POLL_EVERY_MS = 1000;
const MAX_LINE_LENGTH = 500;

/** The states from which a service does not start by itself (`systemctl --state=help`). */
const FINAL_STATES = new Set(["dead", "exited", "failed"]);

/** A service that should run etcd. */
export interface InstalledUnit {
  readonly node: ClusterNode;
  /** Such as `etcd.service`. */
  readonly name: string;
  /** systemd's `SubState`, such as `running`. */
  readonly state: string;
}

/** The error for an installer that has succeeded, but has left nothing that a drill can use. */
export function installationError(lines: readonly string[]): DrillError {
  return new DrillError("environment", "install", redact(lines.join("\n")));
}

/**
 * Waits until etcd runs on each of these machines that has a service for it.
 * @throws DrillError `environment` if no machine has one, or if one does not run.
 */
export async function awaitEtcdUnits(
  nodes: readonly ClusterNode[],
  run: RunContext,
): Promise<readonly InstalledUnit[]> {
  let units: readonly InstalledUnit[] = [];
  const isDecided = async (): Promise<boolean> => {
    units = (await Promise.all(nodes.map(listUnits))).flat();
    return units.every(({ state }) => state === "running") || units.some(({ state }) => FINAL_STATES.has(state));
  };
  await waitUntil(run, HEALTHY_WITHIN_MS, isDecided, POLL_EVERY_MS);

  if (units.length === 0) {
    throw installationError([
      `the installer has left no systemd service that runs etcd on ${listOf(nodes.map(({ name }) => name))}.`,
      "Check that its inventory names these hosts, that its tags include etcd's tasks, and that it starts the service.",
    ]);
  }

  const stopped = units.filter(({ state }) => state !== "running");
  if (stopped.length === 0) return units;

  // The members that still start only wait for those that have ended.
  const ended = stopped.filter(({ state }) => state !== "start");
  const culprits = ended.length > 0 ? ended : stopped;
  const hosts = listOf(culprits.map(({ node }) => node.name));
  const details = await Promise.all(
    culprits.map(async (unit) => describeUnit(unit, `is in the state "${unit.state}"`)),
  );
  throw installationError([`etcd does not run on ${hosts} after the install.`, ...details]);
}

/** One line about a member that is not healthy, with the last that it has logged. */
export async function describeUnit({ name, node }: InstalledUnit, problem: string): Promise<string> {
  const log = await readProcessLog(node.machine, name.replace(/\.service$/, "")).then(String, () => "");
  // A line that starts with `===` marks a start, and is not etcd's.
  const lines = log.split("\n").filter((line) => line.trim() !== "" && !line.startsWith("==="));
  const lastLine = lines.findLast(isFatalEtcdLogLine) ?? lines.at(-1);

  const logged =
    lastLine === undefined ? "has logged nothing" : `logged: ${redact(lastLine).slice(0, MAX_LINE_LENGTH)}`;
  return `  ${node.name}: ${name} ${problem}. It ${logged}`;
}

async function listUnits(node: ClusterNode): Promise<readonly InstalledUnit[]> {
  const output = await node.run(commandFromFile(new URL("list-etcd-units.sh", import.meta.url)));
  const lines = output.split("\n").filter(Boolean);

  return lines.map((line) => {
    const [name = "", state = ""] = line.split(" ");
    return { node, name, state };
  });
}
