/** Tests the write probe with the real dqlite client, against a server that answers as `dqlite-demo` does. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { fakeCluster, fakeNode } from "../../../fixtures/fakes/in-memory/fake-cluster.ts";
import { scratchRun } from "../../../fixtures/helpers/machine/scratch-run.ts";
import { dqliteStore } from "../../sandbox/store/dqlite/store.ts";
import type { ProbeContext } from "./fault.ts";
import { rejectsWrites } from "./probes.ts";

const TIMEOUT_MS = 60_000;

/** Starts a member whose first write keeps the database locked until a second write has been rejected. */
function memberWithSlowFirstWrite() {
  const responses: ServerResponse[] = [];

  return createServer((_request, response) => {
    responses.push(response);
    if (responses.length === 1) return;

    if (responses.length === 2) {
      response.writeHead(500).end("database is locked");
      responses[0]?.end("done");
    } else {
      response.end("done");
    }
  }).listen(0, "127.0.0.1");
}

test.for(["before", "after"] as const)(
  "sees no symptom %s the fault if the probe only collides with a slow write of the workload",
  async (when) => {
    await using member = memberWithSlowFirstWrite();
    await once(member, "listening");

    await using scratch = scratchRun();
    const { run } = scratch;
    const node = { ...fakeNode("n1", {}), clientUrl: `http://127.0.0.1:${(member.address() as AddressInfo).port}` };
    const reach = async () => Promise.reject(new Error("dqlite needs no credentials"));
    await using connection = await dqliteStore.connect({ nodes: [node], run, mayHash: false, reach });

    await using workload = connection.openClient("n1", { timeoutMs: TIMEOUT_MS });
    const slowWrite = workload.put("key", "value");
    await once(member, "request");

    // The probe's own timeout would make the result depend on the host's load.
    const openClient: typeof connection.openClient = (name, options) =>
      connection.openClient(name, { ...options, timeoutMs: TIMEOUT_MS });
    const cluster = { ...fakeCluster({ nodes: ["n1"] }), openClient };
    const observation = await rejectsWrites(node, { cluster, run, when } as ProbeContext);

    expect(observation).toEqual({ seen: false, detail: "a write through n1 was acknowledged" });
    expect(await slowWrite).toMatchObject({ outcome: "acknowledged" });
  },
);
