/** A new install of MicroK8s has its datastore on loopback, until another node joins it. */
import { addressIn } from "../../data-files/dqlite/read.ts";
import { isLoopbackUrl, tryOr } from "../../../core/index.ts";
import type { ClusterNode } from "../store.ts";
import { peerUrlOf } from "./status.ts";

/**
 * The member's `HOST:PORT`, if that is on loopback. Undefined while another node runs a member on the network: this node
 * has then left the cluster, or has yet to join it.
 */
export function loopbackAddressOf(node: ClusterNode, nodes: readonly ClusterNode[]): string | undefined {
  const address = storedAddressOf(node);
  if (address === undefined || !isLoopback(address)) return undefined;

  const runningNodes = nodes.filter(({ machine, process }) => machine.isRunning(process));
  const runningAddresses = runningNodes.flatMap((other) => storedAddressOf(other) ?? []);
  return runningAddresses.every(isLoopback) ? address : undefined;
}

/** Whether the node has only the cluster of a new install, while another node has a member of the drilled cluster. */
export function hasOwnCluster(node: ClusterNode, nodes: readonly ClusterNode[]): boolean {
  const address = storedAddressOf(node);
  const allAddresses = nodes.flatMap((other) => storedAddressOf(other) ?? []);

  return address !== undefined && isLoopback(address) && !allAddresses.every(isLoopback);
}

function storedAddressOf({ dataDir, disk }: ClusterNode): string | undefined {
  return tryOr(() => addressIn(disk.readText(`${dataDir}/info.yaml`)), undefined);
}

function isLoopback(address: string): boolean {
  return isLoopbackUrl(peerUrlOf(address));
}
