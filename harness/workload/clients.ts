import type { Cluster } from "../system/index.ts";

/** A client uses its own member and fails over to the spares, like a client with an endpoint list. */
export interface Endpoint {
  current(): string;
  /** Moves to the next node, unless another operation already did. */
  failOverFrom(node: string): void;
}

export function startingMembers({ nodes }: Pick<Cluster, "nodes">): Cluster["nodes"] {
  return nodes.filter((node) => node.startsAs === "member");
}

export function endpointsOf({ nodes }: Pick<Cluster, "nodes">, own: string): readonly string[] {
  return [own, ...nodes.filter((node) => node.startsAs === "spare").map((node) => node.name)];
}

export function endpointOf(nodes: readonly string[]): Endpoint {
  let at = 0;
  const current = (): string => nodes[at % nodes.length] ?? "";
  return { current, failOverFrom: (node) => void (node === current() && at++) };
}

export interface Stoppable extends AsyncDisposable {
  stop(): Promise<void>;
}

/** Disposal does not rethrow an error that `stop` already threw, since that would mask it. */
export function stoppingOnce(stop: () => Promise<void>): Stoppable {
  let stopped: Promise<void> | undefined;
  return {
    stop: async () => (stopped ??= stop()),
    [Symbol.asyncDispose]: async () => {
      if (stopped === undefined) await (stopped = stop());
      else await stopped.catch(() => undefined);
    },
  };
}
