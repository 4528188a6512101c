/**
 * Where the clients find a member that has moved, as they would in DNS. The table is global, because a process runs one
 * drill, and all its clients and threads must agree.
 */
import { BroadcastChannel } from "node:worker_threads";

interface Move {
  readonly from: string;
  readonly to: string;
}

const CHANNEL_NAME = "moved-hosts";
const movedHosts = new Map<string, string>();

/** Sends new connections for the host `from` to `to`. */
export function moveHost(move: Move): void {
  movedHosts.set(move.from, move.to);

  const channel = new BroadcastChannel(CHANNEL_NAME);
  channel.postMessage(move);
  channel.close();
}

/** Lets this thread learn of the moves that another thread announces. */
export function listenForMoves(): void {
  const channel = new BroadcastChannel(CHANNEL_NAME).unref();
  channel.addEventListener("message", (event) => {
    const { from, to } = (event as MessageEvent).data as Move;
    movedHosts.set(from, to);
  });
}

/** Translates a node's original address. */
export function currentHost(address: string): string {
  return movedHosts.get(address) ?? address;
}

/** Translates one of a node's original URLs. */
export function currentUrl(url: string): string {
  const { hostname } = new URL(url);
  return url.replace(hostname, currentHost(hostname));
}
