/** The thread of the service probes: its own loop, connections and watch. It says what it sees, and ends when it is told to. */
import { createSecureContext } from "node:tls";
import { parentPort, workerData } from "node:worker_threads";
import { systemClock } from "../core/index.ts";
import type { ProbeAccess, SecureAccess, StoreClient } from "./cluster.ts";
import { dqliteClient, writersTurns } from "./dqlite/client.ts";
import { openChannel } from "./etcd/channel.ts";
import { etcdClient } from "./etcd/client.ts";
import { runServiceProbes, watchLoopLag } from "./service-probes.ts";
import type { FromProbeThread, ProbeThreadTask } from "./probe-thread.ts";

const { baseInstantNs, grid, members } = workerData as ProbeThreadTask;
const clock = systemClock(baseInstantNs);
const stopping = new AbortController();
const { signal } = stopping;
parentPort?.once("message", () => stopping.abort());

const record = (entry: FromProbeThread): void => parentPort?.postMessage(entry);
const watch = watchLoopLag({ loop: "probes", clock, record, signal });
await runServiceProbes({
  members: await Promise.all(
    members.map(async ({ access, node }) => ({ node, client: await openClient(access, grid.timeoutMs) })),
  ),
  grid,
  clock,
  record,
  stoodStillMs: watch.stoodStillMs,
  signal,
});
await watch.ended;
parentPort?.close();

/** A client of one member, by what the cluster says of how to reach it. */
async function openClient(access: ProbeAccess, timeoutMs: number): Promise<StoreClient> {
  switch (access.kind) {
    case "etcd":
      return openEtcdProbeClient(access, timeoutMs);
    case "dqlite":
      return openDqliteProbeClient(access, timeoutMs);
    case "kubernetes": {
      // Its client is a thousand files, which no other thread of probes should read.
      const { openKubernetesProbeClient } = await import("./kubernetes/client.ts");
      return openKubernetesProbeClient(access, timeoutMs);
    }
  }
}

/** Opens nothing yet. Disposing the client closes its connections. */
function openEtcdProbeClient(
  { authority, certificate, clientUrl, privateKey }: SecureAccess,
  timeoutMs: number,
): StoreClient {
  const credentials = createSecureContext({ ca: authority, cert: certificate, key: privateKey });
  return etcdClient(openChannel({ clientUrl, credentials }), timeoutMs);
}

/** Opens nothing yet. Disposing the client closes its connections. */
function openDqliteProbeClient(
  { clientUrl, turns }: Extract<ProbeAccess, { readonly kind: "dqlite" }>,
  timeoutMs: number,
): StoreClient {
  const local = async (): Promise<never> => Promise.reject(new RangeError("a probe reads nothing"));
  return dqliteClient({ clientUrl, timeoutMs, turns: writersTurns(turns), local });
}
