/** The host's end of a run's Docker network: closed, unless the drill has `allowOutside`. */
import { existsSync, readFileSync } from "node:fs";
import type { RunContext } from "../../../core/index.ts";
import type { Recorder } from "../../../ledger/index.ts";
import { blockedRequestRecorder } from "./blocked-requests.ts";
import { closeBridge, openPort, type Bridge } from "./firewall.ts";
import { refuseRequests } from "./refuse-requests.ts";

/** Lists the servers behind systemd-resolved, whose own loopback address no machine can reach. */
const UPSTREAM_RESOLV_CONF = "/run/systemd/resolve/resolv.conf";

export interface ClosedGateway extends AsyncDisposable {
  readonly openHarnessPort: (port: number) => Promise<AsyncDisposable>;
}

/**
 * Blocks and records requests to the external network. Disposing ends the record; the block lasts as long as the
 * bridge.
 */
export async function closeGateway(bridge: Bridge, run: RunContext, recorder: Recorder): Promise<ClosedGateway> {
  await closeBridge(bridge);

  const openPorts = new Set<number>();
  const recordBlocked = blockedRequestRecorder(run, recorder);
  const watcher = await refuseRequests({
    record: (destination) => recordBlocked({ destination }),
    device: bridge.device,
    isAllowed: ({ address, port }) => address === bridge.harnessAddress && openPorts.has(port),
  });

  return {
    ...watcher,
    openHarnessPort: async (port) => {
      const opening = new AsyncDisposableStack();
      opening.use(await openPort(bridge, port));
      openPorts.add(port);
      opening.defer(() => void openPorts.delete(port));
      return opening;
    },
  };
}

/** Returns the host's resolv.conf(5), for machines that may reach the external network. */
export function hostResolvConf(): string {
  return readFileSync(existsSync(UPSTREAM_RESOLV_CONF) ? UPSTREAM_RESOLV_CONF : "/etc/resolv.conf", "utf8");
}
