/**
 * Detects that an installer's start of etcd waits for the other members. Before the install has ended, Drillbook has no
 * client that could ask the member. So it asks systemd.
 */
import { commandFromFile, sleepUnlessAborted } from "../../core/index.ts";
import type { QuorumObserver, QuorumWatch } from "../../runbook/index.ts";
import type { BlankMachines } from "../../sandbox/cluster/index.ts";

const SCRIPT = new URL("waiting-start.sh", import.meta.url);

/** A member that has a quorum is ready within two election timeouts, which take a second each by default. */
const POLL_EVERY_MS = 2000;

/** A start waits if systemd is waiting for the same etcd at two polls in a row. */
export function watchInstallerStarts({ nodes, run }: BlankMachines): QuorumObserver {
  const watch: QuorumWatch = async (machine, signal) => {
    const node = nodes.find((candidate) => candidate.machine === machine);
    let previousPid = "";

    while (node !== undefined && !signal.aborted) {
      await sleepUnlessAborted(run.clock, POLL_EVERY_MS, signal);
      if (signal.aborted) break;

      // The installer may be rebooting the machine.
      const pid = (await node.run(commandFromFile(SCRIPT)).catch(() => "")).trim();
      if (pid !== "" && pid === previousPid) return !signal.aborted;
      previousPid = pid;
    }
    return false;
  };

  return { watchBlock: () => watch };
}
